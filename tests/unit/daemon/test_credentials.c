/*
 * Tests daemon/cluster/credentials and the modules that use it: which peers a node trusts, and which
 * invitations are valid.
 */

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/cluster/credential_file.h"
#include "daemon/control/invite.h"
#include "daemon_bed.h"

#define CLUSTER_ID 7
#define LOG_LINE_SIZE 512

/* Creates node 1 with a data directory and a credential. Its table has three voters and one standby node. */
static int create_member(void **state)
{
    struct daemon_bed *bed = daemon_bed_new();

    TEXT_COPY(bed->config.data, "/tmp/vipd-test-XXXXXX");
    assert_non_null(mkdtemp(bed->config.data));
    assert_int_equal(storage_open(bed->modules.storage), 0);
    assert_int_equal(credentials_open(bed->modules.credentials), 0);
    bed->table.cluster_id = CLUSTER_ID;
    bed->table.format = 2;
    bed->table.voters = 7;
    bed->table.next_id = 5;
    for (uint8_t i = 0; i < 4; i++) {
        bed->table.nodes[i] =
            (struct node){.used = true, .id = i + 1u, .name = {(char)('a' + i)}, .credential = {2, i}};
    }
    *state = bed;
    return 0;
}

static int remove_member(void **state)
{
    struct daemon_bed *bed = *state;

    credentials_close(bed->modules.credentials);
    storage_close(bed->modules.storage);
    DIR *files = opendir(bed->config.data);
    assert_non_null(files);
    /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): a failed assertion does not return. */
    for (const struct dirent *file = readdir(files); file; file = readdir(files)) {
        (void)unlinkat(dirfd(files), file->d_name, 0); /* This fails for "." and "..". */
    }
    closedir(files);
    int err = rmdir(bed->config.data);
    daemon_bed_free(bed);
    return err;
}

/*
 * Returns the hello message in which this member would list the voters for a joining node. Then clears the
 * table, so that the fixture can act as that joining node.
 */
static struct hello list_voters_and_clear_table(struct daemon_bed *bed)
{
    struct hello reply = {.from = 1};

    credentials_add_voter_keys_to_reply(bed->modules.credentials, &reply);
    memset(&bed->table, 0, sizeof bed->table);
    return reply;
}

static void test_joining_node_trusts_only_the_named_voters(void **state)
{
    struct daemon_bed *bed = *state;
    struct credentials *credentials = bed->modules.credentials;
    struct hello reply = list_voters_and_clear_table(bed);
    struct hello hello = {.from = 2, .credential = {2, 1}};

    /* The joining node has no list of voters yet. */
    assert_false(credentials_is_unknown_peer(credentials, 9));
    assert_int_equal(reply.n_voters, 3);
    assert_int_equal(credentials_store_voter_keys(credentials, &reply), 0);
    assert_true(credentials_is_sender_trusted(credentials, &hello));

    hello.credential[1] = 3;
    assert_false(credentials_is_sender_trusted(credentials, &hello));
    assert_true(credentials_is_unknown_peer(credentials, 4)); /* A standby node cannot be the leader. */
    assert_true(credentials_is_unknown_peer(credentials, 9));
}

static void test_voter_list_for_joining_node_is_empty_while_a_voter_lacks_a_credential(void **state)
{
    struct daemon_bed *bed = *state;

    bed->table.nodes[2].credential[0] = 0;
    struct hello reply = list_voters_and_clear_table(bed);
    assert_int_equal(reply.n_voters, 0);
    assert_int_equal(credentials_store_voter_keys(bed->modules.credentials, &reply), 0);
    assert_false(credentials_is_unknown_peer(bed->modules.credentials, 3));
}

static void receive_removal_notice(struct daemon_bed *bed, uint64_t from, bool has_credential,
                                   uint64_t cluster_id)
{
    struct hello reply = {.name = "x", .from = from, .cluster_id = cluster_id, .gone = true};

    if (has_credential) {
        reply.credential[0] = 2;
        reply.credential[1] = (uint8_t)(from - 1);
    }
    admission_handle_refusal(bed->modules.admission, &reply);
}

static void test_cluster_key_alone_excludes_no_node(void **state)
{
    static const uint64_t CLUSTER_IDS[] = {CLUSTER_ID, 0, CLUSTER_ID + 1};
    struct daemon_bed *bed = *state;
    struct hello voters = {0};

    credentials_add_voter_keys_to_reply(bed->modules.credentials, &voters);
    assert_int_equal(credentials_store_voter_keys(bed->modules.credentials, &voters), 0);
    FOR_ALL(cluster_id, CLUSTER_IDS) {
        receive_removal_notice(bed, 2, false, *cluster_id);
        receive_removal_notice(bed, 3, false, *cluster_id);
        receive_removal_notice(bed, 99, false, *cluster_id);
        receive_removal_notice(bed, 99, true, *cluster_id);
    }
    assert_int_equal(bed->exit_status, -1);

    receive_removal_notice(bed, 2, true, CLUSTER_ID);
    receive_removal_notice(bed, 3, true, CLUSTER_ID);
    assert_int_equal(bed->exit_status, DAEMON_UNWANTED);
}

/*
 * Removing a member invalidates all invitations, because whoever controlled that member may have obtained
 * invitations meant for other hosts.
 */
static void test_removal_invalidates_all_invitations(void **state)
{
    struct daemon_bed *bed = *state;
    const struct credentials *credentials = bed->modules.credentials;
    struct table *table = &bed->table;
    struct invitation invitation = {.until_s = 5000};

    assert_int_equal(credentials_sign_invitation(credentials, &invitation), 0);
    assert_true(credentials_verify_invitation(credentials, &invitation));
    table->nodes[4] = (struct node){.used = true, .id = table->next_id++};
    assert_true(credentials_verify_invitation(credentials, &invitation));

    table->nodes[4].removing = true;
    assert_false(credentials_verify_invitation(credentials, &invitation));

    /* An invitation that was signed during the removal stays valid after the removal is complete. */
    assert_int_equal(credentials_sign_invitation(credentials, &invitation), 0);
    table->nodes[4].used = false;
    assert_true(credentials_verify_invitation(credentials, &invitation));
}

static void test_forwarded_request_gets_no_invitation(void **state)
{
    struct daemon_bed *bed = *state;
    const struct invites_deps deps = {
        .credentials = bed->modules.credentials, .members = bed->modules.members, .keys = bed->modules.keys};
    struct invites *invites = invites_new(&bed->context, &deps);
    struct call call = {.kind = API_NODE, .request = {.op = "invite"}}; /* The call has no local client. */
    char log_text[LOG_LINE_SIZE] = "";
    int saved_stderr = dup(STDERR_FILENO);
    int log_pipe[2];

    assert_int_equal(pipe(log_pipe), 0);
    assert_true(saved_stderr >= 0 && dup2(log_pipe[1], STDERR_FILENO) >= 0);
    log_write(LOG_INVITED, "who=test");
    invites_create(invites, &call);
    assert_true(dup2(saved_stderr, STDERR_FILENO) >= 0);
    close(saved_stderr);
    close(log_pipe[1]);
    assert_true(read(log_pipe[0], log_text, sizeof log_text - 1) > 0);
    close(log_pipe[0]);
    assert_int_equal(call.state, CALL_DONE);
    assert_non_null(strstr(log_text, "who=test"));
    assert_null(strstr(log_text, "for_s="));
    invites_free(invites);
}

/* The power failed while the file was being written, before the host asked to join. */
static void test_damaged_credential_file_is_replaced(void **state)
{
    const char *dir = ((struct daemon_bed *)*state)->config.data;
    struct credential *credential = NULL;
    uint8_t first_key[CREDENTIAL_SIZE];

    assert_int_equal(credential_file_open(dir, &credential), 0);
    memcpy(first_key, credential_get_public_key(credential), sizeof first_key);
    credential_close(credential);
    assert_int_equal(credential_file_open(dir, &credential), 0);
    assert_memory_equal(credential_get_public_key(credential), first_key, sizeof first_key);
    credential_close(credential);

    assert_int_equal(truncate(FORMAT_TEMP("%s/credential", dir), 20), 0);
    assert_int_equal(credential_file_open(dir, &credential), 0);
    assert_memory_not_equal(credential_get_public_key(credential), first_key, sizeof first_key);
    credential_close(credential);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_joining_node_trusts_only_the_named_voters, create_member,
                                        remove_member),
        cmocka_unit_test_setup_teardown(
            test_voter_list_for_joining_node_is_empty_while_a_voter_lacks_a_credential, create_member,
            remove_member),
        cmocka_unit_test_setup_teardown(test_cluster_key_alone_excludes_no_node, create_member,
                                        remove_member),
        cmocka_unit_test_setup_teardown(test_removal_invalidates_all_invitations, create_member,
                                        remove_member),
        cmocka_unit_test_setup_teardown(test_forwarded_request_gets_no_invitation, create_member,
                                        remove_member),
        cmocka_unit_test_setup_teardown(test_damaged_credential_file_is_replaced, create_member,
                                        remove_member),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
