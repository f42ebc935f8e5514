#ifndef VIPD_IO_BIRD_H
#define VIPD_IO_BIRD_H

/* BIRD 2, which announces the routes of VIPs to the routers of this node: its configuration, and what it says of its sessions. */

#include <uv.h>

#include "table/link.h"

#define BIRD_CONFIG_SIZE 4096
#define BIRD_PATH_SIZE 108 /* of its control socket */

/* What the configuration follows from. */
struct bird_config
{
    uint32_t as;        /* this node's own */
    uint32_t router_id; /* not 0 */
    uint32_t hold_s;
    uint32_t table; /* of the kernel, with the VIPs' routes; 0: the main one */
    bool bfd;
    const char *password; /* of the sessions; empty: none */
    unsigned n;
    struct neighbor neighbors[NEIGHBORS_MAX]; /* `at` and `dev` alone */
};

/* The whole file; it always has room. Returns its length. */
size_t bird_config(const struct bird_config *config, char ret[BIRD_CONFIG_SIZE]);

struct bird_session
{
    bool up;
    char why[NEIGHBOR_WHY_SIZE]; /* BIRD's own words; empty: it has said nothing */
};

/* Reads a line of the answer to `show protocols`: the number of its neighbor, or -1: it is about none. */
int bird_read_session(const char *line, struct bird_session *ret);

/* Each time that BIRD has told of all sessions: in the order of the configuration, as many as it has. NULL: no BIRD answers at the socket. */
typedef void bird_told(void *ud, const struct bird_session sessions[NEIGHBORS_MAX]);

struct bird
{
    uv_loop_t *loop;
    char path[BIRD_PATH_SIZE]; /* of its control socket */
    bird_told *told;
    void *ud;
    struct bird_connection *connection; /* NULL, as at first: there is none */
};

/* Asks for the sessions; with `anew`, BIRD reads its configuration first. Connects if need be. */
void bird_ask(struct bird *bird, bool anew);
void bird_close(struct bird *bird);

#endif
