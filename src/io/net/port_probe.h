#ifndef VIPD_IO_NET_PORT_PROBE_H
#define VIPD_IO_NET_PORT_PROBE_H

/* The socket of one probe of a port: a TCP handshake that is never completed, or a DNS query over UDP. */

#include "io/net/sockaddr.h"

/* What has come back for a probe of any kind. */
enum probe_result
{
    PROBE_ANSWERED,           /* an echo reply, a SYN-ACK, or any reply to a DNS query */
    PROBE_ANSWERED_ELSEWHERE, /* The reply to a DNS query came from another address or port. */
    PROBE_REFUSED,            /* a TCP reset, or "port unreachable" for a DNS query */
    PROBE_REJECTED,           /* Another host has sent any other ICMP error, which is no answer. */
    PROBE_SILENT,             /* Nothing came back in time. */
    /* The probe has not left this host, which may lack a route or the next hop's MAC address, or may have
     * the probed address itself. */
    PROBE_NOT_SENT,
};

struct port_probe
{
    int type; /* SOCK_STREAM for a SYN, or SOCK_DGRAM for a DNS query */
    struct addr from;
    struct endpoint to;
    unsigned ifindex;  /* If it is 0, the routes choose the interface. */
    uint16_t query_id; /* a random number */
};

/* Sends the probe. Returns its socket, which the caller must close, or a negative errno. The socket of a SYN
 * becomes writable at an answer, and that of a query readable. The caller must close the former at once, or
 * the kernel completes the handshake after 0.2 s. */
[[nodiscard]] int port_probe_send(const struct port_probe *probe);

/* Returns what has come back so far, and does not block. Only the first call sees an answer. */
enum probe_result port_probe_read(const struct port_probe *probe, int fd);

/* Returns whether the probe still waits in this host, as it does for the next hop's MAC address. */
bool port_probe_is_queued(int fd);

#endif
