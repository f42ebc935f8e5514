/* The happy path: on_connection takes a connection; its bytes are read straight into the frame's length and then into
 * a buffer of that length; a whole frame stops the reading, becomes a call and goes to ops->request. control_reply()
 * writes the answer, on_written starts reading the next frame. So one client has one request at a time, and whatever
 * else it sends waits in the kernel.
 *
 * Failure modes. Too many clients: one that has sent no whole request is closed for the next one, of whoever has most
 * connections that which has waited for longest. Only when all of them are at work the next one gets a reply that says so and is
 * closed. Root and administrators have places of their own, and no other user can take all of the rest. Too long a frame: a reply that says so, then the connection is closed. A client that
 * stops in the middle (of its request, or of taking a reply), or idles: the sweep closes it. A client that goes away
 * while its call is with the daemon: the call loses its client and the reply is thrown away. Replies that nobody takes:
 * over CONTROL_QUEUED_MAX the next one closes its connection instead. Connections that come faster than they are served: the rest waits. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/control/private.h"

#define SWEEP_MS 1000
#define TAKEN_MAX 8 /* connections that are taken in ... */
#define TAKEN_MS 4  /* ... so many milliseconds: libuv would go on for as long as there are others, and the loop has more to do */
#define BACKLOG 128

/* --------------------------------------------------------------------------------------------------------- a client */

static void read_on(struct client *client);
static void take_waiting(struct control *control);

static void release_client(void *self)
{
    struct client *client = self;
    struct control *control = client->control;

    for (struct client **at = &control->clients; *at != NULL; at = &(*at)->next) {
        if (*at == client) {
            *at = client->next;
            break;
        }
    }
    free(client->reply);
    if (client->call != NULL) {
        client->call->client = NULL;
    }
    free(client->body);
    control->stats.clients--;
    take_waiting(control);
    handles_release_ref(control);
}

static void set_deadline(struct client *client, uint64_t in_ms)
{
    client->deadline_ms = uv_now(client->control->handles.loop) + in_ms;
}

static void on_written(uv_write_t *write, int status)
{
    struct client *client = write->data;

    if (client->handles.closed) {
        return; /* release_client() frees the reply */
    }
    free(client->reply);
    client->reply = NULL;
    if (status < 0 || client->last) {
        handles_close(client);
        return;
    }
    read_on(client);
}

/* Takes ownership of frame, on failure too. */
static void client_write(struct client *client, void *frame, size_t len)
{
    if (!client_may_queue_reply(client, len)) {
        free(frame);
        handles_close(client);
        return;
    }
    client->reply = frame;
    client->reply_len = len;
    set_deadline(client, client->control->stall_ms);
    client->write.data = client;
    uv_buf_t buf = uv_buf_init(frame, (unsigned)len);
    if (uv_write(&client->write, (uv_stream_t *)&client->pipe, &buf, 1, on_written) < 0) {
        handles_close(client);
    }
}

/* A reply that the server itself gives before it closes the connection. */
static void client_refuse(struct client *client, enum error_cause cause, const char *error, const char *hint)
{
    struct control_reply reply = control_make_error(cause, error, hint);
    void *frame;
    size_t len;

    reply.retry = cause == ERROR_BUSY;
    client->last = true;
    if (control_reply_encode(&reply, &frame, &len) < 0) {
        handles_close(client);
        return;
    }
    client_write(client, frame, len);
}

/* ----------------------------------------------------------------------------------------------------- its requests */

static void deliver(struct client *client)
{
    struct control *control = client->control;
    struct control_call *call = malloc(sizeof *call);

    uv_read_stop((uv_stream_t *)&client->pipe);
    if (call == NULL) {
        handles_close(client);
        return;
    }
    call->client = client;
    call->body = client->body;
    client->call = call;
    client->body = NULL;
    client->deadline_ms = 0;
    client->is_marked = false;
    control->stats.requests++;
    control->ops->request(control->ud, call, call->body, client->body_len, client->uid);
}

/* The frame's length is there. */
static void on_length(struct client *client)
{
    client->body_len = control_frame_len(client->length);
    if (client->body_len == 0 || client->body_len > CONTROL_REQUEST_MAX) {
        uv_read_stop((uv_stream_t *)&client->pipe);
        client->control->stats.bad++;
        client_refuse(client, ERROR_INVALID_ARGUMENT, "the request is empty or longer than 9 MiB",
                      "split it: vip add and vip del take up to 1024 VIPs at once");
        return;
    }
    if (client->body_len > CONTROL_LARGE_BYTES && client_sum_large_request_bytes(client) + client->body_len > CONTROL_LARGE_MAX) {
        uv_read_stop((uv_stream_t *)&client->pipe);
        client_refuse(client, ERROR_BUSY, "other large requests of this user are in progress", "try again");
        return;
    }
    client->body = malloc(client->body_len);
    if (client->body == NULL) {
        handles_close(client);
    }
}

static void on_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct client *client = handle->data;

    if (client->have < CONTROL_FRAME_SIZE) {
        *buf = uv_buf_init((char *)client->length + client->have, (unsigned)(CONTROL_FRAME_SIZE - client->have));
        return;
    }
    size_t have = client->have - CONTROL_FRAME_SIZE;
    *buf = uv_buf_init((char *)client->body + have, (unsigned)(client->body_len - have));
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct client *client = stream->data;

    if (n < 0) {
        handles_close(client);
        return;
    }
    if (n == 0) {
        return;
    }
    if (client->have == 0) {
        set_deadline(client, client->control->stall_ms); /* the whole request within this, not each byte */
    }
    client->have += (size_t)n;
    if (client->have == CONTROL_FRAME_SIZE) {
        on_length(client);
    } else if (client->have == CONTROL_FRAME_SIZE + (size_t)client->body_len) {
        deliver(client);
    }
}

static void read_on(struct client *client)
{
    client->have = 0;
    client->body_len = 0;
    client->turn_ms = uv_now(client->control->handles.loop);
    set_deadline(client, client->control->idle_ms);
    if (uv_read_start((uv_stream_t *)&client->pipe, on_buffer, on_read) < 0) {
        handles_close(client);
    }
}

/* -------------------------------------------------------------------------------------------------------- the server */

bool control_in_group(const struct control_call *call, gid_t group)
{
    return call->client != NULL && !call->client->handles.closed && client_is_in_group(call->client, group);
}

static void on_pause(uv_timer_t *timer);

/* Takes the connection that the listener has. */
static void take(struct control *control)
{
    struct client *client = HANDLES_NEW(struct client, control->handles.loop, release_client), *victim;
    const char *full;

    control->waiting = client == NULL;
    if (client == NULL) {
        return;
    }
    client->control = control;
    (void)uv_pipe_init(control->handles.loop, &client->pipe, 0); /* cannot fail */
    handles_add(client, &client->pipe);
    handles_add_ref(control);
    control->stats.clients++;
    client->next = control->clients;
    control->clients = client;
    if (uv_accept((uv_stream_t *)control->listener, (uv_stream_t *)&client->pipe) < 0) {
        handles_close(client);
        return;
    }
    if (client_read_credentials(client) < 0) {
        handles_close(client);
        return;
    }
    if (!control_admit_client(control, client, &victim, &full)) {
        control->stats.refused++;
        client_refuse(client, ERROR_BUSY, full, "try again");
        return;
    }
    if (victim != NULL) {
        control->stats.evicted++;
        handles_close(victim);
    }
    control->stats.accepted++;
    read_on(client);
}

/* Now, or when it is time. */
static void take_in_turn(struct control *control)
{
    uint64_t now_ms = uv_now(control->handles.loop);

    if (now_ms - control->taken_ms >= TAKEN_MS) {
        control->taken_ms = now_ms;
        control->taken = 0;
    }
    if (control->taken < TAKEN_MAX) {
        control->taken++;
        take(control);
    } else {
        control->waiting = true; /* libuv listens again once it is accepted */
        (void)uv_timer_start(&control->pause, on_pause, TAKEN_MS, 0); /* has a callback: cannot fail */
    }
}

static void take_waiting(struct control *control)
{
    if (control->waiting && !control->handles.closed && !uv_is_active((uv_handle_t *)&control->pause)) {
        take_in_turn(control);
    }
}

static void on_pause(uv_timer_t *timer)
{
    take_waiting(timer->data);
}

static void on_connection(uv_stream_t *listener, int status)
{
    if (status >= 0) {
        take_in_turn(listener->data);
    }
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct control *control = handle->data;

    free(handle);
    handles_release_ref(control);
}

static void close_listener(struct control *control)
{
    if (control->listener != NULL) {
        uv_close((uv_handle_t *)control->listener, on_listener_closed);
    }
}

/* A new listener takes the place of the one before. */
static int start(struct control *control)
{
    AUTO_CLOSE int fd = control_socket_bind(control->group, &control->at);

    if (fd < 0) {
        return fd;
    }
    uv_pipe_t *listener = calloc(1, sizeof *listener);
    if (listener == NULL) {
        return -ENOMEM;
    }
    close_listener(control);
    (void)uv_pipe_init(control->handles.loop, listener, 0); /* cannot fail */
    listener->data = control;
    control->listener = listener;
    control->waiting = false;
    handles_add_ref(control);
    int err = uv_pipe_open(listener, fd);
    if (err < 0) {
        return err;
    }
    (void)fd_take_ownership(&fd); /* libuv closes the descriptor from now on. */
    return uv_listen((uv_stream_t *)listener, BACKLOG, on_connection);
}

static int listen_at_path(struct control *control, const char *path)
{
    if (!TEXT_COPY(control->at.path, path)) {
        return -ENAMETOOLONG;
    }
    if (path[0] == '\0') {
        return -EINVAL;
    }
    return start(control);
}

static void on_sweep(uv_timer_t *timer)
{
    struct control *control = timer->data;
    uint64_t now_ms = uv_now(control->handles.loop);

    for (struct client *client = control->clients; client != NULL; client = client->next) {
        if (!client->handles.closed && client->deadline_ms != 0 && now_ms >= client->deadline_ms) {
            if (client->have > 0) {
                control->stats.stalled++;
            }
            handles_close(client);
        }
    }
    if (control_socket_is_gone(&control->at)) { /* somebody has removed its file, and no client finds the daemon */
        (void)start(control);                   /* tried again with the next sweep */
    }
    take_waiting(control);
}

void control_favour(struct control *control, gid_t admins)
{
    control->admins = admins;
}

void control_patience(struct control *control, uint64_t idle_ms, uint64_t stall_ms)
{
    control->idle_ms = idle_ms;
    control->stall_ms = stall_ms;
}

int control_open(struct control **ret, uv_loop_t *loop, const char *path, gid_t group, const struct control_ops *ops, void *ud)
{
    struct control *control = HANDLES_NEW(struct control, loop, NULL);

    if (control == NULL) {
        return -ENOMEM;
    }
    control->ops = ops;
    control->ud = ud;
    control->admins = (gid_t)-1;
    control->group = group;
    control_patience(control, CONTROL_IDLE_MS, CONTROL_STALL_MS);
    handles_add_timer(control, &control->sweep);
    handles_add_timer(control, &control->pause);
    uv_unref((uv_handle_t *)&control->sweep);
    uv_timer_start(&control->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
    int err = listen_at_path(control, path);
    if (err < 0) {
        control_close(control);
        return err;
    }
    *ret = control;
    return 0;
}

void control_close(struct control *control)
{
    if (control == NULL) {
        return;
    }
    control_socket_remove(&control->at);
    for (struct client *client = control->clients; client != NULL; client = client->next) {
        handles_close(client);
    }
    close_listener(control);
    handles_close(control);
}

/* Ends the call; the client that waits for it, or NULL. */
static struct client *call_end(struct control_call *call)
{
    struct client *client = call->client;

    if (client != NULL) {
        client->call = NULL;
    }
    free(call->body);
    free(call);
    return client != NULL && !client->handles.closed ? client : NULL;
}

void control_reply(struct control_call *call, const void *frame, size_t len)
{
    struct client *client = call_end(call);
    void *copy = NULL;

    if (client != NULL && frame != NULL) {
        copy = malloc(len);
    }
    if (copy != NULL) {
        client_write(client, memcpy(copy, frame, len), len);
    } else {
        handles_close(client);
    }
}

void control_mark_client(struct control_call *call)
{
    if (call->client != NULL) {
        call->client->is_marked = true;
    }
}

void control_answer_marked_clients(struct control *control, const void *frame, size_t len)
{
    const uv_buf_t buf = uv_buf_init((char *)frame, (unsigned)len);

    for (struct client *client = control->clients; client != NULL; client = client->next) {
        if (!client->is_marked || client->call != NULL || client->handles.closed) {
            continue;
        }
        client->last = true;
        uv_read_stop((uv_stream_t *)&client->pipe);
        (void)uv_try_write((uv_stream_t *)&client->pipe, &buf, 1); /* After an error, the client only sees the connection end. */
    }
}

struct control_stats control_stats(const struct control *control)
{
    return control->stats;
}
