#ifndef VIPD_IO_BALANCE_MAP_H
#define VIPD_IO_BALANCE_MAP_H

/* The keys and values of the BPF maps, shared by the eBPF program (balance.bpf.c) and the daemon. An address
 * is 16 bytes in network order; an IPv4 address is in the first four, followed by zeros. No struct has
 * padding, because keys are compared as bytes. */

#include <linux/types.h>

/* slot tables, which map a client's hash to a backend: one for IPv4 and one for IPv6 per service */
#define BALANCE_TABLES_MAX 512
#define BALANCE_POOL_MAX 32     /* backends per slot table */
#define BALANCE_SLOT_WORDS 2048 /* words of eight slots in a slot table: SLOTS_N / 8, rounded up */
#define BALANCE_NO_BACKEND 0xff /* value of a slot without a backend */
#define BALANCE_IDLE_UDP_S 120  /* After this idle time a UDP flow has ended. */
#define BALANCE_FLOWS_MAX 131072
#define BALANCE_PLACES_MAX 4096 /* VIPs with services: 256 services with 16 VIPs each */
#define BALANCE_ALLOW_MAX 8192
#define BALANCE_FRAGMENTS_MAX 4096
#define BALANCE_FORWARDERS_MAX 4096 /* two entries per MAC address of a node; see FORWARDER() */
#define BALANCE_NODE_ADDRS_MAX 16384
#define BALANCE_LINKS_MAX 4096
#define BALANCE_NEAR_MAX 4096 /* this host's own addresses, and their subnets */
#define BALANCE_GREEDY_MAX 4096
#define BALANCE_ROUTE_ENTRIES_MAX 12288
#define BALANCE_NEIGHBOURS_MAX 4096
#define BALANCE_STICKY_MAX 65536
#define BALANCE_OUTGOING_MAX 32768
/* Each VIP of a service has up to 16 ranges of ports, and a range consists of up to 30 blocks. */
#define BALANCE_PORT_BLOCKS_MAX (BALANCE_PLACES_MAX * 16 * 30)

/* A packet's addresses and ports. */
struct tuple
{
    __u64 source[2];
    __u64 target[2];
    __u16 source_port; /* Both ports are in network order. */
    __u16 target_port;
    __u16 protocol;
    __u16 family; /* 4 or 6 */
};

/* The state of a VIP on this node. See enum balance_state in balance.h. */
enum place_state
{
    PLACE_ELSEWHERE = 0,
    PLACE_HERE,          /* This node may hold the VIP. */
    PLACE_IN_TRANSITION, /* The address may be on an interface, but this node may not hold it. */
    PLACE_CO_FORWARDING, /* Another node holds the VIP; this one forwards for SERVICE_ANY_NODE. */
};

/*
 * The value of the map `places`: the state, interface and owner of a VIP that has services. The key is
 * struct fence_key.
 */
struct place
{
    __u32 state;
    __u32 ifindex; /* the VIP's interface, and the default interface to its clients */
    __u32 owner;   /* 1 + index of the present or next owner node; 0 for none or this node */
    __u32 before;  /* 1 + index of the previous owner node; 0 for none or this node */
    __u32 since_s; /* start of the owner's last full synchronisation of flows (CLOCK_BOOTTIME) */
    /* If no service has the VIP any more, the entry stays until this time (CLOCK_BOOTTIME), so that the VIP's
     * connections can be reset. Otherwise the value is 0. */
    __u32 until_s;
    __u64 own[2];    /* this host's address, preferably on the VIP's link; 0 if it has none */
    __u64 beside[2]; /* in state PLACE_CO_FORWARDING, the owner's address on the VIP's link */
};

/*
 * The key of the tries `services` and `sources`: a protocol, an address and a block of ports. The ports of a
 * block have a common prefix, like the addresses of a subnet.
 */
struct service_key
{
    __u32 bits; /* SERVICE_KEY_BITS for one port, and one less for each doubling of the block */
    __u16 protocol;
    __u16 family;
    __u64 vip[2];
    __u16 port; /* network order */
    __u16 unused[3];
};
#define PORT_BITS 16
#define SERVICE_KEY_BITS (32 + 128 + PORT_BITS)

/* The values of the trie `sources`. */
enum source_flag
{
    SOURCE_BACKEND = 1, /* Every entry has this flag. */
    SOURCE_WIDE = 2,    /* The port is in a wide range, so the backend may also use it as a client. */
    SOURCE_NAT = 4,     /* The backend sends its replies to the VIP. */
};

/* The address of a BACKEND_DNAT is also in `sources` with this protocol, for packets without ports. */
#define SOURCE_PROTOCOL_DNAT 0

enum service_flag
{
    SERVICE_STICKY = 1,
    SERVICE_ALLOW = 2,     /* Only clients in the service's allow list may connect. */
    SERVICE_RESETTING = 4, /* The service's connections are being reset. */
    SERVICE_GONE = 8,      /* The service is removed: packets of unknown flows go to the host's stack. */
    SERVICE_ANY_NODE = 16, /* Backends reply to clients directly, so any node can forward. */
    SERVICE_REFUSING = 32, /* No backend accepts new flows, and a SYN is answered with a RST. */
    SERVICE_WIDE = 64,     /* The port is in a wide range, so replies to the VIP may arrive at it too. */
};

struct service_value
{
    __u64 seed;
    __u64 local;  /* id of the first backend on this host; 0 if there is none */
    __u64 remote; /* id of the first backend on another host that accepts new flows; 0 if there is none */
    __u32 table;  /* index of the slot table and of its pool of backends */
    __u32 flags;
    __u32 until_s; /* when the entry of a removed service is deleted (CLOCK_BOOTTIME); else 0 */
    /* All ports of this range, in host order, have the same value, so one lookup can be cached for them. Both
     * are 0 if other entries may lie within this one. */
    __u16 first_port, last_port;
    __u16 probe_port; /* network order, or 0; see struct balance_service */
    __u16 unused[3];
};

enum backend_flag
{
    BACKEND_ACCEPTS_NEW = 1, /* The backend accepts new flows. */
    BACKEND_KEEPS_FLOWS = 2, /* The backend keeps its existing flows. */
    BACKEND_LOCAL = 4,       /* The backend's address belongs to this host. */
    BACKEND_LINK = 8,        /* The backend gets the client's packets unchanged. */
    BACKEND_NODE = 16,       /* The backend is a cluster node, so flows from cluster nodes need NAT. */
    BACKEND_DNAT = 32,       /* The backend routes its replies to clients through the VIP's owner. */
    BACKEND_WORKING = 64,    /* The backend keeps its flows, and is not known to have failed. */
    BACKEND_STICKY = 128,    /* The backend's service has SERVICE_STICKY. */
    BACKEND_ON_TRIAL = 256, /* The backend is avoided because it is silent, but may get a trial connection. */
};

/* The value of the map `backends`. The key is slots_compute_backend_id(), which is the same on every node. */
struct backend_value
{
    __u64 addr[2];
    __u64 own[2];     /* this host's address on the link to a BACKEND_LINK; 0 if unknown */
    __u64 netmask[2]; /* the mask of the subnet of a BACKEND_DNAT */
    __u32 ifindex;
    __u16 port; /* network order; 0 keeps the port to which the client has connected */
    __u16 flags;
    __u32 until_s; /* when the entry of a removed backend is deleted (CLOCK_BOOTTIME); else 0 */
    __u32 table;   /* index of the slot table of its service and address family */
};

/* The key of the trie `allowed`: a prefix of clients that may use the service with this slot table. */
struct allow_key
{
    __u32 bits; /* 32 for `table`, plus the prefix length */
    __u32 table;
    __u64 client[2];
};

/*
 * The key of the trie `near`: an address or subnet of this host. The trie is used to find the outgoing
 * interface for a client that has sent no packet since its VIP moved here.
 */
struct near_key
{
    __u32 bits; /* 32 for `family`, plus the prefix length */
    __u32 family;
    __u64 client[2];
};

/*
 * The key of the trie `routes`. With an interface, it finds how well that interface leads to a client. With
 * the interface 0, it finds the best route of the main table.
 */
struct route_key
{
    __u32 bits; /* ROUTE_KEY_HEADER_BITS plus the prefix length */
    __u32 family;
    __u32 ifindex;
    __u32 unused;
    __u64 client[2];
};
#define ROUTE_KEY_HEADER_BITS 96u

struct route_value
{
    __u32 ifindex;
    __u32 rank; /* The route with the higher rank is used. It is 0 if the interface has no route. */
};
#define ROUTE_RANK_OF_LENGTH(prefix_len) ((prefix_len) + 1u)
#define ROUTE_RANK_MAX 255

/*
 * The key of the maps `greedy` and `neighbours`: a client of a backend. A
 * client is an IPv4 address or an IPv6 /64, because one host may use a whole /64.
 */
struct share_key
{
    __u64 client;
    __u64 backend;
};

/* Identifies a fragmented datagram. Only its first fragment contains the ports. */
struct fragment_key
{
    __u64 source[2];
    __u64 target[2];
    __u32 number;
    __u16 protocol;
    __u16 family;
};

/*
 * A key of the map `forwarders`: the MAC address of a node that may forward a VIP's packets. `owner` is 1 +
 * the node's index, or 0 to match any node.
 */
#define FORWARDER(mac, owner) ((__u64)(mac) | (__u64)(owner) << 48)

struct balance_settings
{
    __u64 netns; /* cookie of the daemon's network namespace */
    /* The BALANCE_PORT_BIT()s of the ports of backends on this host. The egress program skips other ports. */
    __u64 local_ports;
    /*
     * The BALANCE_PORT_BIT()s of the ports of all services. Only packets from these ports can be replies to
     * clients on this host, or to clients behind it such as containers.
     */
    __u64 service_ports;
    __u64 ports6;          /* BALANCE_PORT_BIT()s of services with an IPv6 VIP */
    __u64 backend_ports;   /* BALANCE_PORT_BIT()s of the ports of all backends */
    __u64 dnat_ports;      /* BALANCE_PORT_BIT()s of the ports of each BACKEND_DNAT */
    __u32 has_direct;      /* whether there are backends in mode direct, which this host health-checks */
    __u32 mtu;             /* smallest MTU of the interfaces that lead to backends */
    __u32 changes;         /* generation number, incremented after each change of the maps */
    __u32 safe_frame_size; /* size of the largest frame that fits every interface */
};

/* Hashes a port to one of 64 bits. Several ports share each bit. */
#define BALANCE_PORT_BIT(port) (1ull << (((port) ^ (port) >> 8) & 63))

enum flow_kind
{
    FLOW_NAT = 0, /* The backend sees the VIP as the source. */
    FLOW_LOCAL,   /* The backend is on this host and sees the client's address. */
    FLOW_LINK,    /* Packets are forwarded unchanged. */
    FLOW_TRANSIT, /* The backend has no route to the client, so it sees this host's address. */
    FLOW_DNAT,    /* The backend sees the client's address, and routes its replies through this host. */
};

/*
 * Maps the source port of a client behind this host, such as a container, to the port of this host by which
 * other nodes know the connection. The result is below the ephemeral ports that processes and netfilter
 * choose.
 */
#define TRANSIT_PORT(port) (((port)&0x3fff) | 0x4000)

/* The first word of the TCP timestamps option (two NOPs, kind and length), and the size in words of a TCP
 * header with that option. See RFC 7323, 3.2 and appendix A. */
#define TCP_STAMP_OPTION 0x0101080a
#define TCP_STAMPED_WORDS 8

enum flow_flag
{
    FLOW_FIN_CLIENT = 1,
    FLOW_FIN_BACKEND = 2,
    FLOW_RESET = 4,
    FLOW_ANSWERED = 8, /* The client has acknowledged something from the backend. */
    /* The flow's backend or service is gone, or its client is no longer allowed. The daemon resets both ends
     * with the sequence numbers of the client's last packet. */
    FLOW_MUST_RESET = 16,
    /* These three are in the answer_flags of a FLOW_DNAT; see inject_route_probe(). */
    FLOW_ROUTED_BACK = 32, /* A packet from the backend to the client has passed this host. */
    FLOW_ROUTE_PROBED = 64,
    FLOW_ROUTE_PROBED_TWICE = 128,
    /* In answer_flags, the bits from this one up count the keepalive probes that were sent since the client's
     * last packet. */
    FLOW_PROBE_UNIT = 256,
    /* These six are only in `flags`; see handshake.bpf.h. */
    FLOW_AWAITS_REPLY = 0x200, /* The connection has yet to show whether its backend replies to requests. */
    FLOW_HAS_REQUEST = 0x400,
    FLOW_BEGAN_WITH_SYN = 0x800, /* This host has seen the SYN with which the connection began. */
    FLOW_SYN_REPEATED = 0x1000,
    FLOW_SYN_ACKED = 0x2000,     /* The backend's SYN-ACK has passed this host. */
    FLOW_CLIENT_EXISTS = 0x4000, /* The client has replied to inject_client_challenge(). */
    FLOW_HANDSHAKE_FLAGS = FLOW_AWAITS_REPLY | FLOW_HAS_REQUEST | FLOW_BEGAN_WITH_SYN | FLOW_SYN_REPEATED |
                           FLOW_SYN_ACKED | FLOW_CLIENT_EXISTS,
    /* This bit is only in `flags`. The flow got a backend that accepted no new clients (sticky.bpf.h). */
    FLOW_BEGAN_IN_DRAIN = 0x8000,
};

/* The traffic from clients to a backend through this node. The key is the backend's id. */
struct traffic
{
    __u64 packets;
    __u64 bytes; /* sum of the sizes of the received Ethernet frames */
};

/* The value of the map `handshakes`: the last TCP connection that a backend has established, and the
 * first requests of flows since its last reply to one. */
struct handshake
{
    __u32 at_s;      /* CLOCK_BOOTTIME, or 0 if there has been none */
    __u16 port;      /* the VIP's port, in network order */
    __u16 client;    /* the result of tuple_hash_client() */
    __u32 replied_s; /* CLOCK_BOOTTIME, or 0 */
    __u32 n_requests;
    __u32 first_request_s;
};

/* Returns a short hash of the source address, by which to recognise a client. */
static inline __u16 tuple_hash_client(const struct tuple *tuple)
{
    return (__u16)((tuple->source[0] + tuple->source[1] * 31) * 0x9e3779b97f4a7c15ull >> 48);
}

/* The value of the map `flows`. The key is the tuple of the client's packets. */
struct flow_value
{
    __u64 backend;
    __u32 ifindex; /* interface on which the client's packets arrive */
    __u32 seen_s;  /* time of the last packet (CLOCK_BOOTTIME) */
    __u16 port;    /* the client's port as the backend sees it */
    __u16 kind;
    /* The flags of the client's side and of the backend's side are separate, because packets of both may be
     * processed concurrently. */
    __u16 flags;
    __u16 answer_flags;
    /* The TCP sequence numbers of a recent packet of the client, in network order; 0 if unknown. */
    __u32 sequence, acknowledged;
    __u32 stamp, echo; /* TSval and TSecr of that packet; 0 if the client sends no timestamps */
};

/* The two ports of a flow, in network order. `vip` is 0 in an unused position. */
struct flow_ports
{
    __u16 client, vip;
};

/*
 * The value of the map `sticky`: some flows of one client of a sticky service. The key is the tuple of these
 * flows, but with the source port 0, and with the index of the service's slot table as the destination port.
 */
#define STICKY_FLOWS_N 4
struct sticky_flows
{
    struct flow_ports of[STICKY_FLOWS_N];
};

/* An event in the ring buffer `news`. It is sent when a flow begins, when it ends, and periodically while it
 * is in use. */
struct flow_news
{
    struct tuple key;
    struct flow_value value;
};

/* The daemon injects packets from a VIP through `lo` (inject.c). Their source MAC address is this value, and
 * their destination MAC address contains the outgoing interface. */
#define INJECTED_MAC 0x027669706400ull

/*
 * A packet that the daemon must fragment (fragment.c) goes to `lo` with this EtherType, which is reserved for
 * local use. Its source MAC address has the MTU in two bytes, and the incoming interface in four. In the
 * fragments, FRAGMENT_MAC_PREFIX replaces the MTU.
 */
#define OVERSIZED_ETHERTYPE 0x88b5
#define FRAGMENT_MAC_PREFIX 0x0277

/* An ICMP echo request or reply that tests a backend's route to the client of a FLOW_DNAT. */
struct route_probe
{
    __u8 type, code;
    __u16 checksum;
    __u16 backend_port, client_port; /* the echo's identifier and sequence number */
    __u16 protocol;                  /* the flow's protocol */
    __u16 magic;
};
#define ROUTE_PROBE_MAGIC 0x7676

/* An event in the ring buffer `news`: a packet exceeds the MTU of the outgoing interface. The daemon sends an
 * ICMP error to the packet's sender, as a router would. */
struct too_big
{
    struct tuple packet;
    __u32 sequence; /* the four bytes after the ports, in network order */
    __u32 from;     /* interface that leads to the sender */
    __u32 mtu;
    __u32 size; /* size of the frame in bytes */
};

#define BALANCE_NEWS_SIZE (1u << 20) /* size of the ring buffer `news` in bytes */

/*
 * The value of the map `replies`: the addresses to which a packet is rewritten. `vip` becomes its source and
 * `client` its destination. The key is the tuple of a backend's reply, or the tuple of a client's packet
 * that is forwarded with this host's address as its source (transit.c).
 */
struct origin
{
    __u64 client[2];
    __u64 vip[2];
    __u16 client_port;
    __u16 vip_port;
    __u32 ifindex;
    __u32 seen_s; /* time of the backend's last reply (CLOCK_BOOTTIME) */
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
