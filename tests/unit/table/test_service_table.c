/*
 * Tests how the cluster table stores services and their backends, and the health reports that nodes send
 * about the backends.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "api/service/service.h"
#include "document/cluster_document.h"
#include "table/command.h"
#include "table/service/service_host.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "table/table.h"
#include "table_digest.h"

static struct outcome apply_command(struct table *table, struct command *command)
{
    struct outcome outcome;

    table_apply(table, table->applied + 1, command, &outcome);
    return outcome;
}

/* Returns a table with one node and the VIPs "v4" in slot 0 and "v6" in slot 1. The caller frees the
 * table. */
static struct table *make_table_with_two_vips(void)
{
    struct table *table = calloc(1, sizeof *table);
    struct found_node node = {
        .id = 1, .name = "a", .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 1}}, .port = 7400}};
    struct vip_spec vips[] = {{.name = "v4", .settings = {.enabled = true, .pinned = SLOT_NONE}},
                              {.name = "v6", .settings = {.enabled = true, .pinned = SLOT_NONE}}};
    struct command command = {.type = COMMAND_FOUND,
                              .format = 2,
                              .found = {.cluster = "prod",
                                        .cluster_id = 7,
                                        .timing = {100, 400, 515, 5, 600},
                                        .n_nodes = 1,
                                        .nodes = &node}};

    table_init(table);
    command.found.settings = table_settings_default();
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    assert_int_equal(prefix_parse("10.0.0.50/24", &vips[0].address, NULL), 0);
    assert_int_equal(prefix_parse("2001:db8::50/64", &vips[1].address, NULL), 0);
    command = (struct command){.type = COMMAND_VIP_ADD, .vip_add = {.n_vips = 2, .vips = vips}};
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    return table;
}

static struct command make_service_command(const char *name, uint16_t vip, const char *ports, const char *to)
{
    struct command command = {.type = COMMAND_SERVICE_SET, .format = 2};
    struct service *service = &command.service.spec;

    service_init_defaults(service);
    strcpy(service->name, name);
    service->vips[service->n_vips++] = vip;
    assert_null(service_parse_attribute(service, SERVICE_PORTS, ports));
    assert_null(service_parse_attribute(service, SERVICE_TO, to));
    return command;
}

/* Asserts that the table rejects the command before `format`, and accepts it in that format. */
static void assert_needs_format(struct command *command, uint32_t format)
{
    struct table *table = make_table_with_two_vips();

    table->format = format - 1;
    assert_non_null(strstr(apply_command(table, command).detail, "needs data format"));
    table->format = format;
    assert_int_equal(apply_command(table, command).code, OUTCOME_DONE);
    free(table);
}

static void test_new_attributes_of_services_need_format_6(void **state)
{
    const struct command plain = make_service_command("web", 0, "443", "10.0.0.11,10.0.0.12");
    struct command command = plain;

    command.service.spec.refuse = true;
    assert_needs_format(&command, 6);
    command = plain;
    command.service.spec.check.role = true;
    assert_needs_format(&command, 6);
    command = plain;
    command.service.spec.backends[1].backup = true;
    assert_needs_format(&command, 6);
    command = plain;
    assert_null(service_parse_attribute(&command.service.spec, SERVICE_HTTPS, "/readyz"));
    assert_needs_format(&command, 6);
}

static void test_new_attributes_of_checks_need_format_6(void **state)
{
    struct command command = {.type = COMMAND_CHECK_SET, .check.spec = check_spec_default()};

    TEXT_COPY(command.check.spec.name, "api");
    TEXT_COPY(command.check.spec.target, "https://127.0.0.1/");
    assert_needs_format(&command, 6);
    TEXT_COPY(command.check.spec.target, "http://{address}/");
    assert_needs_format(&command, 6);
    TEXT_COPY(command.check.spec.target, "http://127.0.0.1/");
    command.check.spec.role = true;
    assert_needs_format(&command, 6);
}

static void test_host_expect_unit_and_localhost_need_format_7(void **state)
{
    struct command command = make_service_command("web", 0, "443", "10.0.0.11");

    assert_null(service_parse_attribute(&command.service.spec, SERVICE_HTTP, "/"));
    TEXT_COPY(command.service.spec.check.host, "example.org");
    assert_needs_format(&command, 7);

    command = (struct command){.type = COMMAND_CHECK_SET, .check.spec = check_spec_default()};
    TEXT_COPY(command.check.spec.name, "api");
    TEXT_COPY(command.check.spec.target, "http://localhost/");
    assert_needs_format(&command, 7);
    command.check.spec.kind = CHECK_UNIT;
    TEXT_COPY(command.check.spec.target, "app.service");
    assert_needs_format(&command, 7);
    command.check.spec.kind = CHECK_HTTP;
    TEXT_COPY(command.check.spec.target, "http://127.0.0.1/");
    TEXT_COPY(command.check.spec.expect, "ready");
    assert_needs_format(&command, 7);
}

static void test_repeated_or_stale_alarm_writes_no_event(void **state)
{
    struct table *table = make_table_with_two_vips();
    struct command command = make_service_command("web", 0, "443", "10.0.0.11,10.0.0.12");

    table->format = 6;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    uint64_t n_events = table->n_events;
    command = (struct command){.type = COMMAND_ALARM,
                               .format = 6,
                               .alarm = {true, "web", table->services[0].changed, ALARM_NONE_PASSES, 3}};
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    assert_int_equal(table->n_events, n_events + 3);
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    command.alarm.changed--;
    command.alarm.alarm = ALARM_OFF;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_STALE);
    assert_int_equal(table->n_events, n_events + 3);
    free(table);
}

static void test_invalid_service_is_rejected_with_reason(void **state)
{
    static const struct
    {
        uint16_t vip;
        const char *ports;
        const char *to;
        const char *why;
        enum outcome_code code;
    } cases[] = {
        {0, "443", "10.0.0.11", "port 443/tcp of VIP v4 is used by service web", OUTCOME_CONFLICT},
        {0, "80", "2001:db8::11",
         "backend 2001:db8::11 has an IPv6 address, but VIP v4 has an IPv4 address: vipd does not translate "
         "between them",
         OUTCOME_INVALID},
        {1, "80", "10.0.0.11",
         "backend 10.0.0.11 has an IPv4 address, but VIP v6 has an IPv6 address: vipd does not translate "
         "between them",
         OUTCOME_INVALID},
        {0, "80", "10.0.0.50:81",
         "backend 10.0.0.50:81 is the VIP v4 itself: expected the address of a server", OUTCOME_INVALID},
        {0, "80", "10.0.0.11,10.0.0.11:80", "backend 10.0.0.11:80 is given twice", OUTCOME_INVALID},
        {0, "80", "127.0.0.1",
         "backend 127.0.0.1 is not a valid host address: expected an address that every node can reach",
         OUTCOME_INVALID},
        {7, "80", "10.0.0.11", "a VIP of service other does not exist", OUTCOME_NOT_FOUND},
    };
    struct table *table = make_table_with_two_vips();
    struct command command = make_service_command("web", 0, "442,443", "10.0.0.11");

    (void)state;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    for (size_t i = 0; i < countof(cases); i++) {
        command = make_service_command("other", cases[i].vip, cases[i].ports, cases[i].to);
        struct outcome outcome = apply_command(table, &command);
        assert_string_equal(outcome.detail, cases[i].why);
        assert_int_equal(outcome.code, cases[i].code);
    }
    command = make_service_command("other", 0, "80", "10.0.0.11");
    assert_null(service_parse_attribute(&command.service.spec, SERVICE_ALLOW, "2001:db8::/32"));
    assert_string_equal(apply_command(table, &command).detail,
                        "no client could use VIP v4: all allowed networks are of the other address family");
    /* UDP port 443 does not conflict with TCP port 443. */
    command = make_service_command("other", 0, "443/udp", "10.0.0.11");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    struct move vip = {.vip = 0, .to = SLOT_NONE, .reason = REASON_DELETED};
    command = (struct command){.type = COMMAND_VIP_DELETE, .vip_del = {.n_vips = 1, .vips = &vip}};
    assert_string_equal(apply_command(table, &command).detail, "VIP v4 is used by service web");
    free(table);
}

/* Two services that are each other's backends would forward packets in a loop until the TTL expires. */
static void test_service_cannot_be_backend_of_another_service(void **state)
{
    struct table *table = make_table_with_two_vips();
    struct vip_spec vip = {.name = "inner", .settings = {.enabled = true, .pinned = SLOT_NONE}};
    struct command command = {.type = COMMAND_VIP_ADD, .vip_add = {.n_vips = 1, .vips = &vip}};

    (void)state;
    assert_int_equal(prefix_parse("10.0.0.60/24", &vip.address, NULL), 0);
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    command = make_service_command("front", 0, "80", "10.0.0.60:8080");
    /* A program such as HAProxy that listens at another VIP is a valid backend, because it is not a service
     * of vipd. */
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    command = make_service_command("back", 2, "8081", "10.0.0.50:80");
    assert_string_equal(
        apply_command(table, &command).detail,
        "backend 10.0.0.50:80 of service back is a port of VIP v4 that belongs to service front: "
        "expected that service's backends instead");
    command = make_service_command("back", 2, "8080", "10.0.0.11");
    struct outcome outcome = apply_command(table, &command);
    assert_int_equal(outcome.code, OUTCOME_CONFLICT);
    assert_non_null(strstr(outcome.detail, "backend 10.0.0.60:8080 of service front is a port of VIP inner"));
    /* A backend without a port gets each connection at the port that the client used. */
    command = make_service_command("back", 2, "80,8081", "10.0.0.50");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_CONFLICT);
    command = make_service_command("back", 2, "8080/udp", "10.0.0.50:80");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    free(table);
}

static void test_remaining_backend_keeps_its_state_when_service_changes(void **state)
{
    struct table *table = make_table_with_two_vips();
    struct command command = make_service_command("web", 0, "443", "10.0.0.11,10.0.0.12");
    const struct service *web = &table->services[0];

    (void)state;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    uint64_t created = table->applied;
    uint64_t digest = table_digest(table);
    command = (struct command){.type = COMMAND_SERVICE_DRAIN,
                               .format = 2,
                               .service_drain = {.name = "web", .at = web->backends[1].at, .on = true}};
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    assert_true(web->backends[1].draining && !web->backends[0].draining && table_digest(table) != digest);
    assert_string_equal(table_history_was(table, table->n_history - 1), "10.0.0.12");
    command = make_service_command("web", 0, "443", "10.0.0.10,10.0.0.12=50");
    /* The command names no existing service, so it tries to add a second "web". */
    assert_int_equal(apply_command(table, &command).code, OUTCOME_CONFLICT);
    strcpy(command.service.name, "web");
    command.service.changed = web->changed;
    strcpy(command.service.spec.name, "shop");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    assert_true(web->backends[1].draining && web->backends[1].added == created &&
                web->backends[0].added == table->applied);
    assert_true(web->created == created && web->seed == created && web->changed == table->applied);
    assert_int_equal(table_service_by_name(table, "shop"), 0);
    command = (struct command){
        .type = COMMAND_SERVICE_DELETE, .format = 2, .service = {.changed = web->changed, .name = "shop"}};
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    assert_int_equal(table->services_end, 0);
    free(table);
}

static void set_service_backends(struct table *table, const char *to)
{
    struct command command = make_service_command("web", 0, "443", to);

    strcpy(command.service.name, table->services[0].name);
    command.service.changed = table->services[0].changed;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
}

/* Writes a list of `n` consecutive addresses that starts with 10.0.0.`first`. Returns `text`. */
static const char *format_backend_range(int first, int n, char text[CLUSTER_VALUE_SIZE])
{
    size_t used = 0;

    for (int i = 0; i < n; i++) {
        used += (size_t)sprintf(text + used, "%s10.0.0.%d", i > 0 ? "," : "", first + i);
    }
    return text;
}

static void test_removed_backend_keeps_its_flows_and_gets_no_new_ones(void **state)
{
    struct table *table = make_table_with_two_vips();
    const struct service *web = &table->services[0];
    struct service_health health = {.passing = UINT32_MAX};
    char text[CLUSTER_VALUE_SIZE];

    (void)state;
    set_service_backends(table, "10.0.0.11,10.0.0.12");
    uint64_t digest = table_digest(table);
    set_service_backends(table, "10.0.0.12");
    assert_true(web->n_backends == 1 && service_count_backends_including_removed(web) == 2 &&
                table_digest(table) != digest);
    assert_true(service_select_backends_for_new_flows(web, &health, NULL) == 1 &&
                service_select_backends_keeping_flows(web, &health) == 3);
    /* When the removed backend fails its check, its flows are no longer kept. */
    health = (struct service_health){.passing = 1, .failing = 2};
    assert_int_equal(service_select_backends_keeping_flows(web, &health), 1);
    cluster_value(NULL, NULL, &SERVICE_ATTRIBUTES[SERVICE_TO], web, text);
    assert_string_equal(text, "{10.0.0.12: {}}");
    /* A removed backend that is added again is no longer marked as removed. */
    set_service_backends(table, "10.0.0.11,10.0.0.12");
    assert_true(web->n_backends == 2 && service_count_backends_including_removed(web) == 2 &&
                !web->backends[0].draining);
    /*
     * The service remembers only as many removed backends as it has capacity for, and prefers the most
     * recently removed ones.
     */
    set_service_backends(table, format_backend_range(100, 30, text));
    assert_int_equal(service_count_backends_including_removed(web), 32);
    set_service_backends(table, format_backend_range(150, 31, text));
    assert_true(service_count_backends_including_removed(web) == 32 &&
                web->backends[31].at.addr.bytes[3] == 100 && web->backends[31].weight == 0);
    free(table);
}

/*
 * Asserts each backend's field `place`, which is its position in the hash that assigns clients to backends.
 * `places` has one digit for each backend.
 */
static void assert_backend_positions(const struct service *service, const char *places)
{
    assert_int_equal(service->n_backends, strlen(places));
    for (int i = 0; i < service->n_backends; i++) {
        assert_int_equal(service->backends[i].place, places[i] - '0');
    }
}

static void test_backend_keeps_its_hash_position_and_free_positions_are_reused(void **state)
{
    struct table *table = make_table_with_two_vips();
    const struct service *web = &table->services[0];
    char text[CLUSTER_VALUE_SIZE];

    (void)state;
    set_service_backends(table, "10.0.0.11,10.0.0.12,10.0.0.13");
    assert_backend_positions(web, "012");
    set_service_backends(table, "10.0.0.10,10.0.0.11,10.0.0.12,10.0.0.13");
    assert_backend_positions(web, "3012");
    uint64_t digest = table_digest(table);
    set_service_backends(table, "10.0.0.10,10.0.0.11,10.0.0.13,10.0.0.14"); /* .14 replaces .12. */
    assert_backend_positions(web, "3021");
    assert_true(table_digest(table) != digest);
    set_service_backends(table, "10.0.0.10,10.0.0.14");
    assert_backend_positions(web, "31");
    set_service_backends(table, "10.0.0.10,10.0.0.13,10.0.0.14"); /* .13 gets position 2 again. */
    assert_backend_positions(web, "321");
    set_service_backends(table, format_backend_range(100, 32, text));
    set_service_backends(table, format_backend_range(131, 32, text)); /* Only 10.0.0.131 is in both lists. */
    uint32_t places = 0;
    for (int i = 0; i < 32; i++) {
        places |= 1u << web->backends[i].place;
    }
    assert_int_equal(places, UINT32_MAX);
    free(table);
}

static void test_service_report_survives_encoding_and_parsing(void **state)
{
    struct table *table = make_table_with_two_vips();
    struct command command = make_service_command("web", 0, "443", "10.0.0.11,10.0.0.12:8443");
    struct api_service_report sent = {.n = 2};
    struct api_service_report parsed;
    struct value_arena arena;

    (void)state;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    sent.created = sent.changed = table->applied;
    sent.backends[0] = (struct api_backend_report){.at = table->services[0].backends[1].at,
                                                   .verdict = API_BACKEND_FAILS,
                                                   .open = 7,
                                                   .rate = UINT32_MAX,
                                                   .why = "refused"};
    sent.backends[1] =
        (struct api_backend_report){.at = table->services[0].backends[0].at, .verdict = API_BACKEND_PASSES};
    value_arena_init(&arena, 1 << 16);
    struct control_request request = {.op = "service.report",
                                      .args = api_encode_service_report(&arena, "web", &sent)};
    assert_int_equal(api_parse_service_report(table, &request, &parsed), 0);
    assert_true(parsed.n == 2 && parsed.changed == sent.changed);
    struct service_health health = api_get_service_health(&table->services[0], &parsed);
    /* The health bits follow the order of the backends in the table, not their order in the report. */
    assert_true(health.passing == 1 && health.failing == 2);
    const struct api_backend_report *second =
        api_find_backend_report(&parsed, &table->services[0].backends[1].at);
    assert_true(second->open == 7 && second->rate == UINT32_MAX && strcmp(second->why, "refused") == 0);
    /* A report on a deleted service is ignored, even if a new service has the same name. */
    sent.created--;
    request.args = api_encode_service_report(&arena, "web", &sent);
    assert_int_equal(api_parse_service_report(table, &request, &parsed), SLOT_NONE);
    request.args = NULL;
    assert_int_equal(api_parse_service_report(table, &request, &parsed), SLOT_NONE);
    assert_false(value_failed(&arena));
    value_arena_close(&arena);
    free(table);
}

static enum outcome_code move_node(struct table *table, const char *endpoint)
{
    struct command command = {.type = COMMAND_NODE_SET, .node_set = {.id = 1, .set = NODE_SET_AT}};

    assert_int_equal(endpoint_parse(endpoint, &command.node_set.at), 0);
    return apply_command(table, &command).code;
}

static void test_backend_follows_the_address_of_its_node(void **state)
{
    struct table *table = make_table_with_two_vips();
    struct command command = make_service_command("web", 0, "443", "10.0.0.11");
    const struct service *service = &table->services[0];

    assert_null(service_add_node_backend(&command.service.spec, false, table, 0, ""));
    assert_needs_format(&command, HOST_BACKENDS_FORMAT);
    table->format = HOST_BACKENDS_FORMAT;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    table->services[0].backends[0].draining = true;

    assert_int_equal(move_node(table, "10.0.0.11:7400"), OUTCOME_CONFLICT);
    assert_int_equal(move_node(table, "[2001:db8::1]:7400"), OUTCOME_CONFLICT);
    assert_string_equal(ADDR_TEXT(&table->nodes[0].at.addr), "10.0.0.1");
    assert_int_equal(move_node(table, "10.0.0.12:7400"), OUTCOME_DONE);
    assert_int_equal(service->n_backends, 2);
    assert_string_equal(ADDR_TEXT(&service->backends[1].at.addr), "10.0.0.12");
    assert_int_equal(service_get_non_draining_backends(service), 1);

    /* This command was built for the node's earlier address. */
    TEXT_COPY(command.service.spec.name, "late");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_STALE);
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_attributes_of_services_need_format_6),
        cmocka_unit_test(test_new_attributes_of_checks_need_format_6),
        cmocka_unit_test(test_host_expect_unit_and_localhost_need_format_7),
        cmocka_unit_test(test_repeated_or_stale_alarm_writes_no_event),
        cmocka_unit_test(test_invalid_service_is_rejected_with_reason),
        cmocka_unit_test(test_service_cannot_be_backend_of_another_service),
        cmocka_unit_test(test_remaining_backend_keeps_its_state_when_service_changes),
        cmocka_unit_test(test_removed_backend_keeps_its_flows_and_gets_no_new_ones),
        cmocka_unit_test(test_backend_keeps_its_hash_position_and_free_positions_are_reused),
        cmocka_unit_test(test_backend_follows_the_address_of_its_node),
        cmocka_unit_test(test_service_report_survives_encoding_and_parsing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
