#ifndef VIPD_IO_TCP_PROBE_H
#define VIPD_IO_TCP_PROBE_H

/* Whether a host answers an attempt at a TCP connection, by accepting or refusing it, over the kernel's ordinary routing. Nothing is sent
 * over the connection. */

#include "base/addr.h"
#include "base/err.h"

enum tcp_probe
{
    TCP_PROBE_WAITS = 0,
    TCP_PROBE_ANSWERED,
    TCP_PROBE_FAILED, /* the kernel found no way to it, or gave up */
};

/* A descriptor, or -errno. */
NODISCARD int tcp_probe_begin(const struct endpoint *to);
enum tcp_probe tcp_probe_look(int fd);
void tcp_probe_end(int fd);

#endif
