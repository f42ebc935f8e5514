#include "daemon/pair/program_trial.h"

#include <stdlib.h>

#include "daemon/pair/program.h"

#define PAUSE_MS 30000
#define SHORT_PAUSE_MS 3000 /* after a failure, and after the loss of the quorum */

struct program_trial
{
    const struct context *context;
    struct child *child; /* It is kept until the process is gone, so that hung processes do not pile up. */
    uint64_t due_ms;
    struct api_arbiter_trial result;
};

struct program_trial *program_trial_new(const struct context *context)
{
    struct program_trial *trial = daemon_alloc(sizeof *trial);

    trial->context = context;
    return trial;
}

void program_trial_free(struct program_trial *trial)
{
    free(trial);
}

void program_trial_close(struct program_trial *trial)
{
    child_abandon(trial->child);
    trial->child = NULL;
}

static void record_failure(struct program_trial *trial, const char *why)
{
    if (trial->result.state != API_TRIAL_FAILED) {
        log_write(LOG_ARBITER_UNUSABLE, "arbiter=%s why=\"%s\"", trial->result.subject, why);
    }
    trial->result.state = API_TRIAL_FAILED;
    TEXT_COPY(trial->result.failure, why);
    trial->due_ms = daemon_now_ms() + SHORT_PAUSE_MS;
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct program_trial *trial = ud;

    if (!result->passed) {
        record_failure(trial, result->why);
        return;
    }
    trial->result.state = arbiter_program_was_skipped(result) ? API_TRIAL_UNSUPPORTED : API_TRIAL_PASSED;
    trial->due_ms = daemon_now_ms() + PAUSE_MS;
}

static void on_process_gone(void *ud)
{
    struct program_trial *trial = ud;

    trial->child = NULL;
}

void program_trial_poll(struct program_trial *trial)
{
    static const struct child_ops OPS = {.ended = on_program_ended, .gone = on_process_gone};
    const struct context *context = trial->context;
    const struct pair_terms *terms = &context->table->pair;

    /* Without a quorum, a trial would compete with the real query. */
    if (terms->number == 0 || context_is_stopping(context) || !core_has_quorum(context->core, daemon_now())) {
        trial->due_ms = MIN(trial->due_ms, daemon_now_ms() + SHORT_PAUSE_MS);
        return;
    }
    if (!streq(trial->result.subject, terms->arbiter)) {
        program_trial_close(trial);
        trial->result = (struct api_arbiter_trial){.state = API_TRIAL_PENDING};
        TEXT_COPY(trial->result.subject, terms->arbiter);
        trial->due_ms = 0;
    }
    if (pair_get_arbiter_kind(terms) != ARBITER_PROGRAM || trial->child != NULL ||
        daemon_now_ms() < trial->due_ms) {
        return;
    }
    const char *failure = arbiter_program_start_trial(&trial->child, context, &OPS, trial);
    if (failure != NULL) {
        record_failure(trial, failure);
    }
}

const struct api_arbiter_trial *program_trial_get_result(const struct program_trial *trial)
{
    return &trial->result;
}
