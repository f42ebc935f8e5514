#ifndef VIPD_IO_ECHO_H
#define VIPD_IO_ECHO_H

/* ICMP echoes (RFC 792, RFC 4443) by the kernel's ordinary routing, many at a time. Answers wait in the sockets until they are asked for, so
 * that each costs no turn of the loop.
 *
 * A repeated echo also asks the daemon of the other side whether its host lets answers out: it sends the answer once more, which a firewall there
 * treats as that of the kernel, and learns whether it was dropped. */

#include "io/net/sockaddr.h"

/* A socket of one family. */
struct echo
{
    int fd; /* the caller closes it; -errno: there is none, and nothing goes out */
    uint8_t family;
    uint16_t id;
    bool answers; /* repeated echoes of others */
};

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

/* Sets `fd`, by the other members, and returns it. */
NODISCARD int echo_open(struct echo *echo);

/* What is 0 the kernel chooses. */
struct echo_source
{
    struct addr from;
    unsigned ifindex;
};

/* source: or NULL. 0 or -errno: nothing went out. */
NODISCARD int echo_send(const struct echo *echo, const struct addr *to, const struct echo_source *source, const struct echo_tag *tag);

/* Calls cb for what has come since, at most `max` answers and as many errors; `from` is whom the echo was sent to. */
typedef void echo_cb(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome);
void echo_receive(const struct echo *echo, unsigned max, echo_cb *cb, void *ud);

#endif
