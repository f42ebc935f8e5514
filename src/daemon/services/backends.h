#ifndef VIPD_DAEMON_SERVICES_BACKENDS_H
#define VIPD_DAEMON_SERVICES_BACKENDS_H

/* Runs the health checks of the backends of services.
 *
 * Every node that may hold one of a service's VIPs checks its backends. So the results exist before the VIP
 * arrives, and test the path that packets would take from here. They never go into the Raft log. */

#include "api/service/service.h"
#include "daemon/context.h"
#include "daemon/services/backend_health.h"
#include "daemon/services/backend_silence.h"
#include "daemon/services/client_rate.h"
#include "daemon/services/datapath.h"
#include "table/service/service_pool.h"

/* What this node knows about one backend. */
struct backend_status
{
    struct endpoint at;
    struct backend_health health;
    uint32_t n_fresh_passes; /* of a resting backend: its consecutive passes since the service last changed */
    int64_t verdict_since_ms; /* Unix time at which the backend last went up or down */
    bool is_counted;          /* The following numbers have been read from the flow table. */
    uint32_t n_open;
    uint32_t n_unanswered;
    bool lacks_route; /* See struct balance_count. */
    struct backend_silence silence;
    int64_t silent_since_ms; /* the Unix time of `silence.since_s`, or 0 unless the backend is silent */
    uint32_t flows_per_s;
    struct api_traffic traffic;
};

/* What this node knows about one service. The indexes are those of the Raft log. */
struct service_status
{
    uint64_t created_index; /* 0 if this node does not check the service */
    uint64_t changed_index; /* log index of the service's definition that is being checked */
    uint64_t counted_index; /* log index of the definition in force when the flows were last counted */
    struct client_rate clients;
    bool is_standby; /* Another node forwards the service, or did so last. */
    uint8_t n_backends;
};

struct backends;

struct backends *backends_new(const struct context *context, struct datapath *datapath);
void backends_free(struct backends *backends);

/* Stops all checks. */
void backends_close(struct backends *backends);

/* Starts and stops checks if the table has changed since the last call. */
void backends_poll(struct backends *backends);

/* Returns which backends pass and which fail, by their positions in the table's current service. */
struct service_health backends_get_service_health(const struct backends *backends, int service);

/* Returns the backends, by their positions, whose node has been fenced since they last passed a check. */
uint32_t backends_get_fenced(const struct backends *backends, int service);

/* Returns whether the backend's host is no node yet, or has only just become one. It cannot take the clients'
 * packets unchanged then. */
bool backends_is_host_joining(const struct backends *backends, int service, const struct endpoint *at);

/* Stores the flow counts of one backend. `index` is the last applied log index when the counting began. */
void backends_store_flow_counts(struct backends *backends, const struct balance_count *count, uint64_t index);

/* Gives one of the service's silent backends a trial connection, if that is due. */
void backends_offer_trial(struct backends *backends, int slot);

/* Returns the status of the service in that slot. */
const struct service_status *backends_get_service_status(const struct backends *backends, int service);

/* Returns the status of a service's backend. `position` is below the service's `n_backends`. */
const struct backend_status *backends_get_status_by_position(const struct backends *backends, int service,
                                                             int position);

/* Returns the status of the service's backend with that endpoint, or NULL if this node does not check it. */
const struct backend_status *backends_find_status(const struct backends *backends, int service,
                                                  const struct endpoint *at);

#endif
