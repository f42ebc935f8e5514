#ifndef VIPD_IO_BALANCE_MAP_H
#define VIPD_IO_BALANCE_MAP_H

/* What the kernel's program (balance.bpf.c) and the daemon's side share: the shapes in the maps. Addresses are 16 bytes in network order,
 * an IPv4 address in the first four of them and zero behind. No shape has a hole: keys are compared as bytes. */

#include <linux/types.h>

#define BALANCE_TABLES_MAX 512 /* of slots: two a service, for IPv4 and IPv6 */
#define BALANCE_POOL_MAX 32    /* backends of one such table */
#define BALANCE_WORDS 2048     /* of eight slots each: SLOTS_N, rounded up */
#define BALANCE_NOBODY 0xff    /* in a slot: no backend */
#define BALANCE_IDLE_UDP_S 120 /* a UDP flow has ended, and the next datagram begins another one */
#define BALANCE_FLOWS_MAX 131072
#define BALANCE_PLACES_MAX 4096 /* VIPs of services: 256 services with 16 each */
#define BALANCE_ALLOW_MAX 8192
#define BALANCE_FRAGMENTS_MAX 4096
#define BALANCE_FORWARDERS_MAX 4096 /* two for each distinct hardware address of a node: with and without the node */
#define BALANCE_NODE_ADDRS_MAX 16384
#define BALANCE_LINKS_MAX 4096
#define BALANCE_NEAR_MAX 4096 /* own addresses, and their subnets */
#define BALANCE_GREEDY_MAX 4096
#define BALANCE_PORTS_MAX 65536 /* ... and 16 ports of each of those */

/* A packet's addresses and ports. */
struct tuple
{
    __u64 source[2];
    __u64 target[2];
    __u16 source_port; /* these two: network order */
    __u16 target_port;
    __u16 protocol;
    __u16 family; /* 4 or 6 */
};

/* A VIP that services use. Key: struct fence_key. */
enum place_state
{
    PLACE_ELSEWHERE = 0,
    PLACE_HERE,    /* this node may hold it */
    PLACE_BETWEEN, /* it may be on an interface, but this node may not hold it: yet, or any more */
    PLACE_ALONG,   /* another node has it, and this one forwards what is for SERVICE_ANY_NODE */
};

struct place
{
    __u32 state;
    __u32 ifindex; /* by which clients are reached that were not heard of yet */
    __u32 owner;   /* node slot + 1 of who holds it, or is to; 0: nobody, or this node */
    __u32 before;  /* likewise, who may still have it, or has just let go of it */
    __u32 since_s; /* CLOCK_BOOTTIME: when another node began to tell of all flows of this VIP */
    __u32 until_s; /* CLOCK_BOOTTIME: no service has it any more, and it stays so long for its connections' ends; 0: one has it */
    __u64 own[2]; /* this host's address, on the VIP's link if it has one there; 0: it has none */
    __u64 beside[2]; /* PLACE_ALONG: that of who has it, on the same link */
};

/* Key of the services: where clients send to. */
struct service_key
{
    __u64 vip[2];
    __u16 port; /* network order */
    __u16 protocol;
    __u32 family;
};

enum service_flag
{
    SERVICE_STICKY = 1,
    SERVICE_ALLOW = 2, /* only clients of its list */
    SERVICE_ENDS = 4,  /* its connections are ended */
    SERVICE_GONE = 8,  /* ... and all else is the host's */
    SERVICE_ANY_NODE = 16, /* backends answer clients themselves, so any node can forward */
};

struct service_value
{
    __u64 seed;
    __u64 local; /* number of the first backend on this host; 0: there is none */
    __u32 table; /* of slots, and of its pool */
    __u32 flags;
    __u32 until_s; /* as in struct place */
    __u32 reserved;
};

enum backend_flag
{
    BACKEND_TAKES = 1,
    BACKEND_KEEPS = 2,
    BACKEND_LOCAL = 4, /* the address is this host's own */
    BACKEND_LINK = 8,  /* it is sent the client's packets as they are */
    BACKEND_NODE = 16, /* ... as it is a node of the cluster: not those of clients that are nodes, too */
};

/* Key: its number, which is the same on every node (slots_backend_id()). */
struct backend_value
{
    __u64 addr[2];
    __u64 own[2]; /* this host's address on the link to a BACKEND_LINK; 0: unknown */
    __u32 ifindex;
    __u16 port; /* network order; 0: the client's */
    __u16 flags;
    __u32 until_s; /* as in struct place */
    __u32 reserved;
};

/* Clients that may use the service of a table of slots, in a trie. */
struct allow_key
{
    __u32 bits; /* of what follows: 32 and the prefix's */
    __u32 table;
    __u64 client[2];
};

/* Where clients are that have not spoken since a VIP came here, in a trie: this host's own addresses, and its subnets. */
struct near_key
{
    __u32 bits; /* of what follows: 32 and the prefix's */
    __u32 family;
    __u64 client[2];
};

/* A client of a backend: an IPv4 address, or an IPv6 subnet, as one host may have all of that. */
struct share_key
{
    __u64 client;
    __u64 backend;
};

/* Of a datagram that comes in fragments, which have no ports but for the first. */
struct fragment_key
{
    __u64 source[2];
    __u64 target[2];
    __u32 number;
    __u16 protocol;
    __u16 family;
};

/* A key of the forwarders: who may send on packets of a VIP. The owner is struct place's; 0 for any. */
#define FORWARDER(mac, owner) ((__u64)(mac) | (__u64)(owner) << 48)

struct balance_settings
{
    __u64 netns;       /* the daemon's network namespace, as its cookie */
    __u64 local_ports; /* BALANCE_PORT_BIT of backends on this host: others' packets are not looked at when they leave */
    __u64 answer_ports; /* BALANCE_PORT_BIT of VIPs, which answer clients on this host and behind it: others' packets are not looked at when they come in */
    __u64 ports6;       /* ... of services with IPv6 */
    __u32 has_direct;   /* backends in mode direct, which this host checks */
    __u32 mtu;         /* of the narrowest interface by which backends are reached */
    __u32 changes;     /* another number after each change of any table */
    __u32 narrow;      /* frames of this size pass every interface */
};

/* One of 64, which several ports share. */
#define BALANCE_PORT_BIT(port) (1ull << (((port) ^ (port) >> 8) & 63))

enum flow_kind
{
    FLOW_NAT = 0,
    FLOW_LOCAL, /* the backend is on this host, and sees the client's address */
    FLOW_LINK,  /* it is sent on as it is */
    FLOW_TRANSIT, /* ... but for the client's address, to which backends have no way: they see this host's own */
};

/* The port of this host by which others know a connection of a client behind it: below those that the host's processes and netfilter choose. */
#define TRANSIT_PORT(port) (((port) & 0x3fff) | 0x4000)

/* RFC 7323, 3.2 and appendix A: two empty options, kind, length; and a TCP header with it, in words. */
#define TCP_STAMP_OPTION 0x0101080a
#define TCP_STAMPED_WORDS 8

enum flow_flag
{
    FLOW_FIN_CLIENT = 1,
    FLOW_FIN_BACKEND = 2,
    FLOW_RESET = 4,
    FLOW_ANSWERED = 8, /* the client has heard of the backend */
    FLOW_OVER = 16,    /* its backend or service has gone, or the client's right: the daemon resets both ends, by the numbers of the client's last packet */
    FLOW_ASKED = 256,  /* this and above, in answer_flags: how often the client was asked since it spoke last */
};

/* What clients sent to a backend through this node. Key: its number. */
struct traffic
{
    __u64 packets;
    __u64 bytes; /* of Ethernet frames, as they came */
};

/* Key: the tuple of the client's packets. */
struct flow_value
{
    __u64 backend;
    __u32 ifindex; /* by which the client's packets come */
    __u32 seen_s;  /* CLOCK_BOOTTIME */
    __u16 port;    /* the client's, as the backend sees it */
    __u16 kind;
    __u16 flags;        /* each is written from its side only, as both may speak at the same time: what the client did */
    __u16 answer_flags; /* ... and the backend */
    __u32 sequence, acknowledged; /* TCP: as the client said last, or a second before; network order; 0: unknown */
    __u32 stamp, echo;            /* ... its timestamps, and what it had of the backend's; 0: it sends none */
};

/* What is told of a flow: when it begins, when it ends, and from time to time while it is in use. */
struct flow_news
{
    struct tuple key;
    struct flow_value value;
};

/* What the daemon says as a VIP takes its way by `lo` (ask.c), with this as the sender's MAC address, and the interface in the receiver's. */
#define SAID_MAC 0x027669706400ull

/* A packet that the next interface cannot take. Its sender is to send smaller ones, as a router would say. */
struct too_big
{
    struct tuple packet;
    __u32 sequence; /* behind the ports; network order */
    __u32 from;     /* interface */
    __u32 mtu;
    __u32 size; /* of the frame */
};

#define BALANCE_NEWS_SIZE (1u << 20) /* bytes of them that wait for the daemon */

/* What a packet is sent on as: from the VIP to the client. Key: the tuple of the packet as it comes, a backend's answer. Likewise of a client's packets
 * that are sent on as this host's own (transit.c). */
struct origin
{
    __u64 client[2];
    __u64 vip[2];
    __u16 client_port;
    __u16 vip_port;
    __u32 ifindex;
    __u32 seen_s; /* when the backend answered last, CLOCK_BOOTTIME */
    __u32 reserved;
};

enum balance_counter
{
    COUNT_PACKETS = 0,
    COUNT_FLOWS,
    COUNT_MOVED,
    COUNT_NO_BACKEND,
    COUNT_NO_PORT,
    COUNT_NOT_ALLOWED,
    COUNT_UNKNOWN,
    COUNT_UNREADABLE,
    COUNTS_N
};

#endif
