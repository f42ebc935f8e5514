#ifndef VIPD_DAEMON_SERVICES_PRIVATE_H
#define VIPD_DAEMON_SERVICES_PRIVATE_H

/* What services.c and flows.c share. */

#include <stdatomic.h>

#include "daemon/services.h"

struct served_vip
{
    int slot;
    struct addr addr;
    enum balance_state state;
    bool shared; /* other nodes forward, too: all tell each other of flows */
};

/* The flows of this node on their way to another one, as datagrams, and the other way round. */
struct flows_copied
{
    uint32_t copy;      /* its number; 0: none has begun */
    uint32_t sent;      /* datagrams */
    uint32_t answered;  /* of them, the node has read these or missed them */
    uint32_t confirmed; /* these and all before came */
    bool ready, told, known; /* it answers; it was sent all; it has them */
    uint64_t began_ms, asked_ms;
    uint32_t heard, got; /* likewise, from there: the copy's number, and what came */
    uint32_t since_s;    /* ... and when it began */
};

/* A VIP that is to leave as soon as its next owner has the flows, or, if it is disabled, both ends of its connections know; or at `by_ms`. */
struct leaving
{
    uint16_t vip;
    int to; /* SLOT_NONE: it is disabled */
    uint32_t sent;
    uint64_t moved, since_ms, by_ms;
    uint32_t within_ms; /* for its hook */
};

struct services
{
    struct balance *balance, *opened; /* opened: by the worker, not yet in use */
    bool opening;
    char why[192]; /* it could not be opened */
    uv_timer_t timer;
    bool refused;   /* it cannot be loaded here */
    bool looked;    /* at what an earlier run left */
    bool wanted;    /* there were services when it was looked last */
    uint64_t ends_ms; /* there are none any more, and their connections have until then; 0: there are some */
    uint64_t table, health; /* what it was made of */
    struct served_vip vips[SERVICES_MAX * SERVICE_VIPS_MAX];
    int n_vips;
    uint32_t since_s[VIPS_MAX], ends_s[VIPS_MAX]; /* balance_vip */
    unsigned n_backends;
    char trouble[192];

    /* flows for other nodes */
    uv_timer_t news_timer;
    uint64_t heirs; /* nodes that may hold one of the VIPs, this one aside */
    struct flow_copy batch[FLOWS_MAX];
    size_t n_batch;
    struct flows_copied copies[NODES_MAX];
    struct leaving leaving[SERVICES_MAX * SERVICE_VIPS_MAX];
    int n_leaving;
    struct flow_copy *all; /* a complete copy on its way, to these */
    size_t sent_all;
    atomic_size_t n_all; /* grows while the worker makes it */
    uint64_t all_to;
    bool copying; /* the worker makes it */

    struct worker *adopter; /* flows.c; NULL: nothing has come yet */
    char adopted[192];      /* what failed; "": nothing */

    struct worker *counter; /* reads the flow table beside the loop */
    struct balance_count counts[SERVICES_MAX * BACKENDS_MAX];
    size_t n_counts, n_flows;
    struct balance_silent silent;
    struct balance_stats stats;
    int counted;
    uint64_t count_took_ms, count_after_ms, count_began_ms;
    uint64_t ends_rest_ms; /* between two counts, while connections are ended */
    bool ends;
    uint64_t none_ends_ms; /* when the last count began that found no connection to be reset */
    uint64_t count_of; /* the table's index when it began */
};

/* services.c. What does not work, told when it is news; "": nothing. */
void services_tell(struct services *s, const char *what);

/* flows.c */
#define FLOWS_TURN_US 1000  /* heartbeats wait behind it */
#define FLOWS_LEAVE_US 20000 /* when a VIP leaves: the kernel keeps no more than can be read in that time */
/* The other nodes, of what has begun and ended until now; true: there may be more, as clients are faster than this node. */
bool flows_tell(struct daemon *d, uint32_t within_us);
void flows_count(struct daemon *d); /* beside the loop */
void flows_end(struct daemon *d);   /* there are connections to be reset: it counts soon */
/* Sends what fits into one datagram to each of the nodes; how many flows that were. */
size_t flows_send(struct daemon *d, uint64_t nodes, const struct flow_copy *flows, size_t n);

/* After VIPs may have come here. */
void transit_look(struct daemon *d);
void transit_stop(struct services *s);

/* copies.c */
void copies_on_timer(uv_timer_t *timer);
void copies_stop(struct services *s);

#endif
