#ifndef VIPD_DAEMON_BACKENDS_PRIVATE_H
#define VIPD_DAEMON_BACKENDS_PRIVATE_H

/* Between backends.c (the checks, as the table wants them) and backends_report.c (what the leader and clients are told of them). */

#include "daemon/services/services.h"
#include "io/check/check.h"

/* One backend. */
struct watched
{
    struct handles handles;
    struct daemon *d;
    int service;
    struct endpoint at;
    uv_timer_t timer;
    struct service_check check; /* by which it is asked */
    struct check_run *run;
    bool failing; /* the last run failed */
    struct damping damping;
    uint8_t silences; /* runs in a row that passed as nobody refused them */
    int64_t since_ms; /* Unix, of its verdict */
    bool rests;   /* it gets no new connections, as somebody wants it so */
    bool leaving; /* it was taken out of the service, and is asked as long as it has connections */
    bool as_vip; /* it is asked for a VIP, which it has, too */
    uint8_t vip; /* ... for this one of the service's */
    struct check_run *probe; /* whether it has that VIP, where its check asks for something else */
    bool probes_host;        /* ... asks its own address, not the VIP */
    bool lacks_vip;          /* ... found that last */
    struct api_backend_checks checks;
    uint32_t open, rate;
    uint32_t unanswered;
    struct api_traffic traffic;
    uint64_t counted_ms;
    uint64_t marks[2], marked_ms; /* traffic.flows one to two minutes ago, and less than one */
    char why[API_BACKEND_WHY_SIZE];
};

struct watched_service
{
    uint64_t created, changed; /* 0 = none */
    uint64_t counted;          /* `changed` when the data path last counted */
    bool fresh;
    uint8_t n;
    struct watched *backends[BACKENDS_MAX];
    struct api_service told; /* to the leader */
    uint64_t told_ms;
};

struct heard
{
    uint64_t at_ms;
    struct api_service said;
};

struct backends
{
    uint64_t seen;    /* table->changed */
    uint64_t begun;   /* the index at which this node was up to date first: services from before are not new to it */
    uint64_t leader;  /* that was told; 0 = the present one was not */
    struct timer timer;
    struct timer telling; /* the data path is told of the verdicts of this moment */
    int end;          /* one past the highest slot that is looked at: what is behind takes no memory */
    struct watched_service services[SERVICES_MAX];
    struct heard *heard[NODES_MAX]; /* SERVICES_MAX of them each; NULL: that node has said nothing yet */
    struct api_service own;         /* for backends_describe() */
};

void backends_take(struct watched *watched, bool passed, const char *detail); /* what a run of its check found */
/* NULL: this node does not look at it. */
struct watched *backends_find(const struct watched_service *of, const struct endpoint *at);
daemon_fn backends_tick; /* backends_report.c: tells the leader what is new */

#endif
