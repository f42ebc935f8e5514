#ifndef VIPD_IO_CHECK_H
#define VIPD_IO_CHECK_H

/* One run of a health check: looks once, tells once whether it passed and why. It decides nothing: how often, and what it
 * means, is the caller's and the core's. */

#include "io/check/https_client.h"
#include "io/check/result.h"
#include "io/net/route.h"
#include "io/process/launcher.h"

struct check_job
{
    const struct check_spec *spec; /* sound (table/target.h) */
    const char *name;              /* of the check or the service: programs find it in VIPD_CHECK */
    const char *dir;               /* of the programs of exec checks, and of the certificates of https; valid until the run ends */
    const struct addr *address;    /* this node's own, for a target with {address}; NULL if it is not known */
    const char *node;              /* this node's name: they find it in VIPD_NODE */
    struct launcher *launcher;     /* starts them, and what looks at files and processes */
    struct https_client *https;
    struct endpoint backend;       /* where the backend serves: they find it in VIPD_BACKEND; family 0: it is about none */
    /* tcp and http, or NULL: before the connection is opened from `own`, an address and a port of this host. -errno: it is not opened. */
    int (*opening)(void *ud, const struct endpoint *own);
    void *opening_ud;
    const struct addr *own; /* ... which it comes from, then */
    const struct addr *dns_source; /* the source address of a DNS query, or NULL */
    const struct next_hop *gateway; /* of a ping to `gateway`; NULL: there is no default route */
    bool is_udp;                   /* The backend serves UDP. */
    bool pings_by_tcp;             /* For a UDP port, a TCP connection replaces the ping. A refusal is a reply too. */
    bool skips_port;               /* CHECK_PORT only pings the backend. */
};

struct check_run;

struct check_ops
{
    /* This is called once for each run, and never before check_start() has returned. */
    void (*on_result)(void *ud, const struct check_result *result);
    /* This is called after on_result(), when *place has become NULL. It may be NULL. */
    void (*on_gone)(void *ud);
};

/* Starts a run, which is in *place for as long as anything of it is left: that may be long, where what it looked at does not answer even to being given up
 * (a file on a dead server, a process that cannot be killed). *place must be NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int check_start(struct check_run **place, uv_loop_t *loop, const struct check_job *job, const struct check_ops *ops, void *ud);

/* Gives up the run in *place, if there is one; nothing comes any more. */
void check_abandon(struct check_run **place);

#endif
