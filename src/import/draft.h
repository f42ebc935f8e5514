#ifndef VIPD_IMPORT_DRAFT_H
#define VIPD_IMPORT_DRAFT_H

/* The content of a document, before it is written as text. Nodes are represented by their index, and sets of nodes by the bits of one word. All
 * texts are in the import's arena; lists of names are arrays of arena_room(). */

#include "table/target.h"

struct import;

struct place
{
    const char *file;
    int line; /* 0: the whole file */
};

#define DRAFT_NO_NODE (-1)
#define DRAFT_FAILBACK_UNSAID (-1)

struct draft_node
{
    const char *name;
    bool is_named;    /* the user, or a condition of the file, says so */
    struct addr addr; /* by which the others reach it; family 0: unknown */
    struct place at;
};

struct draft_check
{
    const char *name, *target;
    enum check_kind kind;
    uint32_t every_ms, timeout_ms; /* 0: the default */
    unsigned fall, rise, weight;
    struct place at;
    const char *origin; /* what it is called where it comes from, and as what */
    int origin_kind;
};

/* What VIPs and groups have in common. */
struct draft_wish
{
    uint32_t prefer[NODES_MAX]; /* by node, 0 = none */
    const char **require;
    size_t n_require;
    int64_t failback_ms; /* DRAFT_FAILBACK_UNSAID, 0 = never, 1 = at once, else after so long */
};

struct draft_group
{
    const char *name;
    struct draft_wish wish;
    struct place at;
};

struct draft_paths /* routes or rules, as table/route.h has them */
{
    const char **of;
    size_t n;
};

struct draft_vip
{
    const char *name;
    struct prefix address;
    const char *dev; /* or NULL */
    int group;       /* or -1 */
    uint64_t nodes;  /* 0 = all */
    struct draft_wish wish; /* of one without a group */
    const char *after_take, *after_release; /* programs of hooks, or NULL */
    const char **track; /* further interfaces that its node needs */
    size_t n_track;
    struct draft_paths routes, rules;
    const char *apart[APART_MAX]; /* names of VIPs */
    unsigned n_apart;
    bool is_bgp;
    bool is_disabled, is_source; /* what its node sends comes from it */
    unsigned vmac; /* the number in its virtual MAC address; 0 = none */
    struct place at;
};

struct draft_backend
{
    struct addr addr;
    unsigned port, weight; /* port 0: that of the service */
};

struct draft_service
{
    const char *name;
    const char **vips; /* their names */
    size_t n_vips;
    unsigned *ports;
    size_t n_ports;
    bool is_udp, is_direct, is_sticky;
    bool keeps; /* the connections of a backend that failed */
    struct draft_backend *backends;
    size_t n_backends;
    const char *check, *check_target; /* "http", "/healthz"; "tcp", NULL; NULL: what the protocol suggests */
    unsigned check_port;              /* 0: the backend's */
    uint32_t every_ms, timeout_ms;    /* 0: the default */
    unsigned fall;
    struct place at;
};

struct draft
{
    const char *cluster; /* or NULL: no files of nodes */
    const char *origin; /* "keepalived" */
    bool no_probe;
    struct draft_node nodes[NODES_MAX];
    int n_nodes;
    struct addr *peers; /* addresses of nodes, which may have a file or not */
    size_t n_peers;
    struct draft_check *checks;
    size_t n_checks;
    struct draft_group *groups;
    size_t n_groups;
    struct draft_vip *vips;
    size_t n_vips;
    struct draft_service *services;
    size_t n_services;
    uint32_t bgp_as; /* 0: not said */
    uint32_t announce_count, announce_interval_ms, announce_refresh_s; /* 0: not said */
    const char **mails; /* addresses that are told what happens */
    size_t n_mails;
    struct place mails_at;
    const char *mail_from, *mail_relay; /* of the nodes' files; or NULL */
};

/* The node of that name, a new one where there is none; DRAFT_NO_NODE after a note: there are too many. */
int draft_node(struct import *import, const char *name, bool is_named, struct place at);

/* As a value of YAML: in quotes where the text could be taken for something else than a word. */
const char *draft_word(struct import *import, const char *text);
/* A name as VIPs, groups and checks may have it: what else is in the text becomes '-'. `text` itself where it is one. */
const char *draft_name(struct import *import, const char *text);
/* Likewise, and unlike those of n rows of that size, which begin with their name. */
const char *draft_unlike(struct import *import, const char *text, const void *rows, size_t n, size_t size);
/* For `vips`, `groups`, `checks` or `services`. */
#define NEW_NAME(import, rows, text) draft_unlike(import, text, (import)->draft.rows, (import)->draft.n_##rows, sizeof *(import)->draft.rows)

/* The VIP once the draft has it; NULL after a note: there are too many. */
struct draft_vip *draft_add_vip(struct import *import, const struct draft_vip *vip);
/* The VIP that has the address, or NULL. */
struct draft_vip *draft_vip_of(const struct draft *draft, const struct addr *addr);

/* The check's name once the draft has it; NULL after a note: there are too many. */
const char *draft_add_check(struct import *import, const struct draft_check *check);

/* A file that belongs to the document. */
void draft_product(struct import *import, const char *path, bool is_program, const char *text);
/* The program of that name and text, of "checks.d" or "hooks.d"; its name, which may be shorter. One for sh is for bash where its commands need that. */
const char *draft_program(struct import *import, const char *folder, const char *name, const char *text);

#endif
