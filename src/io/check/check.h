#ifndef VIPD_IO_CHECK_H
#define VIPD_IO_CHECK_H

/* One run of a health check: looks once, tells once whether it passed and why. It decides nothing: how often, and what it
 * means, is the caller's and the core's. */

#include "io/net/route.h"
#include "io/process/launcher.h"

#define CHECK_DETAIL_SIZE 256

struct check_job
{
    const struct check_spec *spec; /* sound (table/target.h) */
    const char *dir;               /* of the programs of exec checks, and of the certificates of https; valid until the run ends */
    const struct addr *address;    /* this node's own, for a target with {address}; NULL if it is not known */
    const char *node;              /* this node's name: they find it in VIPD_NODE */
    struct launcher *launcher;     /* starts them, and what looks at files and processes */
    const char *backend;           /* of a service, ADDRESS:PORT: they find it in VIPD_BACKEND; NULL: it is about none */
    /* tcp and http, or NULL: before the connection is opened from `own`, an address and a port of this host. -errno: it is not opened. */
    int (*opening)(void *ud, const struct endpoint *own);
    const struct addr *own; /* ... which it comes from, then */
    const struct next_hop *gateway; /* of a ping to `gateway`; NULL: there is no default route */
    uint16_t udp_port;             /* of a ping: the host must not refuse a datagram to it; 0: nothing is sent */
};

struct check_run;

/* Once for each start, within timeout_ms and a turn of the loop. `detail` is one line without control characters and double quotes, valid during the call. */
typedef void check_result(void *ud, bool passed, const char *detail);
#define CHECK_SILENT "no answer in time" /* such a detail */

/* Returns whether a run of an HTTP or HTTPS check has failed with the server's own answer, and not with a timeout or another error. */
bool check_is_http_denial(bool passed, const char *detail);

/* Starts a run, which is in *place for as long as anything of it is left: that may be long, where what it looked at does not answer even to being given up
 * (a file on a dead server, a process that cannot be killed). If one is there already, or this one cannot start, result() says so before this returns. */
void check_start(struct check_run **place, uv_loop_t *loop, const struct check_job *job, check_result *result, void *ud);

/* Gives up the run in *place, if there is one; nothing comes any more. */
void check_abandon(struct check_run **place);

#endif
