/* Runs the installed program with --check in a child process, which first compares the node configuration
 * file with the running node. See successor.h. */

#include "daemon/programs/successor.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "io/peers/tls.h"
#include "io/process/manager.h"

/* A host that is too slow for the test would not complete the restart within a lease either. */
#define TEST_TIMEOUT_MS 5000

/* The child process reads this description from its standard input. */
struct running_node
{
    char config_path[PATH_MAX];
    char cluster[NAME_SIZE];
    char name_in_file[NAME_SIZE];
    char name_in_cluster[NAME_SIZE];
    char data[PATH_MAX];
    char control[CONFIG_CONTROL_SIZE];
    struct endpoint listen;
    uint64_t key_id;
};

struct successor
{
    const struct context *context;
    successor_result_fn *on_result;
    void *ud;
    char program[PATH_MAX];
    struct running_node node;
    struct child *child; /* NULL unless a test is under way */
};

/* ---------------------------------------------------------------- The child process */

static bool has_key(const struct config_keys *keys, uint64_t id)
{
    FOR_FIRST(key, keys->key, keys->n) {
        if (tls_key_id(*key) == id) {
            return true;
        }
    }
    return false;
}

/* Returns the name of a changed value with which a process may fail to start or to rejoin, or NULL. */
static const char *find_risky_change(const struct running_node *node, const struct config *config)
{
    if (!streq(config->cluster, node->cluster)) {
        return "cluster";
    }
    if (!streq(config->node, node->name_in_file) && !streq(config->node, node->name_in_cluster)) {
        return "node";
    }
    if (!streq(config->data, node->data)) {
        return "data";
    }
    if (!streq(config->control, node->control)) {
        return "control";
    }
    if (!endpoint_equal(&config->listen, &node->listen)) {
        return "listen";
    }
    return has_key(&config->keys, node->key_id) ? NULL : "the cluster key";
}

/* Returns the exit status, unless it executes the program. */
static int run_test(const char *program)
{
    struct running_node node;
    struct config config;
    char error[CONFIG_ERROR_SIZE];

    if (read(STDIN_FILENO, &node, sizeof node) != (ssize_t)sizeof node) {
        dprintf(STDERR_FILENO, "the description of the running node is incomplete\n");
        return EXIT_FAILURE;
    }
    /* Only the installed version decides whether the file is valid, because it may know more keys. */
    if (config_load(node.config_path, &config, error) == 0) {
        const char *change = find_risky_change(&node, &config);
        if (change != NULL) {
            dprintf(STDERR_FILENO, "%s: %s has changed\n", node.config_path, change);
            return EXIT_FAILURE;
        }
    }
    execl(program, program, "--check", "-c", node.config_path, NULL);
    dprintf(STDERR_FILENO, "cannot execute %s: %s\n", program, strerror(errno));
    return EXIT_FAILURE;
}

/* ---------------------------------------------------------------- The daemon */

/* The command line is preferred, because an upgrade may change a symbolic link in it. */
static void find_own_program(char ret[PATH_MAX])
{
    ssize_t len = program_invocation_name[0] == '/' ? -1 : readlink("/proc/self/exe", ret, PATH_MAX - 1);

    if (len < 0) {
        text_copy(ret, PATH_MAX, program_invocation_name);
        return;
    }
    ret[len] = '\0';
}

static void make_path_absolute(const char *path, char ret[PATH_MAX])
{
    char directory[PATH_MAX];

    if (path[0] == '/' || getcwd(directory, sizeof directory) == NULL) {
        text_copy(ret, PATH_MAX, path);
        return;
    }
    text_format(ret, PATH_MAX, "%s/%s", directory, path);
}

struct successor *successor_new(const struct context *context, const char *config_path,
                                successor_result_fn *on_result, void *ud)
{
    struct successor *successor = daemon_alloc(sizeof *successor);
    struct running_node *node = &successor->node;

    successor->context = context;
    successor->on_result = on_result;
    successor->ud = ud;
    find_own_program(successor->program);
    make_path_absolute(config_path, node->config_path);
    TEXT_COPY(node->cluster, context->config->cluster);
    TEXT_COPY(node->name_in_file, context->config->node);
    TEXT_COPY(node->data, context->config->data);
    TEXT_COPY(node->control, context->config->control);
    node->listen = context->config->listen;
    return successor;
}

void successor_free(struct successor *successor)
{
    free(successor);
}

void successor_close(struct successor *successor)
{
    child_abandon(successor->child);
    successor->child = NULL;
}

static void report_failure(const struct successor *successor, const char *why)
{
    log_write(LOG_RESTART_HANDS_OVER, "why=\"%s\"", why);
    successor->on_result(successor->ud, false);
}

static void on_test_ended(void *ud, const struct child_result *result)
{
    struct successor *successor = ud;

    successor->child = NULL;
    if (!result->passed) {
        report_failure(successor, result->why);
        return;
    }
    successor->on_result(successor->ud, true);
}

void successor_begin_test(struct successor *successor, const uint8_t key[CONFIG_KEY_SIZE])
{
    static const struct child_ops OPS = {.ended = on_test_ended};
    const struct child_spec spec = {.program = {.path = successor->program, .instead = run_test},
                                    .input = (const char *)&successor->node,
                                    .input_len = sizeof successor->node,
                                    .timeout_ms = TEST_TIMEOUT_MS};

    if (!manager_is_present()) {
        successor->on_result(successor->ud, true);
        return;
    }
    if (successor->child != NULL) {
        return;
    }
    TEXT_COPY(successor->node.name_in_cluster, successor->context->name);
    successor->node.key_id = tls_key_id(key);
    int err = child_start(&successor->child, successor->context->launcher, &spec, &OPS, successor);
    if (err != 0) {
        report_failure(successor, strerror(-err));
    }
}
