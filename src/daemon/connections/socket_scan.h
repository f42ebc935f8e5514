#ifndef VIPD_DAEMON_CONNECTIONS_SOCKET_SCAN_H
#define VIPD_DAEMON_CONNECTIONS_SOCKET_SCAN_H

/* The job that scans the kernel's sockets and port forwards for the socket table, on a worker's thread. */

#include "daemon/connections/forward_probes.h"
#include "daemon/connections/kept_needs.h"
#include "io/net/connections.h"
#include "io/process/worker.h"

#define BITSET_WORDS (CONNECTIONS_MAX / 64)

struct local_socket
{
    struct connection connection;
    bool is_used;
    bool is_kept;
    bool is_abandoned; /* The connection could not work without the VIP. */
    bool is_inner;     /* A port forward leads to this socket, and has its own entry. */
    bool is_reset;     /* This node has destroyed the socket, and its RST may have been lost. */
    uint16_t vip;      /* the slot of the VIP with the local address */
};

/* The worker job that compares the kernel's sockets with the table. */
struct scan_job
{
    struct job job;

    /* The following fields are the scan's input. The event loop does not change them while the job is
     * pending. */
    const struct local_socket *entries;
    uint32_t end;
    bool is_forced; /* The sockets are listed even if the kernel's counters have not changed. */
    uint32_t n_addrs;
    struct addr addrs[VIPS_MAX];
    bool has_departed_vip;
    bool with_handshakes;
    uint64_t since_departure_ms;
    struct forward_probes probes; /* The scan advances them. */
    uint32_t n_stateless_addrs;
    uint32_t n_kept_addrs;
    struct addr stateless_addrs[VIPS_MAX]; /* of the VIPs whose tracking is not ordinary */
    struct addr kept_addrs[VIPS_MAX];      /* of those among them that have left */
    struct kept_needs *needs;              /* describes those, and has results too */
    uint32_t n_unkept_addrs;
    struct addr unkept_addrs[VIPS_MAX]; /* of the VIPs that have just left, and keep no connections */
    bool has_resets;
    struct connection_list resets; /* The scan leaves those reset connections here that have no entry. */

    /* The scan stores its results in the following fields. */
    struct connection_counters counters;
    bool has_listed;
    int err;
    struct connection_list added;
    struct connection_list forwards_from_owner; /* see struct port_forwards */
    uint64_t is_open[BITSET_WORDS];             /* bit set of the entries whose connections still exist */
    uint64_t is_abandoned[BITSET_WORDS];        /* bit set of the open ones that this scan has given up */
    uint64_t is_inner[BITSET_WORDS];            /* bit set of the sockets to which a port forward leads */
    uint64_t is_reset[BITSET_WORDS];            /* bit set of the entries that were in `resets` */
    uint64_t cpu_time_ns;
};

/* Runs the scan that `data`, a struct scan_job, describes. Only a worker may call it. */
void socket_scan_run(void *data);

#endif
