#ifndef VIPD_IO_FENCE_EBPF_WATCHED_H
#define VIPD_IO_FENCE_EBPF_WATCHED_H

/* Has the packet fence watch VIPs for refused clients, and receives its alerts (docs/design/early-moves.md).
 * Only the event loop may call these functions, except for fence_read_ports() and
 * fence_read_known_clients(). */

#include <uv.h>

#include "io/fence/ebpf/fence.h"
#include "io/fence/ebpf/watched_map.h"

struct fence_alerts;

typedef void fence_alert_fn(void *ud, const struct addr *vip);

/* What the fence has seen at a port of a VIP. A time is UINT64_MAX if there was no such event. */
struct fence_port
{
    struct endpoint at;
    uint8_t protocol;
    bool has_served;         /* A server of this host has answered several clients there. */
    bool is_refusing;        /* It has refused several since its last answer. */
    uint64_t answer_tenure;  /* as given to fence_watch_vip() before the last answer */
    uint64_t refusal_tenure; /* the same for the refusals */
    uint64_t answered_ago_ms;
    uint64_t refusing_for_ms;
    uint64_t refused_ago_ms;
    uint64_t totals_tenure; /* the tenure to which the following totals belong */
    uint64_t n_attempts;
    uint64_t n_known_attempts; /* those of known clients, until the first answer */
    uint64_t n_answers;
    uint64_t n_refusals;
};

/* Whether the watched VIPs have had any IP packets. */
struct fence_traffic
{
    bool has_received;
    bool has_sent;
};

/* Begins to count the answers and refusals of a VIP that is not watched yet. With `has_alerts`, a port that
 * has answered under the same `tenure` also causes alerts. Returns 0 or -errno. */
NODISCARD int fence_watch_vip(struct fence *fence, const struct addr *vip, uint64_t tenure, bool has_alerts);

/* Lets a port count as one that has served, because it has done so on another node `idle_ms` ago. */
void fence_add_served_port(struct fence *fence, const struct endpoint *at, uint8_t protocol,
                           uint64_t idle_ms);

/* Adds the tags that fence_read_known_clients() has returned on another node. */
void fence_add_known_clients(struct fence *fence, const uint32_t tags[FENCE_KNOWN_CLIENTS_N]);

/* Reads the tags of recently answered clients. An unused element is 0. Returns 0 or -errno. */
NODISCARD int fence_read_known_clients(const struct fence *fence, uint32_t ret[FENCE_KNOWN_CLIENTS_N]);

/* Returns what has happened at the ports since the last call. */
enum fence_port_news fence_take_port_news(struct fence *fence);

/* Returns the traffic since the last call, if that had `is_awaited`. Otherwise both members are true. */
struct fence_traffic fence_take_traffic(struct fence *fence, bool is_awaited);

/* Reads the ports of all VIPs that have been watched. Returns their number, or -errno. */
NODISCARD int fence_read_ports(const struct fence *fence, struct fence_port ret[FENCE_PORTS_MAX]);

/* Stops watching the VIP, if it is watched. */
void fence_unwatch_vip(struct fence *fence, const struct addr *vip);

/* Lets the VIP's resets pass again after an alert. */
void fence_release_resets(struct fence *fence, const struct addr *vip);

/* Calls on_alert() whenever a watched VIP refuses a client on a port that has served one. Returns 0 or
 * -errno. */
NODISCARD int fence_alerts_open(struct fence_alerts **ret, const struct fence *fence, uv_loop_t *loop,
                                fence_alert_fn *on_alert, void *ud);

/* Ends the calls, and frees `alerts`, which may be NULL. */
void fence_alerts_close(struct fence_alerts *alerts);

#endif
