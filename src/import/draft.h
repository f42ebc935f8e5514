#ifndef VIPD_IMPORT_DRAFT_H
#define VIPD_IMPORT_DRAFT_H

/* The draft: the content of a cluster document as structs. The readers fill it, and draft_write_document()
 * prints it as YAML.
 *
 * A node is identified by its index in draft.nodes, and a set of nodes is a 64-bit mask of these indexes. All
 * strings and arrays are in the import's arena, and the arrays grow by APPEND(). */

#include "import/name_index.h"
#include "table/target.h"

struct import;

/* A position in an input file. */
struct place
{
    const char *file;
    int line; /* line number from 1, or 0 for the file as a whole */
};

#define DRAFT_NO_NODE (-1)
#define DRAFT_NO_GROUP (-1)

/* These values of failback_ms are special. A larger value is the delay before the failback. */
#define DRAFT_FAILBACK_UNSET (-1) /* The document has no `failback` attribute. */
#define DRAFT_FAILBACK_NEVER 0
#define DRAFT_FAILBACK_AT_ONCE 1

struct draft_node
{
    const char *name;
    bool has_explicit_name; /* The user or the input gave the name; the importer did not guess it. */
    struct addr addr;       /* address at which the other nodes reach this node; family 0 if unknown */
    struct place at;
};

struct draft_check
{
    const char *name;
    const char *target;
    const char *host;   /* Host header, or NULL */
    const char *expect; /* text that the page must contain, or NULL */
    enum check_kind kind;
    uint32_t every_ms;   /* interval of the check, or 0 for the default */
    uint32_t timeout_ms; /* timeout of the check, or 0 for the default */
    unsigned fall;
    unsigned rise;
    unsigned weight;
    struct place at;
};

/* The placement attributes that both VIPs and groups have. */
struct draft_placement
{
    uint32_t prefer[NODES_MAX]; /* preference of each node, or 0 for none */
    uint32_t prefer_all;        /* one preference for all nodes, if their names are unknown; or 0 */
    const char **require;       /* names of the required health checks */
    size_t n_require;
    int64_t failback_ms; /* one of DRAFT_FAILBACK_*, or the delay before the failback */
};

struct draft_group
{
    const char *name;
    struct draft_placement wish;
    struct place at;
};

/* The routes or the rules of a VIP, each in the syntax of table/vip/route.h. */
struct draft_route_list
{
    const char **of;
    size_t n;
};

struct draft_vip
{
    const char *name;
    struct prefix address;
    const char *dev;             /* interface of the VIP, or NULL if each node chooses it by the subnet */
    int group;                   /* index in draft.groups, or DRAFT_NO_GROUP */
    uint64_t nodes;              /* nodes that may hold the VIP, or 0 for all nodes */
    struct draft_placement wish; /* placement attributes; used only if the VIP has no group */
    const char *after_take;      /* program of the user hook `after-take`, or NULL */
    const char *after_release;   /* program of the user hook `after-release`, or NULL */
    uint32_t hook_timeout_ms;    /* timeout of both user hooks */
    const char **track;          /* other interfaces that must be up on the node that holds the VIP */
    size_t n_track;
    const char **units; /* systemd units that follow the VIP, in the order of their start */
    size_t n_units;
    struct draft_route_list routes;
    struct draft_route_list rules;
    const char *apart[APART_MAX]; /* names of the VIPs that must be on other nodes than this VIP */
    unsigned n_apart;
    bool is_bgp;
    bool is_disabled;
    bool is_stateless;
    bool is_source; /* The node that holds the VIP uses it as the source address of its packets. */
    unsigned vmac;  /* last byte of the virtual MAC address, or 0 if the VIP has none */
    struct place at;
};

struct draft_backend
{
    struct addr addr;
    unsigned port; /* port of the backend, or 0 if it is the same as the service's port */
    unsigned weight;
};

#define DRAFT_ALL_PORTS 0 /* A service with this port has no other. */

struct draft_service
{
    const char *name;
    const char **vips; /* names of the service's VIPs */
    size_t n_vips;
    unsigned *ports;
    size_t n_ports;
    bool is_udp;
    bool is_direct;
    bool is_dnat;
    bool is_failover; /* Only the backend with the highest weight gets clients. The others are backups. */
    bool is_sticky;
    bool keeps; /* Existing connections stay with a backend that has failed (`on-fail: keep`). */
    struct draft_backend *backends;
    size_t n_backends;
    const char *check; /* kind of the backends' check: "http", "https", "tcp", "dns", "exec", or NULL */
    const char *check_target; /* HTTP path, DNS name or program of the check, or NULL */
    const char *check_host;   /* Host header of the check, or NULL */
    const char *check_expect; /* text that the checked page must contain, or NULL */
    unsigned check_port;      /* port that is checked, or 0 for the backend's own port */
    uint32_t every_ms;        /* interval of the check, or 0 for the default */
    uint32_t timeout_ms;      /* timeout of the check, or 0 for the default */
    unsigned fall;
    struct place at;
};

struct draft
{
    const char *cluster;     /* cluster name for the nodes' files, or NULL if these files are not wanted */
    const char *origin;      /* name of the program whose configuration is imported, such as "keepalived" */
    bool no_probe;           /* Every VIP gets `probe: false`. */
    bool prefers_stateless;  /* Every VIP for which that is allowed becomes stateless. */
    bool writes_only_checks; /* The document has no other section than `checks`. */
    struct draft_node nodes[NODES_MAX];
    int n_nodes;
    struct addr
        *peers; /* node addresses that the input mentions, whether or not the node has an input file */
    size_t n_peers;
    struct draft_check *checks;
    size_t n_checks;
    struct draft_group *groups;
    size_t n_groups;
    struct draft_vip *vips;
    size_t n_vips;
    struct name_index vip_positions; /* position of each VIP in `vips`, by its name and by its address */
    struct draft_service *services;
    size_t n_services;
    bool allows_all_clients;       /* Every service gets `allow: all`. */
    const char **allowed_networks; /* the list `allow` of every service */
    size_t n_allowed_networks;

    /* Each of these cluster settings is 0 if the input does not set it. */
    uint32_t bgp_as;
    uint32_t announce_count;
    uint32_t announce_interval_ms;
    uint32_t announce_refresh_s;

    const char **mails; /* recipients of notification mails */
    size_t n_mails;
    struct place mails_at;
    const char *mail_from;  /* sender address for the nodes' files, or NULL */
    const char *mail_relay; /* URL of the SMTP relay for the nodes' files, or NULL */
};

/* Looks up a node by name, and adds it if the draft does not have it yet.
 * Returns the node's index, or DRAFT_NO_NODE after an error note if there are too many nodes. */
int draft_find_or_add_node(struct import *import, const char *name, bool has_explicit_name, struct place at);

/* Returns whether the draft has a node with this name. */
bool draft_has_node(const struct draft *draft, const char *name);

/* Formats a string as a YAML scalar. Returns `text` itself, or a copy in double quotes if YAML could read
 * `text` as something other than a string. */
const char *draft_format_yaml_scalar(struct import *import, const char *text);

/* Converts a string to a valid name of a VIP, group or check, by replacing invalid characters with '-'.
 * Returns `text` itself if it is a valid name already. */
const char *draft_sanitize_name(struct import *import, const char *text);

/* Converts a string to a valid name that none of `n` rows has, by appending "-2", "-3" and so on if needed.
 * Each row has `size` bytes, and its first member must be its name. Returns the name. */
const char *draft_make_unique_name(struct import *import, const char *text, const void *rows, size_t n,
                                   size_t size);

/* Makes a name for a new element of the draft's array `rows`: groups, checks or services. */
#define UNIQUE_NAME(import, rows, text)                                                                      \
    draft_make_unique_name(import, text, (import)->draft.rows, (import)->draft.n_##rows,                     \
                           sizeof *(import)->draft.rows)

/* Converts a string to a valid name that no VIP has, like draft_make_unique_name(). Returns the name. */
const char *draft_make_vip_name(struct import *import, const char *text);

/* Returns the draft's VIP that has this name, or NULL if there is none. */
struct draft_vip *draft_find_vip_by_name(const struct draft *draft, const char *name);

/* Returns whether `text` is an address that the kernel treats as a broadcast address of a VIP anyway. */
bool draft_is_default_broadcast(const struct prefix *address, const char *text);

/* Adds an address to draft.peers, unless it is there already. */
void draft_add_peer(struct import *import, const struct addr *addr);

/* Adds a copy of `vip` to the draft. Returns the copy, which is valid until the next VIP is added, or NULL
 * after an error note if there are too many VIPs. */
struct draft_vip *draft_add_vip(struct import *import, const struct draft_vip *vip);

/* Merges `other`, the VIP with the same address from another input file, into `vip`: the nodes of `other` may
 * then hold `vip` too. Reports the attributes in which the two differ. */
void draft_add_node_to_vip(struct import *import, struct draft_vip *vip, const struct draft_vip *other);

/* Returns the draft's VIP that has this address, or NULL if there is none. */
struct draft_vip *draft_find_vip(const struct draft *draft, const struct addr *addr);

/* Adds a copy of `check` to the draft. Returns its name, or NULL after a note if there are too many checks.
 */
const char *draft_add_check(struct import *import, const struct draft_check *check);

/* Adds a file that the user is to install together with the document. */
void draft_add_output_file(struct import *import, const char *path, bool is_program, const char *text);

/* Adds a script as an output file in `folder`, which is "checks.d" or "hooks.d". A script for /bin/sh is
 * changed to /bin/bash if it uses the syntax of bash. Returns the script's file name, which is `name` made
 * valid, short enough and unique. */
const char *draft_add_program(struct import *import, const char *folder, const char *name, const char *text);

#endif
