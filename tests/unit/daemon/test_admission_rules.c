/*
 * Tests daemon/cluster/admission_rules: which peers may connect, and which peers can make a node exit by
 * notifying it that it is excluded from the cluster.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/cluster/admission_rules.h"
#include "table/format.h"

#define CLUSTER_ID 7
#define NODE_A 1 /* the node under test */
#define NODE_B 2
#define NODE_C 3
#define NEW_NODE 4
#define IDENTITY_OF_A 101
#define IDENTITY_OF_B 102

/* Node a in a cluster of the voters a, b and c, and a hello message from b that node a would accept. */
struct fixture
{
    struct table table;
    struct admission_self self;
    struct admission_peer peer;
    struct hello hello;
    uint64_t excluders;
};

static int create_fixture(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->table.cluster_id = CLUSTER_ID;
    f->table.format = FORMAT_LAST;
    f->table.voters = 7;
    f->table.next_id = NEW_NODE;
    for (uint8_t i = 0; i < 3; i++) {
        f->table.nodes[i] =
            (struct node){.used = true, .id = i + 1u, .name = {(char)('a' + i)}, .credential = {2, i}};
    }
    f->self = (struct admission_self){.table = &f->table,
                                      .name = "a",
                                      .identity = IDENTITY_OF_A,
                                      .cluster_id = CLUSTER_ID,
                                      .log = {.incarnation = 11, .term = 5, .index = 50},
                                      .is_member = true,
                                      .has_founding_peers = true,
                                      .runs_raft = true,
                                      .knows_all_members = true};
    f->peer = (struct admission_peer){.name = "b", .identity = IDENTITY_OF_B, .matches_credential = true};
    f->hello = (struct hello){.name = "b",
                              .from = NODE_B,
                              .cluster_id = CLUSTER_ID,
                              .identity = IDENTITY_OF_B,
                              .run = 22,
                              .founded = true,
                              .protocol_min = FORMAT_FIRST,
                              .protocol_max = FORMAT_LAST,
                              .credential = {2, 1}};
    *state = f;
    return 0;
}

static int free_fixture(void **state)
{
    free(*state);
    return 0;
}

static struct admission_decision decide_whether_to_admit_peer(const struct fixture *f)
{
    return admission_decide_for_member(&f->self, &f->peer, &f->hello);
}

static void assert_peer_is_refused(const struct fixture *f, const char *part_of_reason,
                                   enum exclusion exclusion)
{
    struct admission_decision decision = decide_whether_to_admit_peer(f);

    assert_false(decision.is_admitted);
    assert_non_null(strstr(decision.reason, part_of_reason));
    assert_int_equal(decision.exclusion, exclusion);
}

/*
 * Delivers to node a a notice from the peer `from` that a is no longer a member. Returns whether node a must
 * now exit.
 */
static bool receive_removal_notice(struct fixture *f, uint64_t from, uint64_t cluster_id)
{
    const struct hello hello = {.name = "x", .from = from, .cluster_id = cluster_id};

    return admission_count_exclusion_claim(&f->table, NODE_A, &hello, &f->excluders);
}

static void test_known_member_is_admitted(void **state)
{
    struct admission_decision decision = decide_whether_to_admit_peer(*state);

    assert_true(decision.is_admitted);
    assert_false(decision.is_unlisted_member);
    assert_int_equal(decision.exclusion, EXCLUSION_NONE);
}

static void test_peer_with_another_credential_is_refused(void **state)
{
    struct fixture *f = *state;

    f->peer.matches_credential = false;
    assert_peer_is_refused(f, "has the wrong credential", EXCLUSION_NONE);

    /* A peer with the wrong credential cannot exclude this node from the cluster either. */
    f->hello.pinned = IDENTITY_OF_A + 1000;
    assert_peer_is_refused(f, "has the wrong credential", EXCLUSION_NONE);
}

static void test_peer_with_another_data_directory_is_refused(void **state)
{
    struct fixture *f = *state;

    f->hello.identity++;
    assert_peer_is_refused(f, "was emptied or replaced", EXCLUSION_NONE);
}

static void test_peer_restored_from_backup_is_refused(void **state)
{
    struct fixture *f = *state;

    f->peer.log = (struct log_position){.incarnation = 21, .term = 5, .index = 40};
    f->hello.last_term = 5;
    f->hello.last_index = 39;
    assert_peer_is_refused(f, "node b was restored", EXCLUSION_NONE);

    /* The peer's log is shorter but has a later term, so it does not count as restored from a backup. */
    f->hello.last_term = 6;
    assert_true(decide_whether_to_admit_peer(f).is_admitted);
}

static void test_peer_can_exclude_wiped_restored_or_outdated_node(void **state)
{
    struct fixture *f = *state;
    const struct hello valid = f->hello;

    f->hello.pinned = IDENTITY_OF_A + 1000;
    assert_peer_is_refused(f, "node a has lost its data directory", EXCLUSION_WIPED);

    f->hello = valid;
    f->hello.seen_run = 10;
    f->hello.seen_term = 5;
    f->hello.seen_index = 51;
    assert_peer_is_refused(f, "node a was restored", EXCLUSION_RESTORED);

    f->hello = valid;
    f->hello.format = FORMAT_LAST + 1;
    assert_peer_is_refused(f, "the cluster uses format", EXCLUSION_OUTDATED);
}

static void test_removed_node_is_refused(void **state)
{
    struct fixture *f = *state;

    f->table.nodes[1].used = false;
    assert_peer_is_refused(f, "was removed", EXCLUSION_NONE);
}

static void test_node_renamed_while_down_is_known_by_its_data_directory(void **state)
{
    struct fixture *f = *state;

    f->peer.name = "renamed";
    assert_true(decide_whether_to_admit_peer(f).is_admitted);
    f->peer.identity = 0;
    assert_peer_is_refused(f, "has no node", EXCLUSION_NONE);
}

static void test_unlisted_member_is_admitted_only_while_table_may_be_stale(void **state)
{
    struct fixture *f = *state;

    f->hello.from = NEW_NODE;
    f->peer = (struct admission_peer){.name = "?", .matches_credential = true, .is_unknown = true};
    assert_peer_is_refused(f, JOIN_NOT_YET, EXCLUSION_NONE);

    f->self.knows_all_members = false;
    assert_true(decide_whether_to_admit_peer(f).is_admitted);
    assert_true(decide_whether_to_admit_peer(f).is_unlisted_member);

    static const struct addr EXPECTED = {.family = 4, .bytes = {10, 0, 0, 4}};
    f->peer.expected = &EXPECTED;
    assert_peer_is_refused(f, "from its address 10.0.0.4", EXCLUSION_NONE);
}

static void test_stranger_is_believed_only_with_a_winning_branch_while_a_member_is_absent(void **state)
{
    struct fixture *f = *state;

    f->hello.from = NEW_NODE;
    f->peer = (struct admission_peer){.name = "?", .matches_credential = true, .is_unknown = true};
    f->self.may_lack_members = true;
    assert_peer_is_refused(f, JOIN_NOT_YET, EXCLUSION_NONE);

    f->peer.has_winning_branch = true;
    assert_true(decide_whether_to_admit_peer(f).is_admitted);
    assert_true(decide_whether_to_admit_peer(f).is_believed_stranger);

    f->self.may_lack_members = false;
    assert_peer_is_refused(f, JOIN_NOT_YET, EXCLUSION_NONE);

    f->self.may_lack_members = true;
    f->table.next_id = NEW_NODE + 1;
    assert_peer_is_refused(f, "was removed", EXCLUSION_NONE);
}

static void test_joined_node_admits_unknown_peers_after_half_a_minute(void **state)
{
    struct fixture *f = *state;

    memset(&f->table, 0, sizeof f->table);
    f->self.has_founding_peers = false;
    f->peer = (struct admission_peer){.name = "?", .matches_credential = true, .is_unknown = true};
    f->self.ms_since_join = ADMISSION_VOTERS_ONLY_MS - 1;
    assert_peer_is_refused(f, JOIN_NOT_YET, EXCLUSION_NONE);
    f->self.ms_since_join = ADMISSION_VOTERS_ONLY_MS;
    assert_true(decide_whether_to_admit_peer(f).is_admitted);
}

static void test_joining_node_learns_its_id_only_with_its_credential(void **state)
{
    struct fixture *f = *state;
    uint64_t id;

    f->hello.from = HELLO_JOINING;
    assert_string_equal(admission_decide_join(&f->self, 0, &f->hello, &id).reason, JOIN_WELCOME);
    assert_int_equal(id, NODE_B);

    f->hello.credential[1] = 9;
    assert_false(admission_decide_join(&f->self, 0, &f->hello, &id).is_admitted);
    assert_int_equal(id, 0);
}

static void test_removal_needs_majority_of_other_voters(void **state)
{
    assert_false(receive_removal_notice(*state, NODE_B, CLUSTER_ID));

    /*
     * Repeated notices from one peer count once, with or without a cluster id. Notices from nodes other than
     * the voters b and c do not count.
     */
    assert_false(receive_removal_notice(*state, NODE_B, CLUSTER_ID));
    assert_false(receive_removal_notice(*state, NODE_B, 0));
    assert_false(receive_removal_notice(*state, NEW_NODE, CLUSTER_ID));

    assert_true(receive_removal_notice(*state, NODE_C, CLUSTER_ID));
}

static void test_one_member_excludes_the_only_voter(void **state)
{
    struct fixture *f = *state;

    f->table.voters = 1;
    assert_false(receive_removal_notice(f, NEW_NODE, CLUSTER_ID));
    assert_true(receive_removal_notice(f, NODE_B, CLUSTER_ID));
}

static void test_one_notice_from_recovered_cluster_excludes_node(void **state)
{
    assert_true(receive_removal_notice(*state, NODE_B, CLUSTER_ID + 1));
}

static void test_one_notice_excludes_node_without_table(void **state)
{
    struct fixture *f = *state;

    memset(&f->table, 0, sizeof f->table);
    assert_true(receive_removal_notice(f, NODE_B, CLUSTER_ID));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_known_member_is_admitted, create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_peer_with_another_credential_is_refused, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_peer_with_another_data_directory_is_refused, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_peer_restored_from_backup_is_refused, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_peer_can_exclude_wiped_restored_or_outdated_node, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_removed_node_is_refused, create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_node_renamed_while_down_is_known_by_its_data_directory,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(
            test_stranger_is_believed_only_with_a_winning_branch_while_a_member_is_absent, create_fixture,
            free_fixture),
        cmocka_unit_test_setup_teardown(test_unlisted_member_is_admitted_only_while_table_may_be_stale,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_joined_node_admits_unknown_peers_after_half_a_minute,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_joining_node_learns_its_id_only_with_its_credential,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_removal_needs_majority_of_other_voters, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_one_member_excludes_the_only_voter, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_one_notice_from_recovered_cluster_excludes_node, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_one_notice_excludes_node_without_table, create_fixture,
                                        free_fixture),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
