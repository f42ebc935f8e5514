#ifndef VIPD_IO_CONTROL_PRIVATE_H
#define VIPD_IO_CONTROL_PRIVATE_H

/* Between control.c (the connections and their requests) and place.c (which of them has a place). */

#include "io/control/control.h"
#include "io/control/socket.h"
#include "io/process/handles.h"
#include "wire/control.h"

struct client
{
    struct handles handles; /* it holds the server */
    uv_pipe_t pipe;
    uv_write_t write;
    struct control *control;
    struct client *next;
    struct control_call *call; /* with the daemon, or NULL */
    unsigned char length[CONTROL_FRAME_SIZE];
    size_t have; /* bytes of the length and the body together */
    unsigned char *body;
    uint32_t body_len;
    unsigned char *reply; /* being written, or NULL */
    size_t reply_len;
    uint64_t deadline_ms; /* loop time when it is closed; 0 = never, the daemon has the turn */
    uint64_t turn_ms;     /* loop time since when it has its turn */
    uid_t uid;
    gid_t gid;
    bool favoured; /* root's or an administrator's */
    bool last;    /* close after this reply */
};

struct control_call
{
    struct client *client; /* NULL once gone */
    unsigned char *body;
};

struct control
{
    struct handles handles;
    uv_pipe_t *listener; /* a new one when somebody has removed its file */
    uv_timer_t sweep;
    uv_timer_t pause; /* until more connections are taken */
    const struct control_ops *ops;
    void *ud;
    struct client *clients; /* closing ones included */
    size_t queued;
    struct control_stats stats;
    struct control_socket at;
    gid_t group;
    uint64_t idle_ms, stall_ms;
    gid_t admins; /* (gid_t)-1: none */
    bool waiting; /* a connection that could not be taken yet; libuv tells of it only once */
    unsigned taken;    /* connections since ... */
    uint64_t taken_ms; /* ... this loop time */
};

/* place.c */
/* Whose connection it is. -errno. */
NODISCARD int place_owner(struct client *client);
bool place_in_group(const struct client *client, gid_t group);
/* The bytes of the large requests that a user has here, under way or with the daemon. */
size_t place_large_bytes(const struct control *control, uid_t uid);
/* Whether there is a place for the newcomer. *ret_victim is to be closed for it, or NULL; false: nobody is, and *ret_why says why. */
bool place_find(const struct control *control, struct client *newcomer, struct client **ret_victim, const char **ret_why);

#endif
