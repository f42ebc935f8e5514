#include "api_bench.h"
#include "table/timing.h"

/* ------------------------------------------------------------------------------------------------------- reading */

static void test_status(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "status", NULL), CONTROL_DONE);
    assert_string_equal(text(bench->reply.result, "cluster"), "prod");
    assert_string_equal(text(bench->reply.result, "leader"), "a");
    assert_string_equal(text(bench->reply.result, "node"), "a");
    assert_string_equal(text(bench->reply.result, "fence"), "kernel");
    assert_true(value_as_bool(result(bench, "quorum"), false));
    assert_int_equal(value_as_uint(result(bench, "index"), 0), bench->cluster->table->applied);
    assert_int_equal(result(bench, "nodes")->n, 3);
    assert_int_equal(value_as_uint(value_get(result(bench, "vips"), "total"), 0), 1);
    assert_int_equal(value_as_uint(value_get(result(bench, "vips"), "held"), 0), 1);
    assert_int_equal(result(bench, "unheld")->n, 0);
    assert_int_equal(result(bench, "warnings")->n, 0);
}

static const struct value *surveyed(struct bench *bench)
{
    struct api_view view = cluster_view(bench->cluster);

    while (!api_survey_step(&view, &bench->cluster->survey)) {
    }
    assert_int_equal(ask(bench, "status", NULL), CONTROL_DONE);
    return result(bench, "losses");
}

static void test_status_says_whether_a_loss_is_survived(void **state)
{
    struct bench *bench = *state;
    struct cluster *cluster = bench->cluster;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    cluster_pass(cluster, 500);
    assert_int_equal(ask(bench, "status", NULL), CONTROL_DONE);
    assert_true(value_is(result(bench, "survives"), VALUE_NIL)); /* nobody has looked */
    assert_int_equal(surveyed(bench)->n, 0);
    assert_true(value_as_bool(result(bench, "survives"), false));
    assert_int_equal(value_as_uint(result(bench, "failover_ms"), 0), cluster->table->timing.promise_ms);

    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", "nodes*", "b", NULL), CONTROL_DONE);
    cluster_pass(cluster, 500);
    assert_int_equal(ask(bench, "status", NULL), CONTROL_DONE);
    assert_true(value_is(result(bench, "survives"), VALUE_NIL)); /* what was found is about another table */
    const struct value *loss = value_first(surveyed(bench));
    assert_false(value_as_bool(result(bench, "survives"), true));
    assert_int_equal(result(bench, "losses")->n, 1);
    assert_string_equal(text(loss, "node"), "b");
    assert_true(value_as_bool(value_get(loss, "quorum"), false));
    assert_int_equal(value_as_uint(value_get(loss, "unheld"), 0), 1);
    assert_string_equal(value_as_string(value_first(value_get(loss, "vips")), ""), "db");

    assert_int_equal(ask(bench, "vip.disable", "vips*", "db", NULL), CONTROL_DONE);
    cluster->silent[2] = true; /* a third of the voters is gone: no other can be spared */
    cluster_pass(cluster, 3000);
    assert_int_equal(surveyed(bench)->n, 2);
    assert_null(result(bench, "failover_ms"));
    assert_false(value_as_bool(value_get(value_first(result(bench, "losses")), "quorum"), true));
}

static void test_status_without_a_majority(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    bench->cluster->silent[1] = bench->cluster->silent[2] = true;
    cluster_pass(bench->cluster, 2000);
    struct api_view view = cluster_view(bench->cluster);
    struct control_request request = { .op = "status", .args = value_map(&bench->arena) };
    view.local = true;
    api_read(&view, &request, &bench->arena, &bench->reply);
    assert_int_equal(bench->reply.code, CONTROL_DONE);
    assert_true(bench->reply.local);
    assert_false(value_as_bool(result(bench, "quorum"), true));
    const char *cut = value_as_string(value_first(result(bench, "warnings")), "");
    assert_int_equal(strncmp(cut, "a has no quorum", 15), 0);
    assert_non_null(strstr(cut, ": it reaches 1 of 3 voters, and needs 2"));
    assert_int_equal(result(bench, "warnings")->n, 1);
    /* b may well hold it: what a node that is cut off cannot know it does not claim */
    assert_int_equal(value_as_uint(value_get(result(bench, "vips"), "held"), 9), 0);
    assert_int_equal(value_as_uint(value_get(result(bench, "vips"), "unheld"), 9), 0);
    assert_int_equal(value_as_uint(value_get(result(bench, "vips"), "unknown"), 0), 1);
    assert_int_equal(result(bench, "unheld")->n, 0);
    assert_string_equal(text(value_first(result(bench, "nodes"))->next, "status"), "unknown");
    strcpy(request.op, "vip.list");
    api_read(&view, &request, &bench->arena, &bench->reply);
    assert_string_equal(text(value_first(result(bench, "rows")), "state"), "unknown");
    assert_string_equal(text(value_first(result(bench, "rows")), "why"), "unknown: its owner b is unreachable, and this node has no quorum");
    strcpy(request.op, "doctor");
    api_read(&view, &request, &bench->arena, &bench->reply);
    assert_false(value_as_bool(result(bench, "healthy"), true));
    assert_string_equal(text(value_first(result(bench, "rows")), "check"), "quorum");
}

static void test_rows_have_what_scripts_rely_on(void **state)
{
    static const char *const vip_keys[] = { "name", "address", "dev", "owner", "state", "since_ms", "reason" };
    static const char *const node_keys[] = { "id", "name", "address", "role", "status", "leader", "lease_ms", "vips" };
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "vip.list", NULL), CONTROL_DONE);
    const struct value *row = value_first(result(bench, "rows"));
    for (size_t i = 0; i < sizeof vip_keys / sizeof vip_keys[0]; i++) {
        assert_non_null(value_get(row, vip_keys[i]));
    }
    assert_string_equal(text(row, "address"), "10.0.0.50/24");
    assert_string_equal(text(row, "state"), "held");
    assert_string_equal(text(row, "reason"), "new");
    assert_string_equal(text(row, "dev"), "eth0");
    assert_true(value_as_int(value_get(row, "since_ms"), 0) > CLUSTER_WALL_MS);
    assert_int_equal(ask(bench, "node.list", NULL), CONTROL_DONE);
    row = value_first(result(bench, "rows"));
    for (size_t i = 0; i < sizeof node_keys / sizeof node_keys[0]; i++) {
        assert_non_null(value_get(row, node_keys[i]));
    }
    assert_string_equal(text(row, "status"), "up");
    assert_string_equal(text(row, "role"), "voter");
    assert_true(value_as_bool(value_get(row, "leader"), false));
}

static void test_names_and_addresses_are_interchangeable(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "2001:db8::50/64", NULL), CONTROL_DONE);
    assert_string_equal(text(shown(bench, "web"), "name"), "web");
    assert_string_equal(text(shown(bench, "10.0.0.50"), "name"), "web");
    assert_string_equal(text(shown(bench, "10.0.0.50/24"), "name"), "web");
    assert_string_equal(text(shown(bench, "2001:0db8:0::50"), "name"), "2001:db8::50");
    assert_int_equal(ask(bench, "vip.show", "name", "wbe", NULL), CONTROL_NOT_FOUND);
    SAYS(bench, "did you mean \"web\"");
    assert_int_equal(ask(bench, "vip.show", NULL), CONTROL_USAGE);
    assert_int_equal(ask(bench, "node.show", "name", "b", NULL), CONTROL_DONE);
    assert_int_equal(ask(bench, "node.show", "name", "nosuch", NULL), CONTROL_NOT_FOUND);
}

/* Lists in pages: every row once, whatever the size of a page. */
static void test_pages(void **state)
{
    struct bench *bench = *state;
    char address[32];

    for (int i = 0; i < 25; i++) {
        snprintf(address, sizeof address, "10.0.0.%d/24", 100 + i);
        assert_int_equal(add(bench, address, NULL), CONTROL_DONE);
    }
    assert_int_equal(ask(bench, "vip.del", "vips*", "10.0.0.110,10.0.0.111", NULL), CONTROL_DONE);
    for (int max = 1; max <= 30; max += 4) {
        int rows = 0;
        int64_t after = -1;
        do {
            char number[16], limit[16];
            snprintf(number, sizeof number, "%d", (int)after);
            snprintf(limit, sizeof limit, "%d", max);
            assert_int_equal(ask(bench, "vip.list", "after#", number, "max#", limit, NULL), CONTROL_DONE);
            assert_true((int)result(bench, "rows")->n <= max);
            rows += (int)result(bench, "rows")->n;
            after = value_as_int(value_get(result(bench, "next"), "after"), -1);
        } while (after >= 0);
        assert_int_equal(rows, 23);
    }
    assert_int_equal(ask(bench, "vip.list", "max#", "1000000", "after#", "999999999", NULL), CONTROL_DONE);
}

static void test_filters(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "one", "nodes*", "b", "group", "g", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "two", "nodes*", "c", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "vip.list", "node", "b", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, 1);
    assert_string_equal(text(value_first(result(bench, "rows")), "name"), "one");
    assert_int_equal(ask(bench, "vip.list", "group", "g", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, 1);
    assert_int_equal(ask(bench, "vip.list", "state", "held", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, 2);
    assert_int_equal(ask(bench, "vip.list", "state", "unheld", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, 0);
    assert_int_equal(ask(bench, "vip.list", "state", "hold", NULL), CONTROL_USAGE);
    assert_int_equal(ask(bench, "vip.list", "node", "nosuch", NULL), CONTROL_NOT_FOUND);
}

static void test_history(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a,b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    const char *owner = text(shown(bench, "web"), "owner");
    const char *other = strcmp(owner, "a") == 0 ? "b" : "a";
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", "to", other, NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 1000);
    assert_string_equal(text(shown(bench, "web"), "owner"), other);
    assert_string_equal(text(shown(bench, "web"), "reason"), "manual");
    assert_int_equal(ask(bench, "history", "vip", "10.0.0.50", NULL), CONTROL_DONE);
    const struct value *first = value_first(result(bench, "rows")), *last = first;
    while (last->next != NULL) {
        assert_true(value_as_uint(value_get(last, "number"), 0) < value_as_uint(value_get(last->next, "number"), 0));
        last = last->next;
    }
    assert_string_equal(text(first, "kind"), "vip-add");
    assert_string_equal(text(first, "who"), "uid 0 on a");
    assert_string_equal(text(last, "kind"), "move");
    assert_string_equal(text(last, "reason"), "manual");
    assert_string_equal(text(last, "to"), other);
    assert_string_equal(text(last, "from"), owner);
    uint32_t n = (uint32_t)result(bench, "rows")->n;
    assert_int_equal(set(bench, "web", "name", "www", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "web", NULL), CONTROL_DONE); /* another one */
    assert_int_equal(ask(bench, "history", "vip", "www", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, n + 1);
    assert_string_equal(text(value_first(result(bench, "rows")), "subject"), "web"); /* as it was called then */
    assert_int_equal(ask(bench, "history", "vip", "10.0.0.50", "max#", "1", NULL), CONTROL_DONE);
    assert_string_equal(text(value_first(result(bench, "rows")), "was"), "web");
    assert_string_equal(text(value_first(result(bench, "rows")), "subject"), "www");
    assert_int_equal(ask(bench, "history", "vip", "nosuch", NULL), CONTROL_DONE); /* a deleted one is found, too */
    assert_int_equal(result(bench, "rows")->n, 0);
    assert_int_equal(ask(bench, "history", "max#", "2", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, 2);
    assert_non_null(value_get(result(bench, "next"), "before"));
    assert_int_equal(ask(bench, "history", "since_ms#", "1900000000000", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "rows")->n, 0);
}

/* "events" from that position on; what it says of where to go on. */
static uint64_t follow(struct bench *bench, uint64_t cluster, uint64_t number)
{
    struct value *args = value_map(&bench->arena), *position = value_map(&bench->arena);

    value_put_uint(&bench->arena, position, "cluster", cluster);
    value_put_uint(&bench->arena, position, "number", number);
    value_put(&bench->arena, args, "position", position);
    assert_int_equal(serve(bench, "events", args), CONTROL_DONE);
    return value_as_uint(value_get(result(bench, "position"), "number"), 0);
}

static bool is_due(struct bench *bench)
{
    struct api_view view = cluster_view(bench->cluster);

    return api_events_due(&view, &bench->request);
}

static void test_events_are_followed(void **state)
{
    struct bench *bench = *state;
    struct table *table = bench->cluster->table;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "events", "max#", "2", NULL), CONTROL_DONE); /* the newest, at once */
    assert_int_equal(result(bench, "rows")->n, 2);
    uint64_t at = value_as_uint(value_get(result(bench, "position"), "number"), 0);
    assert_int_equal(at, table->n_history);
    assert_true(value_as_bool(result(bench, "quorum"), false));

    assert_int_equal(follow(bench, table->cluster_id, at), at); /* nothing new */
    assert_int_equal(result(bench, "rows")->n, 0);
    assert_false(is_due(bench));
    assert_int_equal(ask(bench, "vip.disable", "vips*", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 100);
    assert_true(follow(bench, table->cluster_id, at) > at);
    assert_true(is_due(bench));
    assert_string_equal(text(value_first(result(bench, "rows")), "kind"), "vip-set");
    assert_string_equal(value_as_string(value_first(value_get(value_first(result(bench, "rows")), "changed")), ""),
                        "disabled");
    assert_null(result(bench, "missed"));
    assert_int_equal(follow(bench, table->cluster_id, table->n_history + 5), table->n_history + 5); /* it is behind */
    assert_false(is_due(bench));
}

static void test_a_follower_is_told_what_it_missed(void **state)
{
    struct bench *bench = *state;
    struct table *table = bench->cluster->table;
    uint64_t first = table->n_history;

    while (table->n_history < HISTORY_MAX + first + 10) {
        assert_int_equal(ask(bench, "drain", "node", "c", NULL), CONTROL_DONE);
        assert_int_equal(ask(bench, "undrain", "node", "c", NULL), CONTROL_DONE);
    }
    assert_int_equal(follow(bench, table->cluster_id, 3), table->n_history - HISTORY_MAX + API_ROWS_MAX);
    assert_int_equal(value_as_uint(result(bench, "missed"), 0), table->n_history - HISTORY_MAX - 3);
    assert_int_equal(result(bench, "rows")->n, API_ROWS_MAX);
    uint64_t at = table->n_history - 4;
    table->former[table->n_former++ % FORMER_MAX] = 17; /* the cluster goes on from what one node had */
    table->history[at % HISTORY_MAX].kind = HISTORY_RECOVER;
    assert_int_equal(follow(bench, 17, table->n_history), table->n_history);
    assert_int_equal(result(bench, "rows")->n, 4); /* the recovery and what followed, whatever had their numbers before */
    assert_int_equal(follow(bench, 17, at - 1), table->n_history);
    assert_int_equal(result(bench, "rows")->n, 5);
}

static int announce(struct bench *bench, const char *name, bool asked, uint64_t id, uint64_t *ret_node)
{
    struct value *vips = value_array(&bench->arena), *args = value_map(&bench->arena);
    uint16_t vip = 9999;

    value_push(&bench->arena, vips, value_string(&bench->arena, name));
    value_put(&bench->arena, args, "vips", vips);
    bench->request = (struct control_request){ .op = "vip.announce", .args = args };
    struct api_view view = cluster_view(bench->cluster);
    struct api_daemon daemon = *view.daemon;
    daemon.id = id;
    view.daemon = &daemon;
    int r = api_announce(&view, &bench->request, asked, &bench->arena, &vip, ret_node, &bench->reply);
    assert_true((r == 0) == (vip != 9999));
    return r;
}

static void test_announce_is_for_the_holder(void **state)
{
    struct bench *bench = *state;
    uint64_t node = 0;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", "nodes*", "b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(announce(bench, "web", false, 1, &node), 0);
    assert_int_equal(announce(bench, "10.0.0.50/24", true, 1, &node), 0);
    assert_int_equal(announce(bench, "db", false, 1, &node), API_ELSEWHERE);
    assert_int_equal(node, 2);
    assert_int_equal(announce(bench, "db", true, 1, &node), API_ANSWERED); /* it was b's a moment ago */
    assert_int_equal(bench->reply.code, CONTROL_CONFLICT);
    assert_true(bench->reply.retry);
    assert_int_equal(announce(bench, "nosuch", false, 1, &node), API_ANSWERED);
    assert_int_equal(bench->reply.code, CONTROL_NOT_FOUND);
    assert_int_equal(ask(bench, "vip.disable", "vips*", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 100);
    assert_int_equal(announce(bench, "web", false, 1, &node), API_ANSWERED);
    assert_int_equal(bench->reply.code, CONTROL_UNSAFE);
    assert_non_null(strstr(bench->reply.error, "disabled"));
}

static void test_explain_plan_doctor(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a,b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "explain", "vip", "web", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "nodes")->n, 3);
    int chosen = 0;
    for (const struct value *row = value_first(result(bench, "nodes")); row != NULL; row = row->next) {
        chosen += value_as_bool(value_get(row, "chosen"), false);
        assert_true(strlen(text(row, "because")) > 3);
        assert_true(strcmp(text(row, "node"), "c") != 0 || !value_as_bool(value_get(row, "chosen"), true));
    }
    assert_int_equal(chosen, 1);
    assert_int_equal(ask(bench, "explain", "node", "b", NULL), CONTROL_DONE);
    assert_true(value_as_bool(result(bench, "can_hold"), false));
    assert_int_equal(ask(bench, "explain", NULL), CONTROL_USAGE);

    const char *owner = text(shown(bench, "web"), "owner");
    assert_int_equal(ask(bench, "plan", "fail*", owner, NULL), CONTROL_DONE);
    assert_int_equal(value_as_uint(result(bench, "moves"), 0), 1);
    assert_string_equal(text(value_first(result(bench, "rows")), "vip"), "web");
    assert_true(value_as_bool(result(bench, "quorum"), false));
    assert_int_equal(ask(bench, "plan", "fail*", "a,b", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "nowhere")->n, 1);
    assert_false(value_as_bool(result(bench, "quorum"), true));
    assert_int_equal(ask(bench, "plan", "drain*", "nosuch", NULL), CONTROL_NOT_FOUND);
    assert_string_equal(text(shown(bench, "web"), "owner"), owner); /* and nothing happened */

    assert_int_equal(ask(bench, "doctor", NULL), CONTROL_DONE);
    assert_true(value_as_bool(result(bench, "healthy"), false));
    bench->cluster->silent[2] = true;
    bench->cluster->daemon.fence = "addresses";
    cluster_pass(bench->cluster, 2000);
    assert_int_equal(ask(bench, "doctor", NULL), CONTROL_DONE);
    assert_false(value_as_bool(result(bench, "healthy"), true));
}

/* The row of `doctor` about one thing, or NULL. */
static const struct value *finding(struct bench *bench, const char *check)
{
    assert_int_equal(ask(bench, "doctor", NULL), CONTROL_DONE);
    for (const struct value *row = value_first(result(bench, "rows")); row != NULL; row = row->next) {
        if (strcmp(text(row, "check"), check) == 0) {
            return row;
        }
    }
    return NULL;
}

static void test_doctor_blames_a_drain_for_a_single_voter(void **state)
{
    struct bench *bench = *state;
    struct cluster *cluster = bench->cluster;

    cluster_add_vip(cluster, "own", "10.0.0.50/24", 0);
    cluster_pass(cluster, 500);
    cluster->table->voters = 1;
    cluster->table->nodes[2].draining = true;
    assert_int_equal(surveyed(bench)->n, 1);
    assert_non_null(strstr(text(finding(bench, "drain"), "effect"), "only one voter"));

    cluster->table->nodes[1].wish = WISH_SPARE; /* An undrain would not give three voters. */
    assert_null(value_get(finding(bench, "drain"), "effect"));
}

static void test_advice_on_a_missing_fence_fits_the_configuration(void **state)
{
    struct bench *bench = *state;
    struct api_daemon *daemon = &bench->cluster->daemon;

    daemon->fence = "none";
    daemon->fence_why = "the kernel refuses the packet fence";
    daemon->configured_fence = CONFIG_FENCE_AUTO;
    assert_null(strstr(text(finding(bench, "fence"), "advice"), "remove"));
    daemon->configured_fence = CONFIG_FENCE_KERNEL;
    assert_non_null(strstr(text(finding(bench, "fence"), "advice"), "remove `fence: kernel`"));
    daemon->configured_fence = CONFIG_FENCE_NFTABLES;
    assert_non_null(strstr(text(finding(bench, "fence"), "advice"), "remove `fence: nftables`"));
}

/* c has the VIP, b reaches it, and a does not. Once c is dead, and a alone, what they said of it says nothing. */
static void test_a_dead_node_is_no_fault_of_the_network(void **state)
{
    struct bench *bench = *state;
    struct cluster *cluster = bench->cluster;

    cluster_add_vip(cluster, "far", "10.0.0.50/24", 2);
    cluster_pass(cluster, 500);
    const struct vip *vip = &cluster->table->vips[table_vip_by_name(cluster->table, "far")];
    struct asked_vip silent = { .moved = vip->moved, .item = { .vip = (uint16_t)(vip - cluster->table->vips), .reach = REACH_SILENT } };
    for (int i = 0; i < CLUSTER_NODES; i++) {
        cluster->table->nodes[i].reads_last = 2;
    }
    for (int i = 0; i < 3; i++) {
        cluster_step(cluster, (struct event){ .type = EV_ASKED, .asked = { .list = &silent, .n = 1 } });
        cluster_pass(cluster, 200);
    }
    struct heartbeat beat = { .from = 2, .run = 5, .gen = cluster->table->nodes[1].gen, .seq = ++cluster->seq[1], .applied = cluster->table->applied,
                              .released = cluster->table->applied, .held = cluster->table->applied, .lease_ms = 400, .leader = 1, .last_term = 1,
                              .last_index = cluster->table->applied, .n_reaches = 1, .reaches = { silent.item } };
    beat.reaches[0].reach = REACH_ANSWERED;
    cluster_step(cluster, (struct event){ .type = EV_HEARTBEAT, .heartbeat = &beat });
    assert_false(value_as_bool(value_get(finding(bench, "reached"), "ok"), true));

    cluster->silent[1] = cluster->silent[2] = true;
    cluster_pass(cluster, 2000);
    assert_null(finding(bench, "reached"));
}

static bool warned(struct bench *bench, const char *words)
{
    bool found = false;

    assert_int_equal(ask(bench, "status", NULL), CONTROL_DONE);
    for (const struct value *row = value_first(result(bench, "warnings")); row != NULL; row = row->next) {
        found = found || strstr(value_as_string(row, ""), words) != NULL;
    }
    return found;
}

/* Three times within a minute; once or twice is an accident. */
static void test_a_timing_that_is_too_fast_is_told(void **state)
{
    struct bench *bench = *state;
    struct cluster *cluster = bench->cluster;

    for (int times = 0; times < 3; times++) {
        assert_false(warned(bench, "too fast"));
        assert_true(value_as_bool(value_get(finding(bench, "timing"), "ok"), false));
        cluster->now += 400 * MS; /* the host stands still */
        cluster_pass(cluster, 500);
    }
    assert_true(warned(bench, "node a stalled for 4"));
    assert_true(warned(bench, "was late 3 times within a minute: the timing (default) is too fast for this host"));
    assert_false(value_as_bool(value_get(finding(bench, "timing"), "ok"), true));
    assert_non_null(strstr(text(finding(bench, "timing"), "advice"), "timing=auto"));
    cluster->table->timing = *timing_find_profile("wan");
    assert_false(warned(bench, "too fast"));
    cluster->table->timing = *timing_find_profile("default");
    cluster_pass(cluster, 61000);
    assert_false(warned(bench, "too fast"));
}

static const struct api_service_report *many_flows(const void *ud, int node, int service)
{
    static struct api_service_report said = { .n = 2, .backends = { { .at.port = 1, .open = 500 }, { .at.port = 2, .open = 450 } } };

    (void)service;
    return node == *(const int *)ud ? &said : NULL;
}

/* Of all owners together: each node has the flows of the others, too. */
static void test_a_full_table_of_flows_is_told(void **state)
{
    struct bench *bench = *state;
    struct table *table = bench->cluster->table;
    static int owner;
    static struct api_metrics metrics = { .flows_max = 1000 };
    const struct api_services services = { .ud = &owner, .of = many_flows };

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    owner = table->vips[0].owner;
    table->services[0] = (struct service){ .name = "shop", .n_vips = 1, .n_ports = 1, .ports = { { 80, 80 } }, .n_backends = 2,
                                             .backends = { { .at.port = 1 }, { .at.port = 2 } } };
    table->services_end = 1;
    bench->cluster->daemon.services = &services;
    bench->cluster->daemon.metrics = &metrics;
    assert_true(warned(bench, "services have 950 open connections, and each node can track 1000"));
    metrics.flows_max = 2000;
    assert_false(warned(bench, "connections of services"));
    bench->cluster->daemon.services = NULL;
    bench->cluster->daemon.metrics = NULL;
}

static void test_a_slewed_clock_is_told(void **state)
{
    struct bench *bench = *state;

    assert_true(value_as_bool(value_get(finding(bench, "clock"), "ok"), false));
    assert_false(warned(bench, "clock"));
    bench->cluster->slew.slow_ppm = 83333;
    cluster_pass(bench->cluster, 25);
    assert_false(value_as_bool(value_get(finding(bench, "clock"), "ok"), true));
    assert_non_null(strstr(text(finding(bench, "clock"), "text"), "node a: its clock is being slewed by 8.3%"));
    assert_true(warned(bench, "its lease is shortened"));
    bench->cluster->slew = (struct slew){ .fast_ppm = 100000 };
    cluster_pass(bench->cluster, 2100);
    assert_true(warned(bench, "failovers may take slightly longer"));
    bench->cluster->slew = (struct slew){ .fast_ppm = 300000 };
    cluster_pass(bench->cluster, 100);
    assert_non_null(strstr(text(finding(bench, "clock"), "text"), "cannot hold VIPs"));
    assert_true(value_as_bool(value_get(finding(bench, "quorum"), "ok"), false));
    assert_true(warned(bench, "the node cannot hold VIPs until the slewing stops"));
    bench->cluster->slew = (struct slew){ 0 };
    cluster_pass(bench->cluster, 3000);
    assert_true(value_as_bool(value_get(finding(bench, "clock"), "ok"), false));
    assert_false(warned(bench, "clock"));
    bench->cluster->others[1].fast_ppm = 20000; /* another node's, by its heartbeats */
    bench->cluster->others[2].slow_ppm = 300000;
    cluster_pass(bench->cluster, 100);
    assert_true(warned(bench, "node b: its clock is being slewed by 2.0%: failovers may take slightly longer"));
    assert_true(warned(bench, "node c: its clock is being slewed by 30.0%: the node cannot hold VIPs"));
    bench->cluster->silent[2] = true; /* of what is not heard nothing is known */
    bench->cluster->others[1].fast_ppm = 0;
    cluster_pass(bench->cluster, 1000);
    assert_false(warned(bench, "clock"));
}

static void test_a_disk_that_hangs_is_told(void **state)
{
    struct bench *bench = *state;

    assert_true(value_as_bool(value_get(finding(bench, "disk"), "ok"), false));
    bench->cluster->writing_since = bench->cluster->now;
    cluster_pass(bench->cluster, 700);
    assert_true(value_as_bool(value_get(finding(bench, "disk"), "ok"), false));
    assert_false(warned(bench, "its disk"));
    cluster_pass(bench->cluster, 1000);
    assert_non_null(strstr(text(finding(bench, "disk"), "text"), "has not responded for 1."));
    assert_true(warned(bench, "node a: its disk has not responded for 1."));
    bench->cluster->writing_since = 0;
    cluster_pass(bench->cluster, 10);
    assert_true(value_as_bool(value_get(finding(bench, "disk"), "ok"), false));
    assert_false(warned(bench, "its disk"));
}

static void test_the_small_ones(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(ask(bench, "version", NULL), CONTROL_DONE);
    assert_string_equal(text(bench->reply.result, "version"), VIPD_VERSION);
    assert_int_equal(ask(bench, "leader", NULL), CONTROL_DONE);
    assert_string_equal(text(bench->reply.result, "leader"), "a");
    assert_int_equal(ask(bench, "daemon", NULL), CONTROL_DONE);
    assert_int_equal(value_as_uint(value_get(result(bench, "counters"), "heartbeats"), 0), 3);
    assert_int_equal(ask(bench, "settings", NULL), CONTROL_DONE);
    assert_int_equal(value_as_uint(value_get(result(bench, "announce"), "count"), 0), 5);
    assert_int_equal(ask(bench, "nosuch", NULL), CONTROL_USAGE);
    assert_int_equal(api_kind("nosuch"), API_UNKNOWN);
    assert_int_equal(api_kind("vip.add"), API_CHANGE);
}

/* ------------------------------------------------------------------------------------------------------- changes */

static void test_a_repeated_request_is_done_once(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    uint64_t index = bench->reply.index, applied = bench->cluster->table->applied;
    assert_true(index > 0);
    cluster_serve(bench->cluster, &bench->request, &bench->arena, &bench->reply);
    assert_int_equal(bench->reply.code, CONTROL_DONE);
    assert_int_equal(bench->reply.index, index);
    assert_int_equal(bench->cluster->table->applied, applied);
}

static void test_dry_run_changes_nothing(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    uint64_t changed = bench->cluster->table->changed;
    bench->request = (struct control_request){ .id = 7, .op = "vip.del", .dry_run = true, .args = bench->request.args };
    strcpy(bench->request.op, "drain");
    struct value *args = value_map(&bench->arena);
    value_put_string(&bench->arena, args, "node", "b");
    bench->request.args = args;
    cluster_serve(bench->cluster, &bench->request, &bench->arena, &bench->reply);
    assert_int_equal(bench->reply.code, CONTROL_DONE);
    assert_false(value_as_bool(result(bench, "changed"), true));
    assert_null(result(bench, "wait"));
    assert_int_equal(bench->cluster->table->changed, changed);
}

static void test_drain(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "drain", "node", "b", NULL), CONTROL_UNSAFE);
    SAYS(bench, "web");
    assert_non_null(strstr(bench->reply.hint, "--force"));
    assert_int_equal(ask(bench, "drain", "node", "c", NULL), CONTROL_DONE);
    assert_int_equal(ask(bench, "drain", "node", "c", NULL), CONTROL_DONE);
    assert_false(value_as_bool(result(bench, "changed"), true));
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "node.show", "name", "c", NULL), CONTROL_DONE);
    assert_string_equal(text(bench->reply.result, "status"), "drained");
    assert_int_equal(ask(bench, "undrain", "node", "c", NULL), CONTROL_DONE);
    assert_int_equal(ask(bench, "drain", "node", "nosuch", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(ask(bench, "drain", NULL), CONTROL_USAGE);
}

static void test_settings_set(void **state)
{
    struct bench *bench = *state;
    struct value *args = value_map(&bench->arena), *announce = value_map(&bench->arena);

    value_put_uint(&bench->arena, announce, "count", 7);
    value_put(&bench->arena, args, "announce", announce);
    assert_int_equal(serve(bench, "settings.set", args), CONTROL_DONE);
    assert_int_equal(bench->cluster->table->settings.announce_count, 7);
    assert_int_equal(bench->cluster->table->settings.announce_interval_ms, 200);
    args = value_map(&bench->arena), announce = value_map(&bench->arena);
    value_put_uint(&bench->arena, announce, "count", 70000);
    value_put(&bench->arena, args, "announce", announce);
    assert_int_equal(serve(bench, "settings.set", args), CONTROL_USAGE);
    assert_int_equal(ask(bench, "settings.set", NULL), CONTROL_USAGE);
}

static void test_leader_transfer(void **state)
{
    struct bench *bench = *state;
    struct api_view view = cluster_view(bench->cluster);
    struct value *args = value_map(&bench->arena);
    struct control_request request = { .id = 3, .op = "leader.transfer", .args = args };
    uint64_t id = 99;

    assert_int_equal(api_transfer(&view, &request, &bench->arena, &id, &bench->reply), 0);
    assert_int_equal(id, 0);
    value_put_string(&bench->arena, args, "node", "c");
    assert_int_equal(api_transfer(&view, &request, &bench->arena, &id, &bench->reply), 0);
    assert_int_equal(id, 3);
    bench->cluster->silent[2] = true;
    cluster_pass(bench->cluster, 3000);
    view = cluster_view(bench->cluster);
    assert_int_equal(api_transfer(&view, &request, &bench->arena, &id, &bench->reply), API_ANSWERED);
    assert_int_equal(bench->reply.code, CONTROL_UNSAFE);
}

/* ---------------------------------------------------------------------------------------------------------- wait */

/* Whether what the last change's reply says to wait for is so. */
static bool waited(struct bench *bench, const struct value *wait, uint64_t index)
{
    struct api_view view = cluster_view(bench->cluster);
    struct value *args = value_map(&bench->arena);
    struct control_request request = { .op = "wait", .args = args };
    bool bad;

    value_put_uint(&bench->arena, args, "index", index);
    for (const struct value *item = value_first(wait); item != NULL; item = item->next) {
        struct value *copy = value_nil(&bench->arena);
        *copy = *item;
        copy->next = NULL;
        value_put(&bench->arena, args, item->key, copy);
    }
    bool settled = api_settled(&view, &request, &bad);
    assert_false(bad);
    api_read(&view, &request, &bench->arena, &bench->reply);
    assert_int_equal(bench->reply.code, CONTROL_DONE);
    assert_int_equal(value_as_bool(result(bench, "settled"), !settled), settled);
    assert_true(settled || strlen(text(bench->reply.result, "why")) > 6);
    assert_true(settled || strlen(text(bench->reply.result, "cause")) > 0);
    return settled;
}

#define WAITED(bench, after_ms)                                                   \
    do {                                                                          \
        const struct value *wait = result(bench, "wait");                         \
        uint64_t index = (bench)->reply.index;                                    \
        assert_non_null(wait);                                                    \
        assert_false(waited(bench, wait, index));                                 \
        cluster_pass((bench)->cluster, after_ms);                                 \
        assert_true(waited(bench, wait, index));                                  \
    } while (0)

static void test_wait(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "b,c", NULL), CONTROL_DONE);
    WAITED(bench, 500);
    assert_string_equal(text(value_first(result(bench, "vips")), "state"), "held");
    const char *other = strcmp(text(shown(bench, "web"), "owner"), "b") == 0 ? "c" : "b";
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", "to", other, NULL), CONTROL_DONE);
    WAITED(bench, 1000);
    assert_int_equal(ask(bench, "drain", "node", other, NULL), CONTROL_DONE);
    WAITED(bench, 1000);
    assert_int_equal(ask(bench, "undrain", "node", other, NULL), CONTROL_DONE);
    assert_true(waited(bench, result(bench, "wait"), bench->reply.index));
    assert_int_equal(set(bench, "web", "nodes*", "a", NULL), CONTROL_DONE);
    WAITED(bench, 1000);
    /* The leader itself owns it now, and does at once what it ought to. */
    assert_int_equal(ask(bench, "vip.disable", "vips*", "web", NULL), CONTROL_DONE);
    assert_true(waited(bench, result(bench, "wait"), bench->reply.index));
    assert_int_equal(ask(bench, "vip.enable", "vips*", "web", NULL), CONTROL_DONE);
    const struct value *wait = result(bench, "wait");
    cluster_pass(bench->cluster, 1000);
    assert_true(waited(bench, wait, bench->reply.index));
    assert_int_equal(ask(bench, "vip.del", "vips*", "web", NULL), CONTROL_DONE);
    wait = result(bench, "wait");
    assert_true(waited(bench, wait, bench->reply.index));
    assert_false(waited(bench, wait, bench->cluster->table->applied + 1)); /* a follower that is behind */
}

/* The other VIP of the group cannot follow at once, because node c has not released it after its previous move. */
static void make_group_with_a_slow_vip(struct bench *bench)
{
    struct cluster *cluster = bench->cluster;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "b", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", "nodes*", "c", NULL), CONTROL_DONE);
    cluster_pass(cluster, 500);
    cluster->silent[2] = true;
    assert_int_equal(set(bench, "web", "nodes*", "a,b", "group", "front", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "db", "nodes*", "a,b", "group", "front", NULL), CONTROL_DONE);
}

static void assert_wait_lasts_until_the_group_is_on_a(struct bench *bench)
{
    struct cluster *cluster = bench->cluster;
    const struct value *wait = result(bench, "wait");
    uint64_t index = bench->reply.index;

    cluster_pass(cluster, 200);
    assert_string_equal(text(shown(bench, "web"), "state"), "held");
    assert_string_equal(text(shown(bench, "web"), "owner"), "a");
    assert_false(waited(bench, wait, index));
    cluster->silent[2] = false;
    cluster_pass(cluster, 1000);
    assert_true(waited(bench, wait, index));
    assert_string_equal(text(shown(bench, "db"), "owner"), "a");
}

static void test_wait_for_a_move_includes_the_group(void **state)
{
    struct bench *bench = *state;

    make_group_with_a_slow_vip(bench);
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", "to", "a", NULL), CONTROL_DONE);
    assert_wait_lasts_until_the_group_is_on_a(bench);
}

static void test_wait_for_an_attribute_that_moves_a_vip_includes_the_group(void **state)
{
    struct bench *bench = *state;

    make_group_with_a_slow_vip(bench);
    assert_int_equal(set(bench, "web", "nodes*", "a", NULL), CONTROL_DONE);
    assert_wait_lasts_until_the_group_is_on_a(bench);
}

/* The new member can only be on node a, and node c is slow to release the other VIP. */
static void add_member_that_attracts_its_group(struct bench *bench)
{
    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", "nodes*", "c", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "db", "nodes*", "a,c", "group", "front", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    bench->cluster->silent[2] = true;
    assert_int_equal(set(bench, "web", "group", "front", NULL), CONTROL_DONE);
}

static void test_wait_for_a_new_member_includes_the_group_that_comes_to_it(void **state)
{
    struct bench *bench = *state;

    add_member_that_attracts_its_group(bench);
    assert_wait_lasts_until_the_group_is_on_a(bench);
}

static void test_wait_ignores_a_move_in_the_group_that_the_change_has_not_caused(void **state)
{
    struct bench *bench = *state;

    add_member_that_attracts_its_group(bench);
    cluster_pass(bench->cluster, 100);
    assert_int_equal(set(bench, "web", "nodes*", "a,b", NULL), CONTROL_DONE);
    const struct value *wait = result(bench, "wait");
    uint64_t index = bench->reply.index;

    cluster_pass(bench->cluster, 100);
    assert_true(waited(bench, wait, index));
    assert_string_equal(text(shown(bench, "db"), "state"), "moving");
}

static void test_wait_for_a_move_ends_although_the_group_stays_split(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a,c", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", "nodes*", "b", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "web", "group", "front", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "db", "group", "front", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    const char *other = strcmp(text(shown(bench, "web"), "owner"), "a") == 0 ? "c" : "a";
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", "to", other, NULL), CONTROL_DONE);
    WAITED(bench, 1000);
}

static void test_wait_for_what_cannot_be(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "b", NULL), CONTROL_DONE);
    const struct value *wait = result(bench, "wait");
    bench->cluster->silent[1] = true;
    cluster_pass(bench->cluster, 5000);
    assert_false(waited(bench, wait, 1));
    struct value *args = value_map(&bench->arena);
    value_put_uint(&bench->arena, args, "vips", 5);
    assert_int_equal(serve(bench, "wait", args), CONTROL_USAGE);
}

/* Requests with some bytes of others, by an xorshift: whatever they say, they are answered. */
static void test_garbled_requests(void **state)
{
    static const char *const ops[] = { "status", "vip.list", "vip.show", "node.show", "history", "explain", "plan",
                                       "wait", "vip.add", "vip.set", "vip.del", "vip.move", "vip.enable", "drain",
                                       "undrain", "settings.set", "doctor" };
    struct bench *bench = *state;
    struct cluster *cluster = bench->cluster;
    uint64_t x = 88172645463325252ull;
    unsigned answered = 0;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a,b", NULL), CONTROL_DONE);
    for (int round = 0; round < 20000; round++) {
        struct value_arena arena;
        struct control_request request = { .id = (uint64_t)round + 1000 }, back;
        struct control_reply reply;
        unsigned char *bytes;
        const char *why;
        size_t len;
        value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
        strcpy(request.op, ops[round % (int)(sizeof ops / sizeof ops[0])]);
        request.args = bench->request.args;
        assert_int_equal(control_request_encode(&request, (void **)&bytes, &len), 0);
        for (int i = 0; i < 3; i++) {
            x ^= x << 13, x ^= x >> 7, x ^= x << 17;
            bytes[CONTROL_FRAME_SIZE + x % (len - CONTROL_FRAME_SIZE)] ^= (unsigned char)(1u << (x >> 40) % 8);
        }
        if (control_request_decode(&arena, bytes + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE, &back, &why) == 0) {
            cluster_serve(cluster, &back, &arena, &reply);
            assert_true((reply.code == CONTROL_DONE) == (reply.error == NULL));
            answered++;
        }
        free(bytes);
        value_arena_close(&arena);
    }
    assert_true(answered > 1000);
}

static void test_hint_for_unbracketed_node_address_outlives_the_request(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(ask(bench, "node.add", "node", "d", "address", "2001:db8::4:7400", NULL), CONTROL_USAGE);
    const char *hint = bench->reply.hint;
    assert_int_equal(ask(bench, "node.add", "node", "e", "address", "2001:db8::5:7400", NULL), CONTROL_USAGE);
    assert_string_equal(hint, "[2001:db8::4]:7400");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_status, setup, teardown),
        cmocka_unit_test_setup_teardown(test_status_without_a_majority, setup, teardown),
        cmocka_unit_test_setup_teardown(test_rows_have_what_scripts_rely_on, setup, teardown),
        cmocka_unit_test_setup_teardown(test_names_and_addresses_are_interchangeable, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pages, setup, teardown),
        cmocka_unit_test_setup_teardown(test_filters, setup, teardown),
        cmocka_unit_test_setup_teardown(test_status_says_whether_a_loss_is_survived, setup, teardown),
        cmocka_unit_test_setup_teardown(test_history, setup, teardown),
        cmocka_unit_test_setup_teardown(test_events_are_followed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_follower_is_told_what_it_missed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_announce_is_for_the_holder, setup, teardown),
        cmocka_unit_test_setup_teardown(test_explain_plan_doctor, setup, teardown),
        cmocka_unit_test_setup_teardown(test_doctor_blames_a_drain_for_a_single_voter, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_dead_node_is_no_fault_of_the_network, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_timing_that_is_too_fast_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_slewed_clock_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(test_advice_on_a_missing_fence_fits_the_configuration, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_that_hangs_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_small_ones, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_repeated_request_is_done_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_dry_run_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_drain, setup, teardown),
        cmocka_unit_test_setup_teardown(test_settings_set, setup, teardown),
        cmocka_unit_test_setup_teardown(test_leader_transfer, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_full_table_of_flows_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_for_a_move_includes_the_group, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_for_an_attribute_that_moves_a_vip_includes_the_group, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_for_a_new_member_includes_the_group_that_comes_to_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_ignores_a_move_in_the_group_that_the_change_has_not_caused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_for_a_move_ends_although_the_group_stays_split, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_for_what_cannot_be, setup, teardown),
        cmocka_unit_test_setup_teardown(test_garbled_requests, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hint_for_unbracketed_node_address_outlives_the_request, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
