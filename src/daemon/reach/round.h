#ifndef VIPD_REACH_PRIVATE_H
#define VIPD_REACH_PRIVATE_H

/* Between reach.c (asks the VIPs of other nodes), reach_own.c (looks at those of this one), and reach_heard.c (who is there, by all that was heard). */

#include "daemon/vip/kernel.h"
#include "io/net/echo.h"
#include "io/net/neighbours.h"

#define TICK_MS 200
#define SOON 48      /* questions in one tick about VIPs that have moved or are silent ... */
#define STEADY 4     /* ... and about all others */
#define EVERY 15     /* ticks from one question about a VIP to the next */
#define AGAIN 5      /* ... about a silent one, and for how long an answer is waited for */
#define SETTLE 3     /* from a move to the first question: the new owner has to take it */
#define FALL 2       /* questions without an answer */
#define FRESH 50     /* ticks for which an answer proves that this node is not cut off ... */
#define FRESH_OWN 25 /* ... and that those can reach it who ask its own VIPs */
#define QUIET 7      /* ... without an answer by an interface: other nodes are asked for one */
#define TAKE_BACK 3  /* times that the owner says of a VIP that nothing speaks against answers any more: heartbeats get lost */
#define HOSTS 3      /* other nodes that are asked for that at a time ... */
#define OWNERS 8     /* ... and nodes that have silent VIPs */
#define MUTE_FOR 150 /* ticks after a firewall of this host has dropped a VIP's answer: the next question comes earlier, unless thousands are silent */
#define LOOKS_MAX 2048 /* VIPs that are looked at in one tick */
#define OUT_MAX 512
/* The first links are checked in every tick. Each further one is checked once in AGAIN ticks, and its probes
 * have their own ring, so that hundreds of links neither stall the loop nor displace the probes of VIPs. */
#define EAGER_LINKS_MAX 16
#define LINK_PROBES_MAX 512
#define OWN_CACHE_SLOTS 4
#define TCP_PROBES_MAX 16 /* attempts at connections at a time */
#define FAR_GATEWAYS 4
#define AGAIN_MAX 16 /* neighbours that are asked for anew in one look */

struct question
{
    bool open;
    int fd; /* of an attempt at a connection */
    uint64_t token;
    uint32_t at; /* tick */
    int16_t vip; /* SLOT_NONE: a node's own address */
    int8_t node;
    int16_t link;
    int16_t on; /* the interface of the node that has its own address `to`, where a VIP is silent; else SLOT_NONE */
    uint64_t moved;
    struct addr to;
};
_Static_assert(OUT_MAX >= (SOON + STEADY + HOSTS + OWNERS) * (AGAIN + 1), "each question has a place until it is given up");

struct state /* of a VIP */
{
    uint64_t moved;
    uint32_t due;     /* tick */
    uint32_t mute_at; /* tick in which a firewall of this host dropped its answer; 0 = never */
    uint8_t fails;    /* questions without an answer, up to FALL */
    bool unreachable; /* no host has the address, by the kernel */
    bool tcp_only;    /* it answers attempts at connections alone */
    bool claimed;     /* the last to say that he has the address was no node of this cluster */
    bool compared;    /* of a routed one: a router has answered the last question from this node's own address */
    uint8_t own;      /* how often what was said of it as its owner is still to be taken back */
};

struct own_link
{
    uint32_t at; /* tick; 0 = never */
    int16_t link; /* The result is about the subnet of this link. */
    uint8_t reach;
};

/* What was heard by an interface of this node, which the table has at that place. */
struct heard
{
    unsigned ifindex;          /* the interfaces that the table has may stand in another order than before */
    uint32_t nodes[NODES_MAX]; /* the last tick in which the node answered there; 0 = never */
    uint64_t echoes;           /* nodes that have answered an echo: with them its absence says something */
    unsigned lonely;           /* looks at the kernel's neighbours in a row that found nobody */
    uint32_t since;            /* tick: only later answers say whether anybody answers there */
    int16_t vip;               /* one that could be there, or SLOT_NONE */
    bool unknown;              /* that was not known at the last look */
    struct own_link own[OWN_CACHE_SLOTS][2]; /* what speaks against answers by it to the subnet of another, of IPv4 and IPv6 */
};

struct far_gateway /* by which VIPs of this node answer clients beyond their subnet */
{
    struct next_hop hop;
    uint8_t fails; /* times in a row that the kernel asked for it in vain */
    uint32_t said; /* tick in which it told its hardware address; 0 = never */
    uint8_t mac[MAC_SIZE];
};

/* One look at the kernel's neighbours. */
struct look
{
    uint64_t at_ms;
    unsigned n_links, ifindex[LINK_NAMES_MAX];
    uint64_t may_have_gateway[(LINK_NAMES_MAX + 63) / 64]; /* The routes are searched only for this set of links. */
    struct neighbours seen;
    int error;
    struct addrs /* that the kernel is made to ask for anew after this look; after the one before, so that this one tells who has answered */
    {
        unsigned n;
        struct addr of[AGAIN_MAX];
    } again, asked;
};

struct reach_round
{
    struct daemon *d;
    struct echo echo[2]; /* of IPv4 and IPv6 */
    struct timer timer;
    uint32_t tick;
    int self;                /* this node's slot, and ... */
    const struct node *node; /* ... the node, during a tick */
    int next, next_soon;     /* VIPs */
    uint64_t soon[VIPS_MAX / 64]; /* those that have moved, or are silent */
    uint64_t changed;             /* of the table, as last looked for moves */
    uint32_t hosts_at, turn;
    uint32_t doubt;     /* the tick until which something is silent, and it has to be known whether that is this node's fault */
    struct addr silent; /* such an address */
    unsigned n_silent;
    struct question silent_of[OWNERS];    /* unanswered ones, of different nodes: whether anybody says that he has the address */
    struct question by_arp[NODES_MAX][2]; /* the last one of each node for which that was asked, of IPv4 and IPv6 */
    unsigned next_question;
    struct question questions[OUT_MAX], tcp_probes[TCP_PROBES_MAX];
    struct state states[VIPS_MAX];
    struct asked_vip told[2 * OUT_MAX];
    unsigned n_told;
    unsigned n_routed; /* routed VIPs that were asked for in this tick */
    uint64_t secret;   /* of their tokens */

    struct far_gateway gateways[FAR_GATEWAYS];
    unsigned next_gateway;
    struct look look, next_look; /* the last one; the worker's */

    /* A node with few interfaces touches only the beginning of each of these arrays. */
    struct heard heard[LINK_NAMES_MAX];
    uint32_t own_heard[LINK_NAMES_MAX][NODES_MAX][2]; /* the last tick in which a node answered by its own IPv4 and IPv6 address on that interface of it */
    unsigned next_link_probe;
    struct question link_probes[LINK_PROBES_MAX]; /* Their numbers follow those of `questions`. They never time out. */
};

/* reach.c */
void reach_tell_of(struct reach_round *round, int vip, enum reach reach);
/* The VIP is looked at again after so many ticks: before others, if that is `soon`. */
void reach_plan(struct reach_round *round, int vip, uint32_t ticks, bool soon);
/* 0 or -errno. Without a tag nobody minds the answer: the kernel asks for the neighbour. */
int reach_echo(const struct reach_round *round, const struct addr *to, const struct echo_source *source, const struct echo_tag *tag);

/* reach_heard.c */
enum host_seen
{
    HOST_UNKNOWN,
    HOST_THERE,
    HOST_GONE,
};

/* Looks at the kernel's neighbours, beside the loop, at most once a second. Then the kernel is made to ask anew for these and, where nobody was heard,
 * for the gateway and neighbours of before. */
void heard_look(struct reach_round *round, const struct addrs *silent);
/* Whether another node than `but` has answered by that interface lately. */
bool heard_node(const struct reach_round *round, int link, int but, uint32_t ticks);
/* Whether anybody answers there, or nobody has for some looks, all made in that time. */
enum host_seen heard_anybody(const struct reach_round *round, int link, uint64_t within_ms);
/* Whether a host says that it has the address, by the last look that asked for it anew. */
enum host_seen heard_address(const struct reach_round *round, const struct addr *addr);
/* Fills in what neighbours say of the silence: whether others answer than the VIP and its node, and whether the kernel has another hardware address for it. */
void heard_beside(const struct reach_round *round, const struct question *question, struct silence *silence);

/* reach_own.c */
#define REACH_OF_ROUTER 0x8000u /* in the number of an echo */
/* Of a VIP that this node holds itself; whether it took a question. */
bool reach_look_at_own(struct reach_round *round, int vip);
void reach_router_answers(struct reach_round *round, const struct echo_tag *tag);

#endif
