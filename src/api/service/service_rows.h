#ifndef VIPD_API_SERVICE_SERVICE_ROWS_H
#define VIPD_API_SERVICE_SERVICE_ROWS_H

/* Describes services and their backends in replies, from the reports of the nodes that forward to them. */

#include "api/request/call.h"

/* The connection counters of one backend, summed over the nodes that own the service's VIPs. */
struct api_backend_counters
{
    uint64_t open;       /* open connections */
    uint64_t rate;       /* new connections per second */
    uint64_t unanswered; /* open connections on which the backend has sent nothing */
};

/* Returns the row that describes the service in `slot`, with its backends. */
struct value *api_make_service_row(const struct api_call *call, int slot);

/* Returns the bit set of the nodes that own a VIP of `service`. */
uint64_t api_get_service_owners(const struct table *table, const struct service *service);

/*
 * Returns the index of the service's primary node, which is the node whose health check results are shown
 * for the backends. It is the owner of the first of the service's VIPs that has an owner, or else this node.
 */
int api_get_primary_service_node(const struct api_call *call, const struct service *service);

/* Returns the primary node's report on the service in `slot`, or NULL if there is no recent report. */
const struct api_service_report *api_get_primary_service_report(const struct api_call *call, int slot);

/* Returns whether clients keep connecting to the service, or did so until a change that has just been undone.
 */
[[nodiscard]] bool api_is_service_busy(const struct api_call *call, int slot);

/* Returns the connection counters of one backend of the service in `slot`. */
struct api_backend_counters api_sum_backend_load(const struct api_call *call, int slot, int backend_index);

/* Returns the health of one backend of the service in `slot`, as the service's primary node reports it. */
enum api_backend_health api_get_backend_health(const struct api_call *call, int slot, int backend_index);

/* Returns a message if the backend passes its health check but leaves clients' connections unanswered.
 * Returns NULL otherwise. */
const char *api_describe_unanswered_connections(const struct api_call *call, int slot, int backend_index);

/*
 * Returns whether a change to a service has taken effect. `args` are the arguments of the "wait" request,
 * and describe the change. If the result is false, `why` receives the reason.
 */
bool api_is_service_change_in_effect(const struct api_view *view, const struct value *args, char *why,
                                     size_t size);

/* Returns whether the nodes have set up all services that were changed at log index `index` or later. If not,
 * `why` receives the reason. */
bool api_are_changed_services_set_up(const struct api_view *view, uint64_t index, char *why, size_t size);

/* Returns whether the backend is a standby, such as a database replica: it fails the service's role check,
 * which only the primary server should pass, while another backend passes that check. */
bool api_is_standby_backend(const struct api_call *call, int slot, int backend_index);

#endif
