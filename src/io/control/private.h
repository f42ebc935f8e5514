#ifndef VIPD_IO_CONTROL_PRIVATE_H
#define VIPD_IO_CONTROL_PRIVATE_H

/* The state that the two parts of the control socket's server share: control.c handles connections and
 * requests, and place.c identifies clients and enforces the connection limits. */

#include "io/control/control.h"
#include "io/control/socket.h"
#include "io/process/handles.h"
#include "wire/control.h"

/* One connection to the control socket. Each client holds a reference to its struct control. */
struct client
{
    struct handles handles;
    uv_pipe_t pipe;
    uv_write_t write;
    struct control *control;
    struct client *next;
    struct control_call *call;                /* the request that the daemon is processing, or NULL */
    unsigned char length[CONTROL_FRAME_SIZE]; /* the length prefix of the request that is being read */
    size_t have;                              /* received bytes of the request, including its length prefix */
    unsigned char *body;
    uint32_t body_len;
    unsigned char *reply; /* the reply that is being written, or NULL */
    size_t reply_len;
    /* The connection times out at this loop time. The value is 0 while the daemon processes a request. */
    uint64_t deadline_ms;
    uint64_t turn_ms; /* loop time at which the server began to wait for the client's next request */
    uid_t uid;
    gid_t gid;
    bool favoured;  /* The client is root or a member of the admin group. */
    bool last;      /* The connection is closed after the current reply. */
    bool is_marked; /* control_mark_client() has been called for the client's last request. */
};

/* A request that waits for the daemon's reply. */
struct control_call
{
    struct client *client; /* The pointer is NULL after the client has disconnected. */
    unsigned char *body;
};

/* The server of the control socket. */
struct control
{
    struct handles handles;
    uv_pipe_t *listener; /* The listener is replaced if the socket's file has been deleted. */
    uv_timer_t sweep;    /* The sweep timer closes connections whose deadline has passed. */
    uv_timer_t pause;    /* The pause timer limits the rate at which connections are accepted. */
    const struct control_ops *ops;
    void *ud;
    struct client *clients; /* a list of all clients, including those that are being closed */
    struct control_stats stats;
    struct control_socket at; /* the path and the inode of the socket's file */
    gid_t group;              /* the group of the socket's file */
    uint64_t idle_ms;         /* the timeout for a connection without a request */
    uint64_t stall_ms;        /* the timeout for receiving one request or sending one reply */
    gid_t admins;             /* the admin group, or (gid_t)-1 if there is none */
    bool waiting;             /* A connection has yet to be accepted. libuv reports it only once. */
    unsigned taken;           /* connections accepted in the current rate-limit interval */
    uint64_t taken_ms;        /* loop time at which the current rate-limit interval began */
};

/* Reads the client's uid and gid from its socket. Returns 0 or -errno. */
[[nodiscard]] int client_read_credentials(struct client *client);

/* Returns whether `group` was the primary or a supplementary group of the client's process when
 * it connected. */
bool client_is_in_group(const struct client *client, gid_t group);

/*
 * Returns the total size of the large requests (those above CONTROL_LARGE_BYTES) of the client's user that
 * are being read or processed.
 */
size_t client_sum_large_request_bytes(const struct client *client);

/* Returns whether the limits on unread replies permit a reply of `len` bytes to the client. */
bool client_may_queue_reply(const struct client *client, size_t len);

/*
 * Applies the connection limits to a new client, and sets newcomer->favoured if the client is root or a
 * member of the admin group.
 *
 * Returns true if the client is admitted. *ret_victim is then an idle client that the caller must close to
 * make room, or NULL. Returns false, with an error message in *ret_why, if a limit is reached and no
 * connection can be evicted.
 */
bool control_admit_client(const struct control *control, struct client *newcomer, struct client **ret_victim,
                          const char **ret_why);

#endif
