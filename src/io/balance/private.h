#ifndef VIPD_IO_BALANCE_PRIVATE_H
#define VIPD_IO_BALANCE_PRIVATE_H

/* What the files of io/balance share: balance.c loads, place.c puts the programs on interfaces, set.c writes the services, mirror.c a map. */

#include <stdatomic.h>

#include "balance.skel.h"
#include "io/balance/balance.h"
#include "io/balance/map.h"
#include "io/fence/programs.h"
#include "io/process/clock.h"

#define LOCAL_PROGRAMS_N 4

struct map_entry
{
    _Alignas(8) uint8_t key[24], value[56]; /* with zeros behind */
    uint32_t order;             /* in which it was wanted */
};

/* The content of a map as it is wanted, and as it was written last. */
struct mirror
{
    int fd;
    int counts[2]; /* other maps with the same keys, like counters: what is taken out here goes there, too; 0: none */
    uint32_t key_size, value_size;
    struct map_entry *wanted, *written;
    uint32_t n_wanted, n_written;
    bool known; /* what was written is all that there is */
    bool array; /* nothing can be taken out of it */
};

struct balance
{
    struct balance_bpf *skeleton;
    const struct fence *fence; /* behind which its programs stand */
    int prog_fd[FENCE_SIDES_N];
    uint32_t prog_id[FENCE_SIDES_N];
    int lo_fd; /* the program for `lo` */
    uint32_t lo_id;
    union
    {
        struct
        {
            struct mirror backends, pools, allowed, sources, services, places; /* balance_set()'s, in the order in which they are written */
            struct mirror forwarders, node_addrs, near, mtus, greedy;
        };
        struct mirror maps[11];
    };
    uint64_t tables[BALANCE_TABLES_MAX]; /* what the slots were made of; 0: of nothing, nobody has them */
    uint64_t local_ports, answer_ports, ports6; /* balance_settings */
    bool has_direct, ends; /* ends: balance_ends() */
    uint32_t changes;
    uint64_t here6; /* a sum of the IPv6 VIPs that are here */
    atomic_uint renewals; /* local.c */
    atomic_bool arrivals; /* transit.c */
    uint32_t mtu; /* of the narrowest interface to a backend; 0: unknown */
    uint32_t narrow; /* balance_settings */
    uint64_t netns;
    struct ring_buffer *ring; /* copy.c */
    balance_flow *listener;
    void *listener_ud;
    uint64_t listens_until_ns; /* CLOCK_MONOTONIC */
    int links[LOCAL_PROGRAMS_N]; /* descriptors: they hold the programs for this host's own clients, which go with the daemon */
    int ask_fd; /* ask.c; -1: nobody can be asked or told */
};

/* Of a table that has room for so many before it forgets one, as each processor may keep free entries for itself. */
uint32_t balance_entries(uint32_t room, int processors);

struct mirror mirror_of(const struct bpf_map *map);
NODISCARD int mirror_want(struct mirror *mirror, const void *key, const void *value); /* -ENOMEM */
/* Writes what is wanted and was not there; of a key that is wanted twice, what was first. -errno: what is written is not known. */
NODISCARD int mirror_write(struct mirror *mirror);
/* What was written and is not wanted stays, as long as `ends` says so, which may change its value: how many entries. -errno. Before mirror_write(). */
NODISCARD int mirror_let_end(struct mirror *mirror, bool (*ends)(void *value, uint32_t now_s), uint32_t now_s);
/* Takes away what is not wanted; then nothing is wanted. After mirror_write(). */
NODISCARD int mirror_prune(struct mirror *mirror);

/* Both, if r is 0; else it returns that. */
NODISCARD int mirror_sync(struct mirror *mirror, int r);
/* The value that was written last; NULL: none. */
void *mirror_written(const struct mirror *mirror, const void *key);

#define MAP_ANY (&(const uint32_t){1}) /* value of a map that is a set */

static inline uint32_t boottime_s(void)
{
    return (uint32_t)(clock_ns(CLOCK_BOOTTIME) / 1000000000);
}

/* How packets to an address leave this host. */
struct route
{
    unsigned ifindex; /* 0: there is no route */
    bool local;       /* it is an address of this host */
    bool on_link;     /* without a gateway */
};
NODISCARD int route_find(const struct addr *to, struct route *ret);
/* Whether it is a port of a bridge, a bond or the like: packets come in by that one, which has the addresses. */
bool route_is_port(unsigned ifindex);
/* Open sockets look for their route to an IPv6 address anew. */
void route_renew(const struct addr *to, unsigned ifindex);
uint32_t route_mtu(unsigned ifindex); /* 0: unknown */
/* The interface's MAC address, as a number; 0: it has none, or is gone. */
uint64_t route_mac(unsigned ifindex);

/* IPv6 VIPs have come: balance_renew() has something to do. */
void renew_later(struct balance *balance);

/* Whether the other nodes know what this one sends on by this interface. */
bool nodes_know(const struct balance *balance, unsigned ifindex);
/* The bits of the prefix alone; and as a key of `near`. */
void prefix_words(const struct prefix *prefix, __u64 ret[2]);
struct near_key near_key(const struct addr *addr, unsigned len);
struct fence_key tuple_vip(const struct tuple *key);
struct endpoint endpoint_of(const __u64 addr[2], uint16_t port, unsigned family);
struct tuple packet_tuple(const struct endpoint *from, const struct endpoint *to, uint8_t protocol);
/* A packet is to be sent on as one from `from` to `to`. */
struct origin packet_shown(const struct endpoint *from, const struct endpoint *to);

/* A backend's answers to a flow; port: the client's, as the backend sees it, in network order. */
struct tuple answer_tuple(const struct tuple *key, const struct backend_value *backend, uint16_t port);

/* transit.c. Of a client behind this host: as others are to know its connection. */
void transit_tell(const struct balance *balance, const struct tuple *key, const struct flow_value *flow, const struct place *place, struct flow_copy *ret);
/* ... and back, of what others tell: the interface by which that client is reached; 0: it is no such client. */
uint32_t transit_learn(const struct balance *balance, struct flow_copy *flow);
/* The interface by which a client is reached; 0: unknown, until it speaks. */
uint32_t client_ifindex(const struct balance *balance, const struct addr *client);
/* A VIP is going to be here: balance_adopt() has something to do. */
void transit_later(struct balance *balance, const struct fence_key *vip);

void copy_make(const struct tuple *key, const struct flow_value *value, struct flow_copy *ret);

enum ask_why
{
    ASK_OPEN,   /* whether it is still there */
    ASK_DRAINS, /* likewise, and somebody may wait for its end */
    ASK_ENDS,   /* its connection is to be reset */
};
/* Asks the client of an open flow, if that is due. One that did not answer several questions, or that is to be reset, is added to ret. */
struct asking
{
    const struct balance *balance;
    uint32_t now_s;
    unsigned asked; /* by this walk */
    struct balance_silent *ret;
};
void ask_client(struct asking *asking, const struct tuple *key, const struct flow_value *flow, enum ask_why why);
/* Tells the sender of a packet that it was too big. */
void ask_smaller(const struct balance *balance, const struct too_big *packet);
/* Resets both ends of a TCP connection. */
void ask_reset(const struct balance *balance, const struct tuple *key, const struct flow_value *flow);

/* Processes on this host as clients: before the programs are loaded, and after. Where the kernel cannot do it, they are not served. */
void local_prepare(struct balance_bpf *skeleton, bool wanted);
void local_attach(struct balance *balance, int root);
int local_open_root(void); /* -1: there is none */

#define PLACE_HANDLE_BASE 0x76697100u
/* Which programs of services, of any run, are there. */
NODISCARD int place_read(const char *dev, unsigned ifindex, enum fence_side side, struct fence_hook *ret);

#endif
