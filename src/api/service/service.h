#ifndef VIPD_API_SERVICE_H
#define VIPD_API_SERVICE_H

/* How backends of services are doing, as each node finds for itself and tells the leader: by the request "service.report", which
 * needs no answer. Nothing of it is replicated. */

#include "table/table.h"
#include "wire/control.h"

#define API_BACKEND_WHY_SIZE 128

enum api_verdict
{
    API_VERDICT_UNKNOWN = 0, /* not checked yet */
    API_VERDICT_PASSES,
    API_VERDICT_FAILS,
};

/* A backend as one node has it. */
struct api_backend
{
    struct endpoint at;
    enum api_verdict verdict;
    int64_t since_ms; /* Unix, of the verdict; 0: not known */
    bool failing;   /* its last check failed: the verdict may change soon */
    uint32_t open;  /* connections through this node */
    uint32_t rate;  /* new ones per second */
    uint32_t unanswered; /* open ones that it has not answered, where those are many */
    char why[API_BACKEND_WHY_SIZE]; /* what its last check said */
};

/* A service as one node has it. */
struct api_service
{
    uint64_t created, changed; /* of the service that it is about, as that node had it when it last counted connections */
    uint64_t checked;          /* `changed` of that by which it checks */
    bool fresh;                /* struct service_health */
    uint8_t n;
    struct api_backend backends[BACKENDS_MAX];
};

/* What this node sent to a backend for clients, ever. */
struct api_traffic
{
    uint64_t flows, packets, bytes;
};

/* Of this node's checks of a backend, since it began. */
struct api_backend_checks
{
    uint64_t runs, failures, changes;
};

/* What is known of them: from this node's own checks, and, on the leader, from the others' reports. */
struct api_services
{
    const void *ud;
    /* NULL: that node has said nothing of it, or not lately. */
    const struct api_service *(*of)(const void *ud, int node, int service);
    /* false: this node has not counted it, and sends nothing there. */
    bool (*traffic)(const void *ud, int service, const struct endpoint *at, struct api_traffic *ret);
    /* false: this node does not check it. */
    bool (*checks)(const void *ud, int service, const struct endpoint *at, struct api_backend_checks *ret);
};

/* The backend's line, by its address and port; NULL: there is none. */
const struct api_backend *api_backend_of(const struct api_service *service, const struct endpoint *at);
/* By the places that the table's service has them in. */
struct service_health api_service_health(const struct service *service, const struct api_service *as);

/* A report as the arguments of a request, and back: the slot of the service that it is about, or SLOT_NONE: there is no such any more,
 * or it makes no sense. */
const struct value *api_report_args(struct value_arena *arena, const char *name, const struct api_service *as);
int api_report_read(const struct table *table, const struct control_request *request, struct api_service *ret);

#endif
