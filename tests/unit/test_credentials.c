/* daemon/credentials: whom a node believes before it has a table. */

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

#include "base/log.h"
#include "daemon/daemon.h"
#include "daemon/control/call.h"
#include "daemon/cluster/credential_file.h"
#include "daemon/daemon.h"
#include "io/peers/credential.h"

static char dir[64];

/* A node without a table, and a member whose table has three voters and a standby. */
static int setup(void **state)
{
    struct daemon *pair = calloc(2, sizeof *pair);
    struct store_options options = {.path = dir, .cluster = "prod", .node = "e"};
    char error[STORE_TEXT_SIZE];

    assert_non_null(pair);
    strcpy(dir, "/tmp/vipd-test-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(store_open(&options, &pair[0].store, error), 0);
    for (int i = 0; i < 2; i++) {
        pair[i].table = calloc(1, sizeof *pair[i].table);
        assert_non_null(pair[i].table);
    }
    pair[1].table->voters = 7;
    for (uint8_t i = 0; i < 4; i++) {
        pair[1].table->nodes[i] = (struct node){.used = true, .id = i + 1u, .name = {(char)('a' + i)}, .credential = {2, i}};
    }
    *state = pair;
    return 0;
}

static int teardown(void **state)
{
    struct daemon *pair = *state;

    store_close(pair[0].store);
    free(pair[0].table);
    free(pair[1].table);
    free(pair);
    DIR *files = opendir(dir);
    assert_non_null(files);
    for (const struct dirent *file; (file = readdir(files)) != NULL;) {
        (void)unlinkat(dirfd(files), file->d_name, 0); /* "." and ".." stay */
    }
    closedir(files);
    return rmdir(dir);
}

static void who_joins_is_told_the_voters(void **state)
{
    struct daemon *joining = *state, *member = joining + 1;
    struct hello answer = {.from = 1}, hello = {.from = 2, .credential = {2, 1}};

    assert_false(credentials_is_strange(joining, 9)); /* it knows nobody yet */
    credentials_introduce(member, &answer);
    assert_int_equal(answer.n_voters, 3);
    assert_int_equal(credentials_learn(joining, &answer), 0);
    assert_true(credentials_trust(joining, &hello));
    hello.credential[1] = 3;
    assert_false(credentials_trust(joining, &hello)); /* another one with the cluster's key */
    assert_true(credentials_is_strange(joining, 4));  /* it leads nobody */
    assert_true(credentials_is_strange(joining, 9));
}

static void nobody_is_named_while_a_voter_has_no_credential(void **state)
{
    struct daemon *joining = *state, *member = joining + 1;
    struct hello answer = {.from = 1};

    member->table->nodes[2].credential[0] = 0; /* of a version that has none */
    credentials_introduce(member, &answer);
    assert_int_equal(answer.n_voters, 0);
    assert_int_equal(credentials_learn(joining, &answer), 0);
    assert_false(credentials_is_strange(joining, 3));
}

/* A host may set its wall clock back by hours just after its start. */
static void strangers_are_heard_after_half_a_minute(void **state)
{
    struct daemon *joining = *state;
    int64_t now_ms = (int64_t)(daemon_now() / MS);

    joining->joined_ms = now_ms;
    assert_true(admission_is_patient(joining));
    joining->joined_ms = now_ms - 30000;
    assert_false(admission_is_patient(joining));
}

/* Whoever controlled a member may have others' invitations. */
static void a_removal_ends_the_invitations_of_all(void **state)
{
    struct daemon *d = (struct daemon *)*state + 1;
    struct table *table = d->table;
    struct invitation invitation = {.until_s = 5000};
    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    size_t len = 0;

    assert_int_equal(credential_make(own, &len), 0);
    assert_int_equal(credential_open(&d->credential, own, len), 0);
    d->self = 1;
    table->cluster_id = 7;
    table->next_id = 5;
    for (table->format = 2; table->format <= 3; table->format++) {
        assert_int_equal(credentials_invite(d, &invitation), 0);
        assert_true(credentials_invited(d, &invitation));
        table->nodes[4] = (struct node){.used = true, .id = table->next_id++}; /* one comes by it */
        assert_true(credentials_invited(d, &invitation));
        table->nodes[4].removing = true;
        assert_int_equal(credentials_invited(d, &invitation), table->format < 3); /* which nodes of the version before check, too */
        assert_int_equal(credentials_invite(d, &invitation), 0);
        table->nodes[4].used = false;
        assert_true(credentials_invited(d, &invitation)); /* made since */
    }
    credential_close(d->credential);
}

static void another_node_gets_no_invitation(void **state)
{
    struct daemon *d = (struct daemon *)*state + 1;
    struct config config = {.cluster = "prod", .node = "a"};
    struct call call = {.kind = API_NODE, .request = {.op = "invite"}}; /* of no local client */
    char line[512] = "";
    int errors = dup(STDERR_FILENO), log[2];

    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    size_t len = 0;
    assert_int_equal(credential_make(own, &len), 0);
    assert_int_equal(credential_open(&d->credential, own, len), 0);
    d->config = &config;
    d->table->cluster_id = 7;
    d->table->format = 1; /* nothing to sign */
    assert_int_equal(pipe(log), 0);
    assert_true(errors >= 0 && dup2(log[1], STDERR_FILENO) >= 0);
    log_write(LOG_INVITED, "who=test");
    call_invite(d, &call);
    assert_true(dup2(errors, STDERR_FILENO) >= 0);
    close(errors);
    close(log[1]);
    assert_true(read(log[0], line, sizeof line - 1) > 0);
    close(log[0]);
    assert_int_equal(call.state, CALL_DONE);
    assert_non_null(strstr(line, "who=test"));
    assert_null(strstr(line, "for_s="));
    credential_close(d->credential);
}

/* Half of the file was written when the power went: the host had not asked to join yet. */
static void a_damaged_file_is_made_anew(void **state)
{
    struct credential *credential = NULL, *again = NULL;
    uint8_t first[CREDENTIAL_SIZE];
    char path[sizeof dir + 16];
    (void)state;

    assert_int_equal(credential_file_make(dir, &credential), 0);
    memcpy(first, credential_public(credential), sizeof first);
    credential_close(credential);
    assert_int_equal(credential_file_make(dir, &again), 0);
    assert_memory_equal(credential_public(again), first, sizeof first);
    credential_close(again);

    snprintf(path, sizeof path, "%s/credential", dir);
    assert_int_equal(truncate(path, 20), 0);
    assert_int_equal(credential_file_make(dir, &credential), 0);
    assert_memory_not_equal(credential_public(credential), first, sizeof first);
    credential_close(credential);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(who_joins_is_told_the_voters, setup, teardown),
        cmocka_unit_test_setup_teardown(nobody_is_named_while_a_voter_has_no_credential, setup, teardown),
        cmocka_unit_test_setup_teardown(strangers_are_heard_after_half_a_minute, setup, teardown),
        cmocka_unit_test_setup_teardown(a_removal_ends_the_invitations_of_all, setup, teardown),
        cmocka_unit_test_setup_teardown(another_node_gets_no_invitation, setup, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_file_is_made_anew, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
