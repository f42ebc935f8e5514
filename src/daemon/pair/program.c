#include "daemon/pair/program.h"

#include <limits.h>
#include <string.h>

#include "daemon/programs/hooks.h"
#include "io/process/program.h"

#define PROGRAM_TIMEOUT_MS 10000
#define PROGRAM_REFUSES 1 /* the exit status that means "no" */
#define N_VARIABLES 6
#define VARIABLE_SIZE (NAME_SIZE + 32)

const char *arbiter_program_start(struct child **ret_child, const struct context *context,
                                  uint64_t cluster_id, const struct pair_peer *peer,
                                  const struct child_ops *ops, void *ud)
{
    char path[PATH_MAX];
    char variables[N_VARIABLES][VARIABLE_SIZE];
    const char *const env[N_VARIABLES + 1] = {variables[0], variables[1], variables[2],
                                              variables[3], variables[4], variables[5]};
    struct child_spec spec = {
        .program = {.path = path, .env = env, .trusted = true, .included_prefix = PROGRAM_ARBITER_PREFIX},
        .timeout_ms = PROGRAM_TIMEOUT_MS};

    TEXT_PRINT(variables[0], "VIPD_CLUSTER=%.63s", context->config->cluster);
    TEXT_PRINT(variables[1], "VIPD_CLUSTER_ID=%016jx", cluster_id);
    TEXT_PRINT(variables[2], "VIPD_NUMBER=%ju", peer->terms.number);
    TEXT_PRINT(variables[3], "VIPD_NODE=%s", context->name);
    TEXT_PRINT(variables[4], "VIPD_NODE_ID=%ju", context->self);
    TEXT_PRINT(variables[5], "VIPD_PEER=%s", peer->name);
    if (!hooks_make_path(context->config, peer->terms.arbiter, path)) {
        return HOOKS_NO_PROGRAM;
    }
    int err = child_start(ret_child, context->launcher, &spec, ops, ud);
    if (err != 0) {
        return strerror(-err);
    }
    return NULL;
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
