/* Writes node configuration files, and runs vipd's own tests on them. See node.h. */

#include "kubernetes/pod/node.h"

#include "base/buffer.h"
#include "kubernetes/client/daemon.h"
#include "kubernetes/pod/program.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"
#include "table/format.h"

/* `vipd --credential` and `vipd --check` need a complete file, also before the node has a cluster key. */
#define TRIAL_CONFIG_FILE POD_DIRECTORY "/trial.yaml"
#define TRIAL_KEY_FILE POD_DIRECTORY "/trial.key"
#define TRIAL_KEY "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OUTPUT_SIZE 1024

struct addr node_get_address(const struct environment *environment)
{
    char text[ADDR_TEXT_MAX + 1];
    struct addr addr;

    files_read_line(ADDRESS_FILE, text, sizeof text);
    return addr_parse(text, &addr) == 0 ? addr : environment->address;
}

static bool write_config(const char *path, const char *key_file, const struct environment *environment,
                         const struct enrolment *enrolment)
{
    const struct endpoint listen = {.addr = node_get_address(environment), .port = MEMBER_PORT};
    char bytes[2 * JOIN_ENDPOINTS_MAX * ENDPOINT_TEXT_MAX];
    struct buffer members = buffer_from_array(bytes, sizeof bytes);

    if (enrolment->n_join == 0) {
        buffer_print(&members, "peers: {\"%s\": \"%s\"}", environment->member, ENDPOINT_TEXT(&listen));
    } else {
        buffer_append(&members, "join:");
    }
    FOR_FIRST(endpoint, enrolment->join, enrolment->n_join) {
        buffer_print(&members, "\n  - \"%s\"", ENDPOINT_TEXT(endpoint));
    }
    /* The daemon lacks the capability to give its socket to another group. */
    AUTO_FREE char *text = must_format(
        "cluster: kubernetes\nnode: \"%s\"\nlisten: \"%s\"\ndata: %s\nkey-file: %s\n"
        "control-group: \"0\"\n%s\n%s",
        environment->member, ENDPOINT_TEXT(&listen), DATA_DIRECTORY, key_file, bytes, environment->node_keys);
    return files_write(path, text);
}

bool node_write_config(const struct environment *environment, const struct enrolment *enrolment)
{
    return write_config(NODE_CONFIG_FILE, CLUSTER_KEY_FILE, environment, enrolment);
}

static bool run_with_trial_config(const struct environment *environment, const char *option,
                                  char ret_output[OUTPUT_SIZE])
{
    static const char CONFIG[] = TRIAL_CONFIG_FILE;
    const char *const argv[] = {"vipd", option, "-c", CONFIG, NULL};

    if (!files_write(TRIAL_KEY_FILE, TRIAL_KEY) ||
        !write_config(TRIAL_CONFIG_FILE, TRIAL_KEY_FILE, environment, &(struct enrolment){0})) {
        return false;
    }
    if (!program_run(argv, ret_output, OUTPUT_SIZE)) {
        say("vipd %s has failed: %s", option, ret_output);
        return false;
    }
    return true;
}

void node_refresh_public_key(const struct environment *environment)
{
    struct identity identity;
    char output[OUTPUT_SIZE];

    identity_read(&identity);
    /* Without a database, the stored key may be that of deleted data, with which the node has founded. */
    if (!identity.has_database) {
        files_remove(PUBLIC_KEY_FILE);
    }
    /* If the data is damaged, the stored key remains, and the daemon reports the damage when it starts. */
    if (!run_with_trial_config(environment, "--credential", output)) {
        return;
    }
    output[strcspn(output, "\n")] = '\0';
    if (pod_is_public_key(output) && (!identity.has_database || !streq(output, identity.public_key))) {
        (void)files_write(PUBLIC_KEY_FILE, output); /* The supervisor repeats this while there is no key. */
    }
}

static bool can_read_format(uint64_t format)
{
    const char *const argv[] = {"vipd", "--formats", NULL};
    char output[OUTPUT_SIZE];
    char *rest = NULL;

    if (!program_run(argv, output, sizeof output)) {
        say("vipd --formats has failed: %s", output);
        return false;
    }
    uint64_t first_stored = strtoull(output, &rest, 10);
    uint64_t first = MAX(first_stored, FORMAT_FIRST_PEER);
    uint64_t last = strtoull(rest, NULL, 10);
    if (format != 0 && (format < first || format > last)) {
        say("the cluster uses data format %" PRIu64 ", and this image runs only in %" PRIu64 " to %" PRIu64,
            format, first, last);
        return false;
    }
    return true;
}

bool node_is_daemon_listening(void)
{
    struct vipd_client *client = NULL;
    int err = vipd_client_open(NULL, &client);

    vipd_client_close(client);
    return err == 0;
}

bool node_can_take_over(const struct environment *environment)
{
    char output[OUTPUT_SIZE];

    if (!run_with_trial_config(environment, "--check", output)) {
        return false;
    }
    AUTO_REPLY struct vipd_reply *reply = daemon_read("version", NULL);
    if (reply == NULL && node_is_daemon_listening()) {
        say("the running daemon does not tell its data format");
        return false;
    }
    return can_read_format(reply != NULL ? vipd_uint(vipd_get(vipd_reply_result(reply), "format"), 0) : 0);
}
