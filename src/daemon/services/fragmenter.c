/* Fragments the oversized packets of services; see fragmenter.h. */

#include "daemon/services/fragmenter.h"

#include <errno.h>

#include "io/process/handles.h"

/* Clients decide how many packets arrive, so they get at most a fifth of the real-time thread. */
#define BATCH_US 500
#define PAUSE_MS 2

struct fragmenter
{
    struct handles handles;
    uv_poll_t poll;
    uv_timer_t pause;
    const struct balance *balance;
};

static void on_pause_ended(uv_timer_t *timer);

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct fragmenter *fragmenter = poll->data;

    /* These two calls cannot fail. Reading also clears an error of the socket. */
    (void)uv_poll_stop(poll);
    (void)uv_timer_start(&fragmenter->pause, on_pause_ended, PAUSE_MS, 0);
    balance_fragment_oversized_packets(fragmenter->balance, BATCH_US);
}

static void on_pause_ended(uv_timer_t *timer)
{
    struct fragmenter *fragmenter = timer->data;

    (void)uv_poll_start(&fragmenter->poll, UV_READABLE,
                        on_readable); /* The same call has succeeded before. */
}

int fragmenter_open(struct fragmenter **ret, uv_loop_t *loop, const struct balance *balance)
{
    int fd = balance_open_oversized_packets(balance);
    if (fd < 0) {
        return fd;
    }
    struct fragmenter *fragmenter = HANDLES_NEW(struct fragmenter, loop, NULL);
    if (!fragmenter) {
        return -ENOMEM;
    }
    fragmenter->balance = balance;
    handles_add_timer(fragmenter, &fragmenter->pause);
    /* The descriptor remains the load balancer's, which closes it on a worker because that is slow. */
    int err = uv_poll_init(loop, &fragmenter->poll, fd);
    if (err == 0) {
        handles_add(fragmenter, &fragmenter->poll);
        err = uv_poll_start(&fragmenter->poll, UV_READABLE, on_readable);
    }
    if (err < 0) {
        handles_close(fragmenter);
        return err;
    }
    *ret = fragmenter;
    return 0;
}

void fragmenter_close(struct fragmenter *fragmenter)
{
    handles_close(fragmenter);
}
