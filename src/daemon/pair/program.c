#include "daemon/pair/program.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/programs/hooks.h"

#define PROGRAM_TIMEOUT_MS 10000
#define PROGRAM_REFUSES 1 /* the exit status that means "no" */
#define N_VARIABLES 7
#define VARIABLE_SIZE (NAME_SIZE + 32)

#define TRIAL_VARIABLE "VIPD_TRIAL"
#define SKIPPED_OUTPUT "vipd-trial-skipped"

struct query
{
    const char *program;
    uint64_t cluster_id;
    uint64_t number;
    const char *node;
    uint64_t node_id;
    const char *peer;
    bool is_trial;
};

static bool supports_trials(const char *path)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat file;

    if (fd < 0 || fstat(fd, &file) < 0) {
        return false;
    }
    size_t size = (size_t)file.st_size;
    void *content = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (content == MAP_FAILED) {
        return false;
    }
    bool names_variable = memmem(content, size, TRIAL_VARIABLE, strlen(TRIAL_VARIABLE)) != NULL;
    munmap(content, size);
    return names_variable;
}

/* Runs in the new process. A program that knows nothing of trials might power the other node off. */
static bool permit_trial(const char *path)
{
    if (supports_trials(path)) {
        return true;
    }
    dprintf(STDOUT_FILENO, SKIPPED_OUTPUT);
    return false;
}

static const char *start_query(struct child **ret_child, const struct context *context,
                               const struct query *query, const struct child_ops *ops, void *ud)
{
    char path[PATH_MAX];
    char variables[N_VARIABLES][VARIABLE_SIZE];
    const char *env[N_VARIABLES + 1] = {variables[0], variables[1], variables[2],
                                        variables[3], variables[4], variables[5]};
    struct child_spec spec = {
        .program = {.path = path, .env = env, .trusted = true, .purpose = PURPOSE_ARBITER},
        .timeout_ms = PROGRAM_TIMEOUT_MS};

    TEXT_PRINT(variables[0], "VIPD_CLUSTER=%.63s", context->config->cluster);
    TEXT_PRINT(variables[1], "VIPD_CLUSTER_ID=%016jx", query->cluster_id);
    TEXT_PRINT(variables[2], "VIPD_NUMBER=%ju", query->number);
    TEXT_PRINT(variables[3], "VIPD_NODE=%s", query->node);
    TEXT_PRINT(variables[4], "VIPD_NODE_ID=%ju", query->node_id);
    TEXT_PRINT(variables[5], "VIPD_PEER=%s", query->peer);
    if (query->is_trial) {
        TEXT_PRINT(variables[6], TRIAL_VARIABLE "=%ju", context->self);
        env[6] = variables[6];
        spec.program.only_if = permit_trial;
    }
    if (!hooks_make_path(context->config, query->program, path)) {
        return HOOKS_NO_PROGRAM;
    }
    int err = child_start(ret_child, context->launcher, &spec, ops, ud);
    if (err != 0) {
        return strerror(-err);
    }
    return NULL;
}

const char *arbiter_program_start(struct child **ret_child, const struct context *context,
                                  uint64_t cluster_id, const struct pair_peer *peer,
                                  const struct child_ops *ops, void *ud)
{
    const struct query query = {
        .program = peer->terms.arbiter,
        .cluster_id = cluster_id,
        .number = peer->terms.number,
        .node = context->name,
        .node_id = context->self,
        .peer = peer->name,
    };

    return start_query(ret_child, context, &query, ops, ud);
}

const char *arbiter_program_start_trial(struct child **ret_child, const struct context *context,
                                        const struct child_ops *ops, void *ud)
{
    /* No takeover has the number 0. Both nodes claim it under one name, so each trial is granted. */
    const struct query query = {
        .program = context->table->pair.arbiter,
        .cluster_id = context->table->cluster_id,
        .node = "trial",
        .peer = "",
        .is_trial = true,
    };

    return start_query(ret_child, context, &query, ops, ud);
}

bool arbiter_program_was_skipped(const struct child_result *result)
{
    return result->passed && streq(result->output, SKIPPED_OUTPUT);
}

enum api_arbiter_state arbiter_program_get_answer(const struct child_result *result)
{
    if (result->passed) {
        return API_ARBITER_AGREED;
    }
    if (result->end == CHILD_EXITED && result->code == PROGRAM_REFUSES) {
        return API_ARBITER_REFUSED;
    }
    return API_ARBITER_FAILED;
}
