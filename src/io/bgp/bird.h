#ifndef VIPD_IO_BIRD_H
#define VIPD_IO_BIRD_H

/* The interface to BIRD 2 or 3, the routing daemon that announces the routes of VIPs to this node's routers.
 * This module generates BIRD's configuration, and queries the state of its BGP sessions. */

#include <uv.h>

#include "base/buffer.h"
#include "table/link.h"

#define BIRD_PATH_SIZE 108 /* the size of a Unix socket's path */
#define BIRD_ERROR_SIZE 256

/* BIRD always listens. It opens its sessions itself, so by default it leaves port 179 to the host's routing
 * daemon. */
#define BIRD_LISTEN_PORT 7479

/* A BGP session in BIRD's configuration. */
struct bird_neighbor
{
    unsigned index; /* below NEIGHBORS_MAX; the session is named "neighborN", with N = index + 1 */
    struct addr addr;
    char dev[DEV_SIZE]; /* the interface of a link-local address */
    struct addr source; /* the local address; with family 0, BIRD chooses it */
    uint32_t as;        /* the router's AS number, or 0 for any but the node's own */
    uint8_t multihop_ttl;
    uint8_t families; /* a bit set of LINK_IPV4 and LINK_IPV6 */
    bool bfd;
};

/* A VIP whose route has communities of its own. */
struct bird_vip
{
    struct addr addr;
    const char *communities; /* a valid list (table/vip/community.h) */
};

/* The settings from which BIRD's configuration file is generated. */
struct bird_config
{
    uint32_t as;        /* this node's autonomous system number */
    uint32_t router_id; /* The BGP router id must not be 0. */
    uint32_t hold_s;    /* the BGP hold time */
    uint32_t table;     /* the kernel's routing table that has the routes of VIPs, or 0 for the main table */
    uint16_t listen_port; /* 0 for BGP's own port, 179 */
    bool helps_graceful_restart;
    bool keeps_bfd_protocol;     /* The file has the protocol `bfd` even if no session uses it. */
    const char *password;        /* the TCP MD5 password of all sessions, or an empty string */
    const char *include;         /* the path of a file with options for each session, or an empty string */
    const char *communities;     /* a valid list of the communities of all routes */
    const struct bird_vip *vips; /* VIPs with the same family and communities should be adjacent. */
    size_t n_vips;
    unsigned n_neighbors; /* Without neighbors, BIRD does nothing. */
    struct bird_neighbor neighbors[NEIGHBORS_MAX];
};

/* Appends BIRD's complete configuration file to `file`. */
void bird_format_config(const struct bird_config *config, struct buffer *file);

/* Returns whether a configuration file has BFD. */
bool bird_file_has_bfd(const char *text);

/* The state of one BGP session. */
struct bird_session
{
    bool up;                     /* The session is in the state Established. */
    char why[NEIGHBOR_WHY_SIZE]; /* BIRD's last error message for the session, or an empty string */
    enum neighbor_error error;   /* what that message means */
    bool is_router_restarting;   /* BIRD helps the router through a graceful restart (RFC 4724). */
    uint8_t up_families;         /* LINK_IPV4 and LINK_IPV6: the channels that are up */
    uint32_t router_as;          /* 0 if BIRD does not know it */
    uint32_t n_exported;         /* the routes that BIRD has exported on all channels */
    struct addr source;          /* the node's address in an established session */
};

/* A BFD session that is up. */
struct bird_bfd_peer
{
    struct addr addr;
    char dev[DEV_SIZE];
};

/* BIRD's replies to one query. The struct is zeroed before the first line is parsed. */
struct bird_status
{
    struct bird_session sessions[NEIGHBORS_MAX]; /* by the `index` of struct bird_neighbor */
    bool runs_bfd;
    unsigned n_bfd_peers;
    struct bird_bfd_peer bfd_peers[NEIGHBORS_MAX];
    bool has_accepted_config;
    char config_error[BIRD_ERROR_SIZE]; /* why BIRD has rejected its file, or an empty string */

    /* The parser keeps its state between lines in these fields. */
    unsigned code;           /* the reply code of the last line that had one */
    unsigned session_number; /* one more than the index of the session that is being described, or 0 */
    uint8_t channel_family;
};

/* Returns whether a session of the configuration uses BFD. */
bool bird_config_uses_bfd(const struct bird_config *config);

/* Parses one line of BIRD's replies to `configure`, `show bfd sessions` and `show protocols all`. Returns
 * whether it is the last line of a reply. */
bool bird_parse_reply_line(const char *line, struct bird_status *status);

/* Receives the result of a query. `status` is NULL if BIRD does not reply on its control socket. */
typedef void bird_status_cb(void *ud, const struct bird_status *status);

/* A client of BIRD's control socket. The caller sets all fields except `connection`, which begins as NULL. */
struct bird
{
    uv_loop_t *loop;
    char path[BIRD_PATH_SIZE]; /* the path of BIRD's control socket */
    bird_status_cb *on_status; /* the callback for the results of bird_query_sessions() */
    void *ud;
    uint32_t reply_timeout_ms;          /* A BIRD that takes longer to reply counts as not running. */
    struct bird_connection *connection; /* The pointer is NULL while the client is not connected. */
};

/* Queries the state of all BGP sessions, and connects to BIRD first if necessary. If `reload_config` is true,
 * BIRD reloads its configuration before the query. Only the event loop may call this function. */
void bird_query_sessions(struct bird *bird, bool reload_config);

/* Closes the connection to BIRD, if there is one. */
void bird_close(struct bird *bird);

#endif
