#ifndef VIPD_IO_ECHO_H
#define VIPD_IO_ECHO_H

/* ICMP echoes (RFC 792, RFC 4443) by the kernel's ordinary routing, many at a time. Answers wait in the sockets until they are asked for, so
 * that each costs no turn of the loop.
 *
 * A repeated echo also asks the daemon of the other side whether its host lets answers out: it sends the answer once more, which a firewall there
 * treats as that of the kernel, and learns whether it was dropped. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"

struct echo;

/* What goes out and comes back: a stranger does not know the token. */
struct echo_tag
{
    uint16_t number;
    uint64_t token;
    bool repeated; /* earlier echoes got no answer; false of what has come */
};

enum echo_outcome
{
    ECHO_ANSWERED = 0,
    ECHO_HERE,        /* by this very host: it has the address itself */
    ECHO_UNREACHABLE, /* the kernel did not find the neighbour, or a router the host */
    ECHO_MUTE,        /* `from`, an address of this host, got a repeated echo, and a firewall here drops the answer */
};

/* -ENOMEM, or -errno: neither family can be had. */
NODISCARD int echo_open(struct echo **ret);
void echo_close(struct echo *echo); /* NULL is fine */

/* What is 0 the kernel chooses. */
struct echo_way
{
    struct addr from;
    unsigned ifindex;
};

/* way: or NULL. 0 or -errno: nothing went out. */
NODISCARD int echo_send(struct echo *echo, const struct addr *to, const struct echo_way *way, const struct echo_tag *tag);

/* Writes the checksum into an echo of n bytes, n being even. */
void echo_seal(uint8_t *packet, size_t n);

/* Calls cb for what has come since, at most `max` of each family; `from` is whom the echo was sent to. Answers
 * repeated echoes of others. */
void echo_receive(struct echo *echo, unsigned max,
                  void (*cb)(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome), void *ud);

#endif
