#ifndef VIPD_API_SERVICE_SERVICE_H
#define VIPD_API_SERVICE_SERVICE_H

/* The reports in which nodes describe the health and load of the backends of services.
 *
 * Each node checks the backends itself, and sends its results to the leader in the request "service.report",
 * which gets no reply. Reports are not replicated. */

#include "table/table.h"
#include "wire/control.h"

#define API_BACKEND_WHY_SIZE 128

/* The health of a backend. The numeric values are sent to other nodes in reports. */
enum api_backend_health
{
    API_BACKEND_UNCHECKED = 0, /* The backend has not been checked yet. */
    API_BACKEND_PASSES,
    API_BACKEND_FAILS,
};

/* One node's report on one backend. */
struct api_backend_report
{
    struct endpoint at;
    enum api_backend_health verdict;
    bool says_replica;        /* It fails a role check with the answer `replica`. */
    bool says_unknown;        /* It fails a role check with the answer `unknown`. */
    int64_t since_ms;         /* Unix time at which `verdict` last changed, or 0 if unknown */
    bool failing;             /* true if the last check failed, so that `verdict` may change soon */
    bool has_never_passed;    /* It keeps failing a changed check, which its answers to clients refute. */
    uint32_t open;            /* open connections through the reporting node */
    uint32_t rate;            /* new connections per second */
    uint32_t unanswered;      /* open connections without a response from the backend, if there are many */
    bool lacks_route;         /* In mode dnat, the backend's replies do not come to the reporting node. */
    int64_t silent_since_ms;  /* the Unix time since which the backend has answered no client, or 0 */
    bool is_silence_doubtful; /* The unanswered clients may just be those that its firewall should block. */
    bool is_hung;             /* It is silent although it takes requests. */
    bool is_unproven;         /* It has established no TCP connection since this node began to use it. */
    char why[API_BACKEND_WHY_SIZE]; /* the output of the backend's last health check */
};

/* One node's report on one service. */
struct api_service_report
{
    uint64_t created; /* the log index that created the service, which identifies it */
    uint64_t changed; /* log index of the service's definition when the node last counted connections */
    uint64_t checked; /* log index of the service's definition that the node's health checks use */
    uint64_t used;    /* log index of the last definition under which clients have kept coming */
    bool is_busy;     /* true if clients keep connecting */
    bool is_standby;  /* true if another node forwards the service, so that the verdicts affect no client */
    /* true if the node only runs a backend. It lists no backends, and `changed` is the definition that it has
     * set up. */
    bool is_from_backend;
    uint8_t n; /* number of entries in `backends` */
    struct api_backend_report backends[BACKENDS_MAX];
};

/* The total traffic of clients that this node has forwarded to one backend. */
struct api_traffic
{
    uint64_t flows;
    uint64_t packets;
    uint64_t bytes;
};

/* The counters of this node's health checks of one backend. */
struct api_backend_checks
{
    uint64_t runs;
    uint64_t failures;
    uint64_t changes; /* transitions between passing and failing */
};

/*
 * The callbacks by which the API queries the daemon about services. The daemon knows its own results and, on
 * the leader, the reports of the other nodes. `node` and `service` are indexes into the node table and the
 * service table.
 */
struct api_services
{
    const void *ud;

    /* Returns the node's report on the service, or NULL if there is no recent report. */
    const struct api_service_report *(*of)(const void *ud, int node, int service);

    /* Stores the traffic to the backend `at` in `*ret`. Returns false if this node has no counters for it. */
    bool (*traffic)(const void *ud, int service, const struct endpoint *at, struct api_traffic *ret);

    /*
     * Stores the health check counters of the backend `at` in `*ret`. Returns false if this node runs no
     * health checks on that backend.
     */
    bool (*checks)(const void *ud, int service, const struct endpoint *at, struct api_backend_checks *ret);
};

/* Returns the entry of `report` for the backend with the address and port `at`. Returns NULL if `report` is
 * NULL or has no such entry. */
const struct api_backend_report *api_find_backend_report(const struct api_service_report *report,
                                                         const struct endpoint *at);

/*
 * Returns which backends pass and which fail their health check according to `report`, which may be NULL.
 * Bit N in the result's bit sets stands for service->backends[N].
 */
struct service_health api_get_service_health(const struct service *service,
                                             const struct api_service_report *report);

/*
 * Encodes `report`, which describes the service `name`, as the arguments of a "service.report" request.
 * Returns the arguments, which are allocated in `arena`.
 */
const struct value *api_encode_service_report(struct value_arena *arena, const char *name,
                                              const struct api_service_report *report);

/* Parses a "service.report" request into `*ret`. Returns the service's slot, or SLOT_NONE if the service no
 * longer exists or the report is malformed. */
int api_parse_service_report(const struct table *table, const struct control_request *request,
                             struct api_service_report *ret);

#endif
