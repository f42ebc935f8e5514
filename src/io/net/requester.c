#include "io/net/requester.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/process/worker.h"

struct requester
{
    struct worker *worker;
    int patience_ms;
    void (*freed)(void *ud, uint64_t ms);
    void *freed_ud;
    bool is_late; /* the loop has not waited for the end */
    uint64_t since_ms;
    void (*work)(void *job);
    void (*late)(void *ud, void *job);
    void *ud, *job;
};

int requester_open(struct requester **ret, uv_loop_t *loop, void (*freed)(void *ud, uint64_t ms), void *ud)
{
    struct requester *requester = calloc(1, sizeof *requester);
    int err = requester == NULL ? -ENOMEM : worker_start(&requester->worker, loop);

    if (err < 0) {
        free(requester);
        return err;
    }
    requester->patience_ms = -1;
    requester->freed = freed;
    requester->freed_ud = ud;
    *ret = requester;
    return 0;
}

void requester_close(struct requester *requester)
{
    if (requester != NULL) {
        requester_settle(requester);
        worker_stop(requester->worker);
        free(requester);
    }
}

bool requester_is_late(const struct requester *requester)
{
    return requester->is_late;
}

void requester_set_patience(struct requester *requester, int ms)
{
    if (requester != NULL) {
        requester->patience_ms = ms;
    }
}

void requester_settle(struct requester *requester)
{
    if (requester != NULL) {
        (void)worker_await(requester->worker, -1);
    }
}

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static void over(void *ud)
{
    struct requester *requester = ud;

    if (requester->is_late) {
        uint64_t took_ms = now_ms() - requester->since_ms;
        requester->is_late = false;
        requester->late(requester->ud, requester->job);
        requester->freed(requester->freed_ud, took_ms);
    }
}

static void carry_out(void *ud)
{
    const struct requester *requester = ud;

    requester->work(requester->job);
}

int requester_run(struct requester *requester, void (*work)(void *job), void (*late)(void *ud, void *job), void *ud, void *job)
{
    if (requester == NULL) {
        work(job);
        return 0;
    }
    if (!worker_is_free(requester->worker)) {
        return REQUESTER_BUSY;
    }
    requester->work = work;
    requester->late = late;
    requester->ud = ud;
    requester->job = job;
    requester->since_ms = now_ms();
    worker_run(requester->worker, carry_out, over, requester);
    requester->is_late = !worker_await(requester->worker, requester->patience_ms);
    return requester->is_late ? REQUESTER_LATE : 0;
}

/* ------------------------------------------------------------------ with a copy */

struct copy
{
    int (*request)(void *arg);
    int result;
    max_align_t arg[];
};

static void ask(void *job)
{
    struct copy *copy = job;

    copy->result = copy->request(copy->arg);
}

static void forget(void *ud, void *job)
{
    (void)ud;
    free(job);
}

int requester_ask(struct requester *requester, int (*request)(void *arg), void *arg, size_t size)
{
    struct copy *copy = requester == NULL ? NULL : malloc(sizeof *copy + size);

    if (copy == NULL) {
        return requester == NULL ? request(arg) : -ENOMEM;
    }
    copy->request = request;
    memcpy(copy->arg, arg, size);
    int err = requester_run(requester, ask, forget, NULL, copy);
    if (err == 0) {
        memcpy(arg, copy->arg, size);
        err = copy->result;
    }
    if (err != REQUESTER_LATE) {
        free(copy);
    }
    return err;
}
