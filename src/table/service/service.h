#ifndef VIPD_TABLE_SERVICE_SERVICE_H
#define VIPD_TABLE_SERVICE_SERVICE_H

/* A service balances the traffic to some ports of some VIPs over a pool of backends.
 *
 * The replicated table stores the configuration of a service. Each node checks the backends itself, and
 * forwards by its own results (struct service_health). The table records only the check results of the VIP's
 * owner, for the history. */

#include "base/addr.h"
#include "table/alarm.h"
#include "table/check_spec.h"
#include "table/enum_count.h"
#include "table/limits.h"
#include "table/vip/port_range.h"

enum service_protocol : uint32_t
{
    SERVICE_TCP = 0,
    SERVICE_UDP,
};
#define SERVICE_PROTOCOLS_N 2
ASSERT_ENUM_COUNT(service_protocol, SERVICE_PROTOCOLS_N);

enum service_mode : uint32_t
{
    /* In NAT mode, the backends see the VIP as the client's address. */
    SERVICE_NAT = 0,
    /* In direct mode (direct server return), the backends also have the VIP and reply to clients themselves.
     * They must be on the same link and use the service's port. */
    SERVICE_DIRECT,
    /* In DNAT mode, the backends see the client's address, and route their replies through the VIP's owner.
     * It exists since format 7. */
    SERVICE_DNAT,
};

#define BACKEND_WEIGHT_DEFAULT 100
#define BACKEND_WEIGHT_MAX 1000

struct backend
{
    /* Port 0 stands for the port that the client connected to. Direct mode always uses the client's port. */
    struct endpoint at;
    uint16_t weight; /* the backend's relative share of the clients, from 1 to BACKEND_WEIGHT_MAX */
    bool draining;   /* A draining backend keeps its flows, but gets no new ones. */
    bool backup;     /* A backup gets new flows only while the other backends fail. */
    /* The last check result that the leader has recorded is a failure. Forwarding ignores this flag. */
    bool has_failed;
    bool is_resting; /* The backend is on the node whose turn it is in a maintenance
                        (table/service/resting.h). */
    bool is_awaited; /* It rests, and worked before, so the turn ends only when it passes again. */
    /* These four flags are the backend's bits of struct role_state (table/role_rule.h). */
    bool owns_role;
    bool is_retired;
    bool is_barred;
    bool is_known_replica;
    /*
     * The backend's position is an input of the hash that assigns clients to backends (placement/slots.h).
     * It is below BACKENDS_MAX, and unique among the service's backends of the same address family. It stays
     * the same while the backend is in the service.
     */
    uint8_t place;
    uint8_t node; /* the slot of the node whose address the backend follows, plus 1; or 0 */
    /* Unless `deadline_index` is 0, the backend's flows end this long after a node has applied that log
     * entry. */
    uint32_t deadline_ms;
    uint64_t deadline_index;
    uint64_t added; /* the index of the log entry that added the backend */
};

/* The configuration of a service. Its VIPs, ports, allowed prefixes and backends are each sorted in ascending
 * order, without duplicates. A service has at least one VIP, one port and one backend. */
struct service
{
    char name[NAME_SIZE];       /* An empty name marks a free slot. */
    char managed_by[NAME_SIZE]; /* the program that owns the service (table/managed.h), or "" */
    enum service_protocol protocol;
    enum service_mode mode;
    bool sticky; /* The backend is chosen by the client's address only, not by its port. */
    /*
     * If this is set, existing flows stay with a backend that has failed, and UDP flows also stay with a
     * backend that is draining.
     */
    bool keep;
    /* If this is set, clients are refused while no backend passes its check. If it is not, all backends are
     * used then. */
    bool refuse;
    uint8_t n_vips;
    uint8_t n_ports;
    uint8_t n_allow;
    uint8_t n_backends;
    uint16_t vips[SERVICE_VIPS_MAX];            /* the indexes of the service's VIPs in the VIP table */
    struct port_range ports[SERVICE_PORTS_MAX]; /* Adjacent ranges are merged. */
    /* Packets from clients outside these prefixes are dropped. An empty list allows every client. */
    struct prefix allow[SERVICE_ALLOW_MAX];
    struct check_spec check;
    /* Each VIP uses the backends of its own address family, of which there must be at least one. */
    struct backend backends[BACKENDS_MAX];
    enum alarm alarm; /* the last alarm that was reported */
    uint64_t seed;    /* the seed of the hash that chooses backends; it never changes */
    uint64_t created; /* the index of the log entry that created the service */
    uint64_t changed; /* the index of the log entry that last changed the service */
};

/* The results of one node's health checks for the backends of a service. */
struct service_health
{
    /* Bit i stands for backends[i]. A backend that is in neither bitmap has no result yet. */
    uint32_t passing, failing;
    uint32_t replicas, unknown; /* These backends fail a role check with that answer. */
    uint32_t silent;            /* These backends answer no client, although their check may pass. */
    uint32_t hung;              /* These silent ones take requests, to which other backends reply. */
    /* These backends have no verdict yet, and were added while this node was forwarding the service. Unlike
     * those that lack a verdict after a restart, they are not known to have worked. */
    uint32_t unproven;
    uint32_t in_first_run; /* These are unproven, and the first run of their check has not ended. */
    uint32_t overdue;      /* The deadline of their drain has passed. */
};

/*
 * Returns the bitmap of the backends that get new flows, which may be 0.
 *
 * Draining backends get none, nor do those that a role check excludes (table/role_bar.h). Resting
 * ones get them only as a last resort. Within an address family, new flows go to the healthy backends that
 * are not backups, or else to the healthy backups, or else to a primary that says `unknown`. If there is no
 * such backend, they go to all backends, or to none if the service has `refuse` set. A TCP service whose
 * backends are all unproven also selects none while one of them is in its first run. Unless `ret_all_failed`
 * is NULL, it is set to whether service_all_backends_failed() is true for IPv4 or IPv6.
 */
uint32_t service_select_backends_for_new_flows(const struct service *service,
                                               const struct service_health *health, bool *ret_all_failed);

/* Returns the bitmap of the backends that keep their existing flows. The flows of other backends are moved
 * (UDP) or reset (TCP). A drained or removed backend keeps its TCP connections, which end eventually. */
uint32_t service_select_backends_keeping_flows(const struct service *service,
                                               const struct service_health *health);

/* Returns the first data format that can store the service. */
uint32_t service_get_min_data_format(const struct service *service);

#endif
