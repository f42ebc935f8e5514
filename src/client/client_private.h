#ifndef VIPD_CLIENT_PRIVATE_H
#define VIPD_CLIENT_PRIVATE_H

/* Within the client library: value.c arguments, replies and values; exchange.c the connection; ask.c one request, repeated as long as it helps;
 * wait.c until a change is real; call.c what the library offers. */

#include <sys/un.h>

#include "vipd/client.h"
#include "wire/control.h"
#include "wire/value.h"

struct vipd_client
{
    struct sockaddr_un at;
    int fd; /* -1: not connected */
    unsigned away; /* tries in a row at which no daemon ran */
    uint64_t id; /* of the last request */
    uint64_t index;    /* that the log had ... */
    uint64_t index_ms; /* ... when the last answer came, which was then; 0: none came yet */
    void (*on_wait)(void *ud, const struct vipd_value *state); /* or NULL */
    void *on_wait_ud;
};

struct vipd_args
{
    struct value_arena arena;
    struct value *root;
};

struct vipd_reply
{
    struct value_arena arena;
    struct control_reply reply;
    uint64_t missed; /* of a list of events */
};

/* Milliseconds of a clock that only grows. */
uint64_t exchange_now_ms(void);
void exchange_pause(uint32_t ms);

/* -errno as vipd_client_open(). Nothing to do when connected. */
[[nodiscard]] int exchange_connect(struct vipd_client *client);
/* Whether that failed for so long that the daemon is not just being restarted. */
bool exchange_is_gone(const struct vipd_client *client);
void exchange_close(struct vipd_client *client);

/* A frame out, and the frame that answers in, until `deadline_ms`; *ret is its body, which the caller frees. -ETIMEDOUT; -ECONNRESET: the
 * connection ended before the answer; -EPROTO: too long an answer; -ENOMEM. After any failure the connection is closed. */
[[nodiscard]] int exchange_send(struct vipd_client *client, const void *frame, size_t len, uint64_t deadline_ms);
[[nodiscard]] int exchange_receive(struct vipd_client *client, uint64_t deadline_ms, void **ret, size_t *ret_len);
/* Likewise the answer to the first of two frames that were sent. The daemon reads the second one once it has written this answer, so after any
 * failure but -EINPROGRESS it never reads that. */
[[nodiscard]] int exchange_first(struct vipd_client *client, uint64_t deadline_ms, void **ret, size_t *ret_len);

#define ASK_PAUSE_MS 50 /* between two tries */
#define ASK_GONE_S 10   /* no daemon has run for so long: it is not waited for any more */

/* One call on its way. */
struct asking
{
    struct vipd_client *client;
    struct vipd_reply *reply;
    uint64_t retry_ms;    /* until when an answer that says `retry` is followed by another try */
    uint64_t deadline_ms; /* until when at all */
    bool persistent;      /* repeat also while the daemon itself is away */
    bool changes;         /* so it matters whether it was done; it can be repeated */
};

/* A reply of our own. */
void ask_say(struct vipd_reply *reply, enum error_cause cause, const char *hint, const char *text);
/* 0 with a reply, which may be one of our own; -errno. */
[[nodiscard]] int ask(const struct asking *asking, const struct control_request *request);

/* Follows a change that was committed, by what its reply names, and completes that reply. */
[[nodiscard]] int wait_until_real(struct asking *asking, uint32_t timeout_ms, bool is_default_timeout);

/* If the cluster may undo the change, waits until it is seen to work or is undone, and completes the reply. */
[[nodiscard]] int wait_if_guarded(struct asking *asking, uint32_t timeout_ms);

#endif
