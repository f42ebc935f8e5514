/* Changes of VIPs, as a client asks for them. */

#include "api_bench.h"

static void test_add_refusals(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    uint64_t applied = bench->cluster->table->applied;
    assert_int_equal(add(bench, "10.0.0.300/24", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "10.0.0.51/33", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "127.0.0.1/8", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "224.0.0.1", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "10.0.0.255/24", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "10.0.0.0/24", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "10.0.0.50/24", "name", "other", NULL), CONTROL_CONFLICT);
    SAYS(bench, "web");
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "web", NULL), CONTROL_CONFLICT);
    assert_int_equal(add(bench, "10.0.0.2/24", NULL), CONTROL_CONFLICT); /* node b's own */
    assert_int_equal(add(bench, "10.0.0.51/24", "nodes*", "a,d", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(add(bench, "10.0.0.51/24", "apart_from*", "wbe", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(add(bench, "10.0.0.51/24", "dve", "eth0", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "10.0.0.51/24", "dev", "averylonginterface", NULL), CONTROL_USAGE);
    assert_int_equal(add(bench, "10.0.0.51/24", "dev", "etho", NULL), CONTROL_UNSAFE);
    SAYS(bench, "eth0");
    assert_int_equal(add(bench, "192.168.9.9/24", NULL), CONTROL_UNSAFE);
    assert_non_null(strstr(bench->reply.hint, "--force"));
    assert_int_equal(ask(bench, "vip.add", NULL), CONTROL_USAGE);
    assert_int_equal(ask(bench, "vip.add", "vips*", "10.0.0.51", NULL), CONTROL_USAGE); /* texts, not maps */
    assert_int_equal(bench->cluster->table->applied, applied); /* none of these reached the log */
}

/* A slip of the pen must not take a VIP off the network. */
static void test_a_set_that_nobody_could_honour_is_refused(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    uint64_t applied = bench->cluster->table->applied;
    assert_int_equal(set(bench, "web", "dev", "etho", NULL), CONTROL_UNSAFE);
    SAYS(bench, "did you mean \"eth0\"");
    assert_non_null(strstr(bench->reply.hint, "--force"));
    assert_int_equal(set(bench, "web", "nodes*", "b", "dev", "eth7", NULL), CONTROL_UNSAFE);
    assert_int_equal(bench->cluster->table->applied, applied);
    assert_int_equal(set(bench, "web", "dev", "eth0", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "web", "nodes*", "b", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "web", "dev", "", NULL), CONTROL_DONE);
}

static void test_force_overrides_what_is_unsafe(void **state)
{
    struct bench *bench = *state;
    struct value *args = value_map(&bench->arena), *vips = value_array(&bench->arena), *vip = value_map(&bench->arena);

    value_put_string(&bench->arena, vip, "address", "192.168.9.9/24");
    value_push(&bench->arena, vips, vip);
    value_put(&bench->arena, args, "vips", vips);
    bench->request = (struct control_request){ .id = 5, .op = "vip.add", .args = args, .force = true };
    cluster_serve(bench->cluster, &bench->request, &bench->arena, &bench->reply);
    assert_int_equal(bench->reply.code, CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_string_equal(text(shown(bench, "192.168.9.9"), "state"), "unheld");
    assert_true(strlen(text(shown(bench, "192.168.9.9"), "why")) > 6);
}

/* What would come of a VIP that tracks an interface of which no node has told yet. */
static void test_a_trial_with_a_new_tracked_interface(void **state)
{
    struct bench *bench = *state;
    struct api_view view = cluster_view(bench->cluster);
    struct command command;
    struct outcome outcome;

    for (int i = 0; i < 3; i++) {
        static const char *const tracked[] = { "eth0", "uplink", "eth0,uplink" };
        struct value *args = value_map(&bench->arena), *vips = value_array(&bench->arena), *vip = value_map(&bench->arena);
        struct value *names = value_array(&bench->arena);

        value_push(&bench->arena, names, value_string(&bench->arena, i == 1 ? "uplink" : "eth0"));
        if (i == 2) {
            value_push(&bench->arena, names, value_string(&bench->arena, "uplink"));
        }
        value_put_string(&bench->arena, vip, "address", "10.0.0.50/24");
        value_put(&bench->arena, vip, "track", names);
        value_push(&bench->arena, vips, vip);
        value_put(&bench->arena, args, "vips", vips);
        bench->request = (struct control_request){ .id = 7 + (uint64_t)i, .op = "vip.add", .dry_run = true, .args = args };
        assert_int_not_equal(api_command(&view, &bench->request, "uid 0 on a", &bench->arena, &command, &bench->reply), API_ANSWERED);
        assert_string_equal(command.vip_add.vips[0].texts.track, tracked[i]);
        const struct value *moves = api_trial(&view, &command, &bench->arena, &outcome).moves;
        assert_int_equal(outcome.code, OUTCOME_DONE);
        assert_int_equal(moves->n, 1);
        assert_string_not_equal(text(value_first(moves), "to"), "(none)");
    }
}

/* Translates a request for a new VIP into a command. The leader may do that several times for one request. */
static void translate_addition(struct bench *bench, const struct api_view *view, bool is_dry_run, struct command *ret)
{
    struct value *vips = value_array(&bench->arena);

    value_push(&bench->arena, vips, value_row(&bench->arena, "address %s", "10.0.0.50/24"));
    bench->request = (struct control_request){
        .id = 7, .op = "vip.add", .dry_run = is_dry_run, .args = value_row(&bench->arena, "vips %p", vips) };
    assert_int_equal(api_command(view, &bench->request, "uid 0 on a", &bench->arena, ret, &bench->reply), 0);
}

static void test_every_evaluation_of_a_dry_run_lists_the_owner_of_a_new_vip(void **state)
{
    struct bench *bench = *state;
    struct api_view view = cluster_view(bench->cluster);
    struct command command;
    struct outcome outcome;

    bench->cluster->table->format = FORMAT_LAST;
    for (int i = 0; i < 2; i++) {
        translate_addition(bench, &view, true, &command);
        assert_int_equal(api_trial(&view, &command, &bench->arena, &outcome).moves->n, 1);
    }
}

static void test_every_evaluation_of_an_addition_chooses_an_owner(void **state)
{
    struct bench *bench = *state;
    struct api_view view = cluster_view(bench->cluster);
    struct command command;

    bench->cluster->table->format = FORMAT_LAST;
    for (int i = 0; i < 2; i++) {
        translate_addition(bench, &view, false, &command);
        assert_int_equal(command.vip_add.n_owners, 1);
        assert_int_not_equal(command.vip_add.owners[0] - 1, SLOT_NONE);
    }
}

static void test_set(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", NULL), CONTROL_DONE);
    assert_int_equal(set(bench, "web", "nodes*", "b,c", "group", "front", "apart_from*", "db", NULL), CONTROL_DONE);
    const struct value *row = shown(bench, "web");
    assert_int_equal(value_get(row, "nodes")->n, 2);
    assert_string_equal(text(row, "group"), "front");
    assert_string_equal(value_as_string(value_first(value_get(row, "apart_from")), ""), "db");
    assert_int_equal(set(bench, "web", "group", "", "nodes*", "", NULL), CONTROL_DONE);
    row = shown(bench, "web");
    assert_null(value_get(row, "nodes"));
    assert_null(value_get(row, "group"));
    assert_int_equal(set(bench, "web", "name", "db", NULL), CONTROL_CONFLICT);
    assert_int_equal(set(bench, "web", "name", "www", NULL), CONTROL_DONE);
    assert_string_equal(text(value_first(result(bench, "vips")), "name"), "www");
    assert_int_equal(set(bench, "web", "dev", "eth0", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(set(bench, "www", "address", "10.0.0.9", NULL), CONTROL_USAGE);
    assert_int_equal(set(bench, "www", NULL), CONTROL_USAGE);
    assert_int_equal(set(bench, "www", "nodes*", "nosuch", NULL), CONTROL_NOT_FOUND);
}

static void test_disable_enable_delete(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_int_equal(ask(bench, "vip.enable", "vips*", "web", NULL), CONTROL_DONE);
    assert_false(value_as_bool(result(bench, "changed"), true));
    assert_int_equal(ask(bench, "vip.disable", "vips*", "web", NULL), CONTROL_DONE);
    assert_true(value_as_bool(result(bench, "changed"), false));
    cluster_pass(bench->cluster, 500);
    assert_string_equal(text(shown(bench, "web"), "state"), "disabled");
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", NULL), CONTROL_UNSAFE);
    assert_int_equal(ask(bench, "vip.enable", "vips*", "web", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    assert_string_equal(text(shown(bench, "web"), "state"), "held");
    assert_int_equal(ask(bench, "vip.del", "vips*", "web,10.0.0.50,web", NULL), CONTROL_DONE);
    assert_int_equal(ask(bench, "vip.show", "name", "web", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(ask(bench, "vip.del", "vips*", "web", NULL), CONTROL_NOT_FOUND);
}

static void test_move(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "a,b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 500);
    const char *before = text(shown(bench, "web"), "owner");
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", NULL), CONTROL_DONE); /* the only other one */
    cluster_pass(bench->cluster, 1000);
    assert_string_not_equal(text(shown(bench, "web"), "owner"), before);
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", "to", "c", NULL), CONTROL_UNSAFE);
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", "to", "nosuch", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(ask(bench, "vip.move", "vips*", "nosuch", NULL), CONTROL_NOT_FOUND);
    assert_int_equal(set(bench, "web", "nodes*", "a", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 1000);
    assert_int_equal(ask(bench, "vip.move", "vips*", "web", NULL), CONTROL_UNSAFE);
}

static void test_move_many(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.52/24", "name", "mail", "nodes*", "a,b", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.53/24", "name", "ns", "apart_from*", "db", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 1000);
    assert_int_equal(ask(bench, "vip.move", "vips*", "web,db,mail", "to", "b", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 1000);
    assert_string_equal(text(shown(bench, "web"), "owner"), "b");
    assert_string_equal(text(shown(bench, "db"), "owner"), "b");
    assert_string_equal(text(shown(bench, "mail"), "owner"), "b");
    assert_int_equal(ask(bench, "vip.move", "vips*", "web,mail", "to", "c", NULL), CONTROL_UNSAFE); /* all or nothing */
    cluster_pass(bench->cluster, 1000);
    assert_string_equal(text(shown(bench, "web"), "owner"), "b");
    assert_int_equal(ask(bench, "vip.move", "vips*", "web,ns", "to", "a", NULL), CONTROL_USAGE); /* its way depends on others */
    assert_int_equal(ask(bench, "vip.move", "vips*", "web,mail", NULL), CONTROL_USAGE);
    assert_int_equal(ask(bench, "vip.move", "vips*", "web,db", "to", "b", NULL), CONTROL_DONE);
    assert_false(value_as_bool(result(bench, "changed"), true));
}

/* VIPs of one group without a node in common: the change that makes them so says it, and what looks at the cluster afterwards; another one does not. */
static void test_a_group_that_cannot_be_together(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(add(bench, "10.0.0.50/24", "name", "v4", "group", "web", "nodes*", "a,b", NULL), CONTROL_DONE);
    assert_null(result(bench, "warnings"));
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "other", "group", "web", "nodes*", "b,c", NULL), CONTROL_DONE);
    assert_null(result(bench, "warnings"));
    assert_int_equal(add(bench, "10.0.0.52/24", "name", "third", "group", "web", "nodes*", "a,c", NULL), CONTROL_DONE); /* each two have one */
    assert_non_null(strstr(value_as_string(value_first(result(bench, "warnings")), ""), "group web"));
    assert_int_equal(add(bench, "10.0.0.53/24", "name", "alone", NULL), CONTROL_DONE);
    assert_null(result(bench, "warnings"));
    assert_int_equal(ask(bench, "plan", NULL), CONTROL_DONE);
    assert_int_equal(result(bench, "warnings")->n, 1);
    assert_int_equal(ask(bench, "status", NULL), CONTROL_DONE);
    assert_non_null(strstr(value_as_string(value_first(result(bench, "warnings")), ""), "group web"));
    assert_int_equal(set(bench, "third", "nodes*", "b", NULL), CONTROL_DONE);
    assert_null(result(bench, "warnings"));
    assert_int_equal(ask(bench, "plan", NULL), CONTROL_DONE);
    assert_null(result(bench, "warnings"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_add_refusals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_set_that_nobody_could_honour_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_force_overrides_what_is_unsafe, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_trial_with_a_new_tracked_interface, setup, teardown),
        cmocka_unit_test_setup_teardown(test_every_evaluation_of_a_dry_run_lists_the_owner_of_a_new_vip, setup, teardown),
        cmocka_unit_test_setup_teardown(test_every_evaluation_of_an_addition_chooses_an_owner, setup, teardown),
        cmocka_unit_test_setup_teardown(test_set, setup, teardown),
        cmocka_unit_test_setup_teardown(test_disable_enable_delete, setup, teardown),
        cmocka_unit_test_setup_teardown(test_move, setup, teardown),
        cmocka_unit_test_setup_teardown(test_move_many, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_group_that_cannot_be_together, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
