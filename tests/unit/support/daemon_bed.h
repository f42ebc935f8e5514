#ifndef VIPD_TESTS_DAEMON_BED_H
#define VIPD_TESTS_DAEMON_BED_H

/*
 * A test fixture with all modules of a daemon, created but not opened, and a cluster table that the test
 * fills in. The ownership state machine is absent, so events for it are dropped. A request to stop the
 * daemon is only recorded.
 */

#include <stdlib.h>

#include "daemon/modules.h"

struct daemon_bed
{
    uv_loop_t loop;
    struct config config;
    struct context context;
    struct core *core; /* This state machine gets no events, so the node never has a lease. */
    struct modules modules;
    struct api_metrics metrics;
    struct drop_counters counters;
    int exit_status; /* -1 until a module stops the daemon */
    struct table table;
};

static inline void drop_event(void *ud, const struct event *event)
{
}

static inline void record_exit_status(void *ud, int exit_status)
{
    struct daemon_bed *bed = ud;

    bed->exit_status = exit_status;
}

/* Creates node 1, named "a", of the cluster "prod". */
static inline struct daemon_bed *daemon_bed_new(void)
{
    static const struct context_ops OPS = {
        .post_event = drop_event, .post_result = drop_event, .stop = record_exit_status};
    struct daemon_bed *bed = calloc(1, sizeof *bed);

    assert_non_null(bed);
    assert_int_equal(uv_loop_init(&bed->loop), 0);
    TEXT_COPY(bed->config.cluster, "prod");
    TEXT_COPY(bed->config.node, "a");
    bed->exit_status = -1;
    bed->core = calloc(1, core_size());
    assert_non_null(bed->core);
    core_init(bed->core, 1, 1, &bed->table, daemon_now());
    bed->context = (struct context){.loop = &bed->loop,
                                    .config = &bed->config,
                                    .table = &bed->table,
                                    .core = bed->core,
                                    .name = "a",
                                    .self = 1,
                                    .metrics = &bed->metrics,
                                    .counters = &bed->counters,
                                    .ops = &OPS,
                                    .ud = bed};
    modules_create(&bed->modules, &bed->context, &bed->context, NULL);
    return bed;
}

static inline void close_remaining_handle(uv_handle_t *handle, void *ud)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

/* Frees the fixture. The test must first close every module that it has opened. */
static inline void daemon_bed_free(struct daemon_bed *bed)
{
    bed->context.phase = PHASE_CLOSED;
    uv_walk(&bed->loop, close_remaining_handle, NULL);
    assert_int_equal(uv_run(&bed->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&bed->loop), 0);
    modules_free(&bed->modules);
    free(bed->core);
    free(bed);
}

#endif
