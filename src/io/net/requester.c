#include "io/net/requester.h"

#include "io/process/clock.h"
#include "io/process/worker.h"

struct requester
{
    struct worker *worker;
    int patience_ms;
    void (*freed)(void *ud, uint64_t ms);
    void *freed_ud;

    bool is_late; /* the loop has not waited for the end */
    uint64_t since_ms;
    int (*request)(void *arg);
    void *arg;
    int result;
    void (*late)(void *ud, void *arg, int result);
    void *late_ud;
};

int requester_open(struct requester **ret, uv_loop_t *loop, void (*freed)(void *ud, uint64_t ms), void *ud)
{
    struct requester *requester = malloc(sizeof *requester);
    struct worker *worker;
    int err = requester ? worker_start(&worker, loop) : -ENOMEM;

    if (err) {
        free(requester);
        return err;
    }
    *requester = (struct requester){.worker = worker, .patience_ms = -1, .freed = freed, .freed_ud = ud};
    *ret = requester;
    return 0;
}

void requester_close(struct requester *requester)
{
    if (requester) {
        requester_settle(requester);
        worker_stop(requester->worker);
        free(requester);
    }
}

bool requester_is_late(const struct requester *requester)
{
    return requester && requester->is_late;
}

void requester_set_patience(struct requester *requester, int ms)
{
    if (requester) {
        requester->patience_ms = ms;
    }
}

void requester_settle(struct requester *requester)
{
    if (requester) {
        (void)worker_await(requester->worker, -1);
    }
}

static void carry_out(void *ud)
{
    struct requester *requester = ud;
    requester->result = requester->request(requester->arg);
}

static void over(void *ud)
{
    struct requester *requester = ud;
    const struct requester was = *requester; /* late() may make the next request */

    if (!was.is_late) {
        return;
    }
    requester->is_late = false;
    if (was.late) {
        was.late(was.late_ud, was.arg, was.result);
    }
    free(was.arg);
    was.freed(was.freed_ud, clock_ms() - was.since_ms);
}

int requester_ask(struct requester *requester, int (*request)(void *arg), void *arg, size_t size)
{
    if (!requester || worker_has(requester->worker, carry_out)) {
        return requester ? REQUESTER_BUSY : request(arg);
    }
    if (!(requester->arg = malloc(size))) {
        return -ENOMEM;
    }
    memcpy(requester->arg, arg, size);
    requester->request = request;
    requester->late = NULL;
    requester->since_ms = clock_ms();
    worker_run(requester->worker, carry_out, over, requester);
    requester->is_late = !worker_await(requester->worker, requester->patience_ms);
    if (requester->is_late) {
        return REQUESTER_LATE;
    }
    memcpy(arg, requester->arg, size);
    free(requester->arg);
    return requester->result;
}

void requester_follow(struct requester *requester, void (*late)(void *ud, void *arg, int result), void *ud)
{
    requester->late = late;
    requester->late_ud = ud;
}
