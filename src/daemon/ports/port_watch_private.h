#ifndef VIPD_DAEMON_PORTS_PORT_WATCH_PRIVATE_H
#define VIPD_DAEMON_PORTS_PORT_WATCH_PRIVATE_H

/* What the three files behind port_watch.h share. */

#include "daemon/ports/remote_probes.h"
#include "daemon/ports/port_updates.h"
#include "daemon/ports/port_watch.h"
#include "daemon/reach/port_prober.h"

constexpr uint64_t URGENT_INTERVAL_MS = 150;
constexpr uint64_t BUSY_INTERVAL_MS = 450; /* while clients come, or probes or updates wait */
constexpr uint64_t IDLE_INTERVAL_MS = CLIENT_REPORT_INTERVAL_MS - 100;
constexpr uint64_t PORTS_PER_MS_OF_REST = 2;
constexpr uint64_t HOUR_MS = 3600ull * 1000;

struct port_watch
{
    const struct context *context;
    struct port_watch_deps deps;
    struct remote_probes *probes;
    struct port_prober *prober;
    struct port_list list;
    struct job job;
    struct port_survey survey;

    uint64_t started_ms;     /* when the last survey began */
    uint64_t interval_ms;    /* from then to the next one */
    uint64_t reported_ms;    /* when the counts were last published */
    uint64_t sent_ms;        /* when updates were last sent */
    uint64_t warned_ms;      /* when the other nodes were last asked to look at their ports */
    uint64_t searched_ms;    /* when the connections of unused ports were last listed */
    uint64_t judged_index;   /* the last log entry that had been applied at the last judgement */
    uint64_t followed_index; /* the same for `trial_index` */
    uint64_t trial_index;
    uint64_t nat_searched_ms;
    bool is_nat_router; /* as of that search */
};

/* The state of one judgement of all ports. */
struct judgement
{
    struct port_watch *watch;
    int self;
    uint64_t now_ms;
    uint64_t known_groups[GROUPS_MAX / 64]; /* For these, `judged_groups` is valid. */
    uint64_t judged_groups[GROUPS_MAX / 64];
    bool has_new_failure;
    bool may_send;
    unsigned n_commands;
    unsigned n_updates;
    struct port_update updates[PORT_UPDATES_MAX];
};

/* Lets the next survey follow the last one after at most that time. */
static inline void hurry(struct port_watch *watch, uint64_t interval_ms)
{
    watch->interval_ms = MIN(watch->interval_ms, interval_ms);
}

/* The same for work that no client waits for. A survey costs some microseconds for each port, so with
 * thousands of ports such work waits longer. */
static inline void hurry_if_cheap(struct port_watch *watch, uint64_t interval_ms)
{
    hurry(watch, MAX(interval_ms, MIN(watch->list.n / PORTS_PER_MS_OF_REST, IDLE_INTERVAL_MS)));
}

/* Passes what the survey has found to the `n` ports of one VIP. */
void port_samples_update_vip(struct judgement *judgement, struct port_entry **entries, size_t n);

/* Judges all ports by the finished survey, and sends what follows to the leader and the other nodes. */
void port_judgement_run(struct port_watch *watch, int self);

#endif
