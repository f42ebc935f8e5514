/* Tests the decisions about members, and about founding a cluster. */

#include "kubernetes/decide/founding.h"
#include "kubernetes/decide/membership.h"
#include "kubernetes/decide/names.h"
#include "kubernetes/decide/takeover.h"
#include "kubernetes_bed.h"

#define PODS_MAX 80

struct pods
{
    struct kube_pod items[PODS_MAX];
    const struct kube_pod *list[PODS_MAX];
    char nodes[PODS_MAX][8];
    size_t n;
};

/* The Node has the address 10.0.0.`host`. A silent pod has the key "". */
static struct kube_pod *add_pod(struct pods *pods, const char *node, const char *key, unsigned host)
{
    struct kube_pod *pod = &pods->items[pods->n];

    TEXT_COPY(pods->nodes[pods->n], node);
    *pod = (struct kube_pod){.object = {.created = pods->n, .namespace = "", .name = "", .uid = ""},
                             .node = pods->nodes[pods->n],
                             .address = parse_addr(FORMAT_TEMP("10.0.0.%u", host))};
    TEXT_COPY(pod->public_key, key);
    pods->list[pods->n++] = pod;
    return pod;
}

/* Each letter is a member, whose key is its name. A capital letter stands for one that is down. */
static void make_cluster(const char *members, uint64_t podless_ms, struct cluster *ret)
{
    *ret = (struct cluster){0};
    for (; *members != '\0'; members++) {
        const char name[] = {(char)(*members | 0x20), '\0'};
        struct member *member = &ret->members[ret->n_members];

        add_member(ret, name);
        TEXT_COPY(member->public_key, name);
        member->is_running = *members == name[0];
        member->is_silent = !member->is_running;
        member->podless_ms = podless_ms;
    }
}

static const char *describe_plan(const struct membership_input *input)
{
    static const char *const VERBS[] = {"add", "remove", "set", "voters"};
    static char bytes[2048];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);
    struct membership_plan plan;

    membership_plan(input, &plan);
    FOR_FIRST(change, plan.changes, plan.n_changes) {
        buffer_print(buffer_append_separator(&text, ", "), "%s %s", VERBS[change->verb], change->name);
    }
    if (plan.n_idle_pods > 0) {
        buffer_print(buffer_append_separator(&text, ", "), "%zu idle", plan.n_idle_pods);
    }
    return bytes;
}

static void test_each_observation_has_its_action(void **state)
{
    /* A pod is its Node, its key or `-`, and the last digit of its address. */
    static const struct
    {
        const char *members, *pods;
        uint64_t podless_ms;
        const char *plan;
    } ROWS[] = {
        {"a", "aa1", 0, ""},
        {"a", "aa1 cc3 bb2 d-4", 0, "add c, add b"},
        {"abC", "aa1 bb2 cx3", 0, "remove c"},
        {"abc", "aa1 bb2 cx3", 0, ""},
        {"abC", "aa1 bb2 c-3", 99000, ""},
        {"abC", "aa1 bb2 cc3 c-3", 0, ""},
        {"abC", "aa1 bb2 cx3 cc3", 0, ""},
        {"abC", "aa1 bb2", 59999, ""},
        {"abC", "aa1 bb2", 60000, "remove c"},
        {"abc", "aa1 bb2", 60000, ""},
        {"abC", "aa1 bb2 cc9", 0, "set c"},
        {"aB", "aa1 bx2", 0, "remove b"},
        {"abcd", "", 0, ""},
        {"abcde", "", 0, "voters "},
    };

    FOR_ALL(row, ROWS) {
        struct cluster cluster;
        struct pods pods = {0};

        make_cluster(row->members, row->podless_ms, &cluster);
        for (size_t at = 0; at < strlen(row->pods); at += 4) {
            const char *pod = row->pods + at;
            add_pod(&pods, FORMAT_TEMP("%c", pod[0]), FORMAT_TEMP("%.*s", pod[1] != '-', pod + 1),
                    (unsigned)(pod[2] - '0'));
        }
        struct membership_input input = {pods.list, pods.n, &cluster, "a", .n_voters = 3};
        assert_string_equal(describe_plan(&input), row->plan);
        input.document_sets_voters = true;
        assert_null(strstr(describe_plan(&input), "voters"));
    }
}

static void test_when_a_takeover_is_safe(void **state)
{
    /* A VIP is stateless (s), exclusive (x), or an administrator's stateless one (o). */
    static const struct
    {
        const char *members, *key_of_b, *vips;
        unsigned host_of_b;
        bool is_recorded, uses_host_daemon;
        enum takeover_verdict verdict;
    } ROWS[] = {
        {"ab", "b", "s", 2, true, false, TAKEOVER_NEEDLESS},
        {"aB", "b", "s", 2, true, false, TAKEOVER_UNCONFIRMED},
        {"aBC", "b", "", 2, true, false, TAKEOVER_UNCONFIRMED},
        {"aBC", "b", "so", 2, true, false, TAKEOVER_UNCONFIRMED},
        {"aBC", "", "s", 2, true, true, TAKEOVER_UNCONFIRMED},
        {"aBC", "", "so", 2, true, true, TAKEOVER_UNSAFE},
        {"aB", "b", "s", 2, false, false, TAKEOVER_UNSAFE},
        {"aB", "b", "sx", 2, true, false, TAKEOVER_UNSAFE},
        {"aB", "new", "x", 2, false, false, TAKEOVER_CONFIRMED},
        {"aB", "new", "x", 9, false, false, TAKEOVER_UNSAFE},
        {"aB", "", "x", 2, false, false, TAKEOVER_UNSAFE},
        {"aBC", "new", "x", 2, false, false, TAKEOVER_UNSAFE},
    };

    FOR_ALL(row, ROWS) {
        struct cluster_vip vips[2];
        struct cluster cluster;
        struct pods pods = {0};

        make_cluster(row->members, 0, &cluster);
        cluster.vips = vips;
        for (const char *vip = row->vips; *vip != '\0'; vip++) {
            vips[cluster.n_vips++] =
                (struct cluster_vip){.is_stateless = *vip != 'x', .is_managed = *vip != 'o'};
        }
        add_pod(&pods, "b", row->key_of_b, row->host_of_b);
        const struct takeover_input input = {&cluster, pods.list, pods.n, row->uses_host_daemon,
                                             row->is_recorded};
        assert_int_equal(takeover_decide(&input), row->verdict);
    }
}

static void test_pods_beyond_the_limit_or_of_another_cluster_are_not_added(void **state)
{
    struct cluster cluster = {0};
    struct pods pods = {0};

    for (unsigned i = 1; i <= NODES_MAX + 3; i++) {
        add_pod(&pods, FORMAT_TEMP("n%u", i), "k", i);
        if (i < NODES_MAX) {
            add_member(&cluster, FORMAT_TEMP("n%u", i));
        }
    }
    TEXT_COPY(pods.items[NODES_MAX - 1].founder, "other");
    assert_string_equal(describe_plan(&(struct membership_input){pods.list, pods.n, &cluster, "a", 5, false}),
                        "add n65, 2 idle");
}

static void test_any_node_gets_a_valid_name(void **state)
{
    char first[NAME_SIZE];
    char second[NAME_SIZE];

    names_make_member_name(FORMAT_TEMP("%0200d", 1), first);
    names_make_member_name(FORMAT_TEMP("%0200d", 2), second);
    assert_string_not_equal(first, second);
    names_make_member_name("all", first);
    assert_string_not_equal(first, "all");
}

/* ---------------------------------------------------------------- Founding */

static void test_what_a_node_without_a_cluster_does(void **state)
{
    /* This node has the key a. The other pod is empty (e), has data (d), or is silent (s), and has the key b.
     */
    static const struct
    {
        const char *secret;
        char other;
        uint64_t dataless_ms;
        enum founding_step step;
    } ROWS[] = {
        {NULL, 'e', 0, FOUNDING_AWAIT_FOUNDER},     {NULL, 'e', 3000, FOUNDING_WRITE_SECRET},
        {NULL, 's', 29999, FOUNDING_AWAIT_PODS},    {NULL, 's', 30000, FOUNDING_WRITE_SECRET},
        {NULL, 'd', 99000, FOUNDING_AWAIT_MEMBERS}, {"a", 'e', 0, FOUNDING_FOUND},
        {"a", 'd', 0, FOUNDING_AWAIT_MEMBERS},      {"b", 'e', 99000, FOUNDING_AWAIT_FOUNDER},
        {"x", 'e', 3000, FOUNDING_WRITE_SECRET},    {"x", 's', 99000, FOUNDING_AWAIT_PODS},
        {"x", 'd', 99000, FOUNDING_AWAIT_MEMBERS},  {"", 's', 99000, FOUNDING_AWAIT_PODS},
    };

    FOR_ALL(row, ROWS) {
        struct pods pods = {0};

        add_pod(&pods, "b", row->other == 's' ? "" : "b", 2)->has_data = row->other == 'd';
        add_pod(&pods, "a", "a", 1);
        struct founding_input input = {.public_key = "a",
                                       .has_secret = row->secret != NULL,
                                       .pods = pods.list,
                                       .n_pods = pods.n,
                                       .dataless_ms = row->dataless_ms,
                                       .lease_founder = "x"};
        TEXT_COPY(input.secret.founder, row->secret != NULL ? row->secret : "");
        assert_int_equal(founding_decide(&input), row->step);
        input.is_added = true;
        assert_int_equal(founding_decide(&input),
                         streq(input.secret.founder, "x") ? FOUNDING_JOIN : row->step);
        input.is_added = false;
        input.n_pods = 0;
        assert_int_equal(founding_decide(&input), FOUNDING_AWAIT_PODS);
    }
}

static void test_what_a_member_does(void **state)
{
    /* This node's cluster has the founder a. */
    static const struct
    {
        const char *secret, *other_pods_cluster, *acting_cluster;
        enum founding_step step;
    } ROWS[] = {
        {"a", "a", "", FOUNDING_DONE},           {"", "a", "a", FOUNDING_RESTORE_SECRET},
        {"x", "a", "", FOUNDING_RESTORE_SECRET}, {"x", "x", "", FOUNDING_AWAIT_OTHER},
        {"x", "x", "x", FOUNDING_LEAVE},         {"", "x", "x", FOUNDING_AWAIT_OTHER},
    };

    FOR_ALL(row, ROWS) {
        struct pods pods = {0};

        TEXT_COPY(add_pod(&pods, "b", "b", 2)->founder, row->other_pods_cluster);
        struct founding_input input = {.public_key = "a",
                                       .own = &(struct cluster_secret){.founder = "a"},
                                       .pods = pods.list,
                                       .n_pods = pods.n,
                                       .lease_founder = row->acting_cluster,
                                       .is_lease_renewed = row->acting_cluster[0] != '\0'};
        TEXT_COPY(input.secret.founder, row->secret);
        assert_int_equal(founding_decide(&input), row->step);
    }
}

/* A pod that reads the Secret, lists the pods and acts, in separate steps. */
struct contender
{
    int phase;
    struct founding_input input;
    uint64_t secret_version;
    struct pods view;
    bool has_founded;
};

struct contest
{
    struct pods pods;
    struct cluster_secret secret;
    uint64_t secret_version;
    struct contender contenders[4];
};

static void advance_contender(struct contest *contest, size_t index)
{
    struct contender *self = &contest->contenders[index];
    struct kube_pod *pod = &contest->pods.items[index];

    switch (self->phase++ % 4) {
    case 0:
        TEXT_COPY(pod->public_key, pod->node);
        pod->has_data = self->has_founded;
        return;
    case 1:
        self->input = (struct founding_input){.public_key = pod->node,
                                              .has_secret = contest->secret_version != 0,
                                              .secret = contest->secret,
                                              .dataless_ms = FOUNDING_SILENCE_MS,
                                              .lease_founder = ""};
        self->secret_version = contest->secret_version;
        return;
    case 2:
        self->view = contest->pods;
        for (size_t i = 0; i < self->view.n; i++) {
            self->view.list[i] = &self->view.items[i];
        }
        self->input.pods = self->view.list;
        self->input.n_pods = self->view.n;
        return;
    default:
        break;
    }
    enum founding_step step = self->has_founded ? FOUNDING_DONE : founding_decide(&self->input);
    if (step == FOUNDING_WRITE_SECRET && self->secret_version == contest->secret_version) {
        TEXT_COPY(contest->secret.founder, pod->node);
        contest->secret_version++;
    }
    self->has_founded = self->has_founded || step == FOUNDING_FOUND;
}

static void test_exactly_one_pod_founds_in_any_order_of_steps(void **state)
{
    static struct contest contest;

    for (uint64_t first_seed = 1; first_seed <= 300; first_seed++) {
        uint64_t seed = first_seed;
        int n_founders = 0;

        contest = (struct contest){.secret_version = first_seed % 2};
        TEXT_COPY(contest.secret.founder, contest.secret_version != 0 ? "gone" : "");
        for (unsigned i = 0; i < countof(contest.contenders); i++) {
            add_pod(&contest.pods, FORMAT_TEMP("n%u", i), "", i + 1);
        }
        for (int step = 0; step < 200; step++) {
            seed = seed * 6364136223846793005u + 1442695040888963407u;
            advance_contender(&contest, (seed >> 33) % countof(contest.contenders));
        }
        FOR_ALL(contender, contest.contenders) {
            n_founders += contender->has_founded;
        }
        assert_int_equal(n_founders, 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_observation_has_its_action),
        cmocka_unit_test(test_when_a_takeover_is_safe),
        cmocka_unit_test(test_pods_beyond_the_limit_or_of_another_cluster_are_not_added),
        cmocka_unit_test(test_any_node_gets_a_valid_name),
        cmocka_unit_test(test_what_a_node_without_a_cluster_does),
        cmocka_unit_test(test_what_a_member_does),
        cmocka_unit_test(test_exactly_one_pod_founds_in_any_order_of_steps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
