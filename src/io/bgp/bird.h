#ifndef VIPD_IO_BIRD_H
#define VIPD_IO_BIRD_H

/* The interface to BIRD 2, the routing daemon that announces the routes of VIPs to this node's routers. This
 * module generates BIRD's configuration, and queries the state of its BGP sessions. */

#include <uv.h>

#include "table/link.h"

#define BIRD_CONFIG_SIZE 4096
#define BIRD_PATH_SIZE 108 /* the size of a Unix socket's path */

/* The settings from which BIRD's configuration file is generated. */
struct bird_config
{
    uint32_t as;        /* this node's autonomous system number */
    uint32_t router_id; /* The BGP router id must not be 0. */
    uint32_t hold_s;    /* the BGP hold time */
    uint32_t table;     /* the kernel's routing table that has the routes of VIPs, or 0 for the main table */
    bool bfd;
    const char *password;                     /* the TCP MD5 password of all sessions, or an empty string */
    unsigned n;                               /* entries in `neighbors` */
    struct neighbor neighbors[NEIGHBORS_MAX]; /* Only the fields `at` and `dev` of a neighbor are used. */
};

/* Writes BIRD's complete configuration file into `ret`, which is always large enough. Returns the file's
 * length. */
size_t bird_format_config(const struct bird_config *config, char ret[BIRD_CONFIG_SIZE]);

/* The state of one BGP session. */
struct bird_session
{
    bool up;                     /* The session is in the state Established. */
    char why[NEIGHBOR_WHY_SIZE]; /* BIRD's last error message for the session, or an empty string */
};

/* Parses one line of BIRD's reply to `show protocols`. Returns the index of the neighbor that the line
 * describes, or -1 if the line describes no neighbor. */
int bird_parse_session_line(const char *line, struct bird_session *ret);

/* Receives the state of all BGP sessions, in the order of the configured neighbors. `sessions` is NULL if
 * BIRD does not reply on its control socket. */
typedef void bird_sessions_cb(void *ud, const struct bird_session sessions[NEIGHBORS_MAX]);

/* A client of BIRD's control socket. The caller sets all fields except `connection`, which begins as NULL. */
struct bird
{
    uv_loop_t *loop;
    char path[BIRD_PATH_SIZE]; /* the path of BIRD's control socket */
    bird_sessions_cb *told;    /* the callback for the results of bird_query_sessions() */
    void *ud;
    struct bird_connection *connection; /* The pointer is NULL while the client is not connected. */
};

/* Queries the state of all BGP sessions, and connects to BIRD first if necessary. If `reload_config` is true,
 * BIRD reloads its configuration before the query. Only the event loop may call this function. */
void bird_query_sessions(struct bird *bird, bool reload_config);

/* Closes the connection to BIRD, if there is one. */
void bird_close(struct bird *bird);

#endif
