/* Services in the table, and what nodes report of them. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "api/service/service.h"
#include "table/command.h"
#include "table/service_pool.h"
#include "table/service_text.h"
#include "table/table.h"
#include "table_digest.h"

static struct outcome run(struct table *table, struct command *command)
{
    struct outcome outcome;

    table_apply(table, table->applied + 1, command, &outcome);
    return outcome;
}

/* VIPs v4 (slot 0) and v6 (slot 1). */
static struct table *new_table(void)
{
    struct table *table = calloc(1, sizeof *table);
    struct found_node node = {.id = 1, .name = "a", .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 1}}, .port = 7400}};
    struct vip_spec vips[] = {{.name = "v4", .settings = {.enabled = true, .pinned = SLOT_NONE}}, {.name = "v6", .settings = {.enabled = true, .pinned = SLOT_NONE}}};
    struct command command = {.type = COMMAND_FOUND, .format = 2,
                              .found = {.cluster = "prod", .cluster_id = 7, .timing = {100, 400, 515, 5, 600}, .n_nodes = 1, .nodes = &node}};

    table_init(table);
    command.found.settings = table_settings_default();
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    assert_int_equal(prefix_parse("10.0.0.50/24", &vips[0].address, NULL), 0);
    assert_int_equal(prefix_parse("2001:db8::50/64", &vips[1].address, NULL), 0);
    command = (struct command){.type = COMMAND_VIP_ADD, .vip_add = {.n_vips = 2, .vips = vips}};
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    return table;
}

static struct command service_command(const char *name, uint16_t vip, const char *ports, const char *to)
{
    struct command command = {.type = COMMAND_SERVICE_SET, .format = 2};
    struct service *service = &command.service.spec;

    service_default(service);
    strcpy(service->name, name);
    service->vips[service->n_vips++] = vip;
    assert_null(service_read(service, SERVICE_PORTS, ports));
    assert_null(service_read(service, SERVICE_TO, to));
    return command;
}

static void what_cannot_be_is_refused_with_the_reason(void **state)
{
    static const struct
    {
        uint16_t vip;
        const char *ports, *to, *why;
        enum outcome_code code;
    } cases[] = {
        {0, "443", "10.0.0.11", "port 443/tcp of VIP v4 is used by service web", OUTCOME_CONFLICT},
        {0, "80", "2001:db8::11", "backend 2001:db8::11 has an IPv6 address, and VIP v4 an IPv4 one: they are not translated", OUTCOME_INVALID},
        {1, "80", "10.0.0.11", "backend 10.0.0.11 has an IPv4 address, and VIP v6 an IPv6 one: they are not translated", OUTCOME_INVALID},
        {0, "80", "10.0.0.50:81", "backend 10.0.0.50:81 is the VIP v4 itself: expected the address of a server", OUTCOME_INVALID},
        {0, "80", "10.0.0.11,10.0.0.11:80", "backend 10.0.0.11:80 is given twice", OUTCOME_INVALID},
        {0, "80", "127.0.0.1", "backend 127.0.0.1 is not the address of a host: expected one that every node reaches", OUTCOME_INVALID},
        {7, "80", "10.0.0.11", "no such VIP for service other", OUTCOME_NOT_FOUND},
    };
    struct table *table = new_table();
    struct command command = service_command("web", 0, "442,443", "10.0.0.11");

    (void)state;
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        command = service_command("other", cases[i].vip, cases[i].ports, cases[i].to);
        struct outcome outcome = run(table, &command);
        assert_string_equal(outcome.detail, cases[i].why);
        assert_int_equal(outcome.code, cases[i].code);
    }
    command = service_command("other", 0, "80", "10.0.0.11");
    assert_null(service_read(&command.service.spec, SERVICE_ALLOW, "2001:db8::/32"));
    assert_string_equal(run(table, &command).detail, "no client of VIP v4 is allowed: the networks are of another address family");
    command = service_command("other", 0, "443/udp", "10.0.0.11"); /* the other protocol's port is another one */
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    struct move vip = {.vip = 0, .to = SLOT_NONE, .reason = REASON_DELETED};
    command = (struct command){.type = COMMAND_VIP_DELETE, .vip_del = {.n_vips = 1, .vips = &vip}};
    assert_string_equal(run(table, &command).detail, "VIP v4 is used by service web");
    free(table);
}

/* They would hand packets to each other until their TTL ends. */
static void a_service_is_no_backend_of_another_one(void **state)
{
    struct table *table = new_table();
    struct vip_spec vip = {.name = "inner", .settings = {.enabled = true, .pinned = SLOT_NONE}};
    struct command command = {.type = COMMAND_VIP_ADD, .vip_add = {.n_vips = 1, .vips = &vip}};

    (void)state;
    assert_int_equal(prefix_parse("10.0.0.60/24", &vip.address, NULL), 0);
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    command = service_command("front", 0, "80", "10.0.0.60:8080");
    assert_int_equal(run(table, &command).code, OUTCOME_DONE); /* HAProxy at another VIP is a backend like any other */
    command = service_command("back", 2, "8081", "10.0.0.50:80");
    assert_string_equal(run(table, &command).detail,
        "backend 10.0.0.50:80 of service back is VIP v4, where service front has that port: expected the servers themselves");
    command = service_command("back", 2, "8080", "10.0.0.11");
    struct outcome outcome = run(table, &command);
    assert_int_equal(outcome.code, OUTCOME_CONFLICT);
    assert_non_null(strstr(outcome.detail, "backend 10.0.0.60:8080 of service front is VIP inner"));
    command = service_command("back", 2, "80,8081", "10.0.0.50"); /* at the port that the client asked for */
    assert_int_equal(run(table, &command).code, OUTCOME_CONFLICT);
    command = service_command("back", 2, "8080/udp", "10.0.0.50:80");
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    free(table);
}

static void a_backend_that_stays_keeps_what_is_known_of_it(void **state)
{
    struct table *table = new_table();
    struct command command = service_command("web", 0, "443", "10.0.0.11,10.0.0.12");
    const struct service *web = &table->services[0];

    (void)state;
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    uint64_t created = table->applied, digest = table_digest(table);
    command = (struct command){.type = COMMAND_SERVICE_DRAIN, .format = 2, .service_drain = {.name = "web", .at = web->backends[1].at, .on = true}};
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    assert_true(web->backends[1].draining && !web->backends[0].draining && table_digest(table) != digest);
    assert_string_equal(table_history_was(table, table->n_history - 1), "10.0.0.12");
    command = service_command("web", 0, "443", "10.0.0.10,10.0.0.12=50");
    assert_int_equal(run(table, &command).code, OUTCOME_CONFLICT); /* decided on no service at all */
    strcpy(command.service.name, "web");
    command.service.changed = web->changed;
    strcpy(command.service.spec.name, "shop");
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    assert_true(web->backends[1].draining && web->backends[1].added == created && web->backends[0].added == table->applied);
    assert_true(web->created == created && web->seed == created && web->changed == table->applied);
    assert_int_equal(table_service_by_name(table, "shop"), 0);
    command = (struct command){.type = COMMAND_SERVICE_DELETE, .format = 2, .service = {.changed = web->changed, .name = "shop"}};
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    assert_int_equal(table->services_end, 0);
    free(table);
}

static void set_pool(struct table *table, const char *to)
{
    struct command command = service_command("web", 0, "443", to);

    strcpy(command.service.name, table->services[0].name);
    command.service.changed = table->services[0].changed;
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
}

/* "10.0.0.FIRST,..." */
static const char *pool(int first, int n, char text[SERVICE_VALUE_SIZE])
{
    size_t used = 0;

    for (int i = 0; i < n; i++) {
        used += (size_t)sprintf(text + used, "%s10.0.0.%d", i > 0 ? "," : "", first + i);
    }
    return text;
}

static void one_that_is_taken_out_keeps_its_flows_and_gets_no_new_ones(void **state)
{
    struct table *table = new_table();
    const struct service *web = &table->services[0];
    struct service_health health = {.passing = UINT32_MAX};
    char text[SERVICE_VALUE_SIZE];

    (void)state;
    set_pool(table, "10.0.0.11,10.0.0.12");
    uint64_t digest = table_digest(table);
    set_pool(table, "10.0.0.12");
    assert_true(web->n_backends == 1 && service_n_known(web) == 2 && table_digest(table) != digest);
    assert_true(service_used(web, &health, NULL) == 1 && service_kept(web, &health) == 3);
    health = (struct service_health){.passing = 1, .failing = 2}; /* its server was stopped: clients are told */
    assert_int_equal(service_kept(web, &health), 1);
    service_write(web, SERVICE_TO, text);
    assert_string_equal(text, "{10.0.0.12: {}}");
    set_pool(table, "10.0.0.11,10.0.0.12"); /* back, and one as all */
    assert_true(web->n_backends == 2 && service_n_known(web) == 2 && !web->backends[0].draining);
    /* those that left last are remembered, as far as there is room */
    set_pool(table, pool(100, 30, text));
    assert_int_equal(service_n_known(web), 32);
    set_pool(table, pool(150, 31, text));
    assert_true(service_n_known(web) == 32 && web->backends[31].at.addr.bytes[3] == 100 && web->backends[31].weight == 0);
    free(table);
}

/* Of the backends in their order, a digit each. */
static void expect_places(const struct service *service, const char *places)
{
    assert_int_equal(service->n_backends, strlen(places));
    for (int i = 0; i < service->n_backends; i++) {
        assert_int_equal(service->backends[i].place, places[i] - '0');
    }
}

static void a_backend_keeps_its_place_and_another_one_gets_that_when_it_has_left(void **state)
{
    struct table *table = new_table();
    const struct service *web = &table->services[0];
    char text[SERVICE_VALUE_SIZE];

    (void)state;
    set_pool(table, "10.0.0.11,10.0.0.12,10.0.0.13");
    expect_places(web, "012");
    set_pool(table, "10.0.0.10,10.0.0.11,10.0.0.12,10.0.0.13");
    expect_places(web, "3012");
    uint64_t digest = table_digest(table);
    set_pool(table, "10.0.0.10,10.0.0.11,10.0.0.13,10.0.0.14"); /* in place of 10.0.0.12 */
    expect_places(web, "3021");
    assert_true(table_digest(table) != digest);
    set_pool(table, "10.0.0.10,10.0.0.14");
    expect_places(web, "31");
    set_pool(table, "10.0.0.10,10.0.0.13,10.0.0.14"); /* it was the third one before */
    expect_places(web, "321");
    set_pool(table, pool(100, 32, text));
    set_pool(table, pool(131, 32, text)); /* 10.0.0.131 stays */
    uint32_t places = 0;
    for (int i = 0; i < 32; i++) {
        places |= 1u << web->backends[i].place;
    }
    assert_int_equal(places, UINT32_MAX);
    free(table);
}

/* ------------------------------------------------------------------ what nodes tell of it */

static void a_report_arrives_as_it_was_sent(void **state)
{
    struct table *table = new_table();
    struct command command = service_command("web", 0, "443", "10.0.0.11,10.0.0.12:8443");
    struct api_service said = {.fresh = true, .n = 2}, got;
    struct value_arena arena;

    (void)state;
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    said.created = said.changed = table->applied;
    said.backends[0] = (struct api_backend){.at = table->services[0].backends[1].at, .verdict = API_VERDICT_FAILS, .open = 7, .rate = UINT32_MAX, .why = "refused"};
    said.backends[1] = (struct api_backend){.at = table->services[0].backends[0].at, .verdict = API_VERDICT_PASSES};
    value_arena_init(&arena, 1 << 16);
    struct control_request request = {.op = "service.report", .args = api_report_args(&arena, "web", &said)};
    assert_int_equal(api_report_read(table, &request, &got), 0);
    assert_true(got.fresh && got.n == 2 && got.changed == said.changed);
    struct service_health health = api_service_health(&table->services[0], &got);
    assert_true(health.fresh && health.passing == 1 && health.failing == 2); /* by the places in the table */
    const struct api_backend *second = api_backend_of(&got, &table->services[0].backends[1].at);
    assert_true(second->open == 7 && second->rate == UINT32_MAX && strcmp(second->why, "refused") == 0);
    /* of a service that is no more, and another one's name */
    said.created--;
    request.args = api_report_args(&arena, "web", &said);
    assert_int_equal(api_report_read(table, &request, &got), SLOT_NONE);
    request.args = NULL;
    assert_int_equal(api_report_read(table, &request, &got), SLOT_NONE);
    assert_false(value_failed(&arena));
    value_arena_close(&arena);
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_cannot_be_is_refused_with_the_reason),
        cmocka_unit_test(a_service_is_no_backend_of_another_one),
        cmocka_unit_test(a_backend_that_stays_keeps_what_is_known_of_it),
        cmocka_unit_test(one_that_is_taken_out_keeps_its_flows_and_gets_no_new_ones),
        cmocka_unit_test(a_backend_keeps_its_place_and_another_one_gets_that_when_it_has_left),
        cmocka_unit_test(a_report_arrives_as_it_was_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
