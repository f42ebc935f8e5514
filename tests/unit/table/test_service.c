/* These tests cover the selection of a service's backends, and the parsing and formatting of its
 * attributes. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "document/cluster_document.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "table/table.h"

/* Parses an attribute as a request gives it. Returns whether it is valid. */
static bool parse_as_request(struct service *service, int attribute, const char *text)
{
    char error[DOCUMENT_ERROR_SIZE];
    const struct config_key key = {.attribute = &SERVICE_ATTRIBUTES[attribute]};
    static struct table no_nodes;
    struct cluster_reader reader = {.config = {.error = error, .key = &key}, .table = &no_nodes};
    const struct document_node value = {.kind = DOCUMENT_SCALAR, .text = text};

    return key.attribute->type->parse(&reader.config, &value, service) == 0;
}

static struct service make_service(uint8_t n_backends)
{
    return (struct service){.name = "web", .n_backends = n_backends};
}

static uint32_t select_backends(const struct service *service, uint32_t passing, uint32_t failing)
{
    return service_select_backends_for_new_flows(
        service, &(struct service_health){.passing = passing, .failing = failing}, NULL);
}

static void test_backup_is_used_only_while_all_other_backends_fail(void **state)
{
    struct service service = make_service(3);

    service.backends[2].backup = true;
    assert_int_equal(select_backends(&service, 7, 0), 3);
    assert_int_equal(select_backends(&service, 6, 1), 2);
    assert_int_equal(select_backends(&service, 4, 3), 4);
    assert_int_equal(select_backends(&service, 0, 7), 7);
    assert_int_equal(select_backends(&service, 4, 0), 3); /* The non-backup backends have no result yet. */
    service.backends[0].draining = true;
    service.backends[1].draining = true;
    assert_int_equal(select_backends(&service, 7, 0), 4);
}

static void test_only_udp_flows_leave_backup_when_other_backend_passes_again(void **state)
{
    struct service service = make_service(2);
    const struct service_health health = {.passing = 3};

    service.backends[1].backup = true;
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 3);
    service.protocol = SERVICE_UDP;
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 1);
}

static void test_service_with_refuse_option_uses_only_passing_backends(void **state)
{
    struct service service = make_service(2);

    service.refuse = true;
    assert_int_equal(select_backends(&service, 1, 2), 1);
    assert_int_equal(select_backends(&service, 0, 3), 0);
    assert_int_equal(service_select_backends_for_new_flows(&service, &(struct service_health){0}, NULL), 0);
    assert_int_equal(service_select_backends_keeping_flows(&service, &(struct service_health){.failing = 3}),
                     0);
}

static void test_new_backend_waits_for_its_first_check(void **state)
{
    static const struct
    {
        struct service_health health;
        bool is_udp;
        bool is_last_a_backup;
        uint32_t expected;
    } CASES[] = {
        {{.unproven = 7, .in_first_run = 7}, .expected = 0},
        {{.unproven = 7, .in_first_run = 2}, .expected = 0},
        {{.unproven = 7}, .expected = 7},
        {{.unproven = 7, .in_first_run = 7}, .is_udp = true, .expected = 7},
        {{.passing = 2, .unproven = 5, .in_first_run = 5}, .expected = 2},
        {{.passing = 2, .unproven = 5, .in_first_run = 5}, .is_udp = true, .expected = 2},
        {{.passing = 4, .unproven = 3, .in_first_run = 1}, .is_last_a_backup = true, .expected = 4},
        {{.failing = 3, .unproven = 4, .in_first_run = 4}, .expected = 7},
    };

    FOR_ALL(row, CASES) {
        struct service service = make_service(3);

        service.protocol = row->is_udp ? SERVICE_UDP : SERVICE_TCP;
        service.backends[2].backup = row->is_last_a_backup;
        assert_int_equal(service_select_backends_for_new_flows(&service, &row->health, NULL), row->expected);
    }
}

static void test_after_restart_all_backends_are_used_until_one_passes_its_check(void **state)
{
    struct service service = make_service(3);
    bool all_failed = true;

    assert_int_equal(
        service_select_backends_for_new_flows(&service, &(struct service_health){0}, &all_failed), 7);
    assert_false(all_failed);
    assert_int_equal(
        service_select_backends_for_new_flows(&service, &(struct service_health){.passing = 4}, NULL), 4);
}

static void test_if_all_backends_fail_they_are_all_used_and_the_failure_is_reported(void **state)
{
    struct service service = make_service(3);
    struct service_health health = {.failing = 7};
    bool all_failed = false;

    assert_int_equal(service_select_backends_for_new_flows(&service, &health, &all_failed), 7);
    assert_true(all_failed);
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 7);
    service.backends[0].draining = true;
    assert_int_equal(service_select_backends_for_new_flows(&service, &health, &all_failed), 6);
    assert_true(all_failed);
}

static void test_draining_backend_keeps_flows_but_gets_no_new_ones(void **state)
{
    struct service service = make_service(BACKENDS_MAX);
    struct service_health health = {.passing = UINT32_MAX};

    service.backends[31].draining = true;
    assert_int_equal(service_select_backends_for_new_flows(&service, &health, NULL), UINT32_MAX >> 1);
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), UINT32_MAX);
    health = (struct service_health){.passing = ~1u, .failing = 1};
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), ~1u);
    service.keep = true;
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), UINT32_MAX);
}

/* A UDP client may never pause, so a drain cannot wait for its flow to end. */
static void test_draining_udp_backend_loses_its_flows(void **state)
{
    struct service service = make_service(3);
    struct service_health health = {.passing = 7};

    service.protocol = SERVICE_UDP;
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 7);
    service.backends[0].draining = true;
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 6);
    service.keep = true;
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 7);
    service.keep = false;
    service.backends[1].draining = service.backends[2].draining = true;
    /* All backends are draining, so the flows have nowhere to go. */
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 7);
}

/*
 * Two services may carry one session, as with HTTP/2 and HTTP/3, or SIP over TCP and UDP. Both must send a
 * client to the same backend, in whatever order they list their backends.
 */
static void test_sticky_services_with_same_backends_hash_alike(void **state)
{
    static struct table table;
    struct service *first = &table.services[0];
    struct service *second = &table.services[1];

    *first = make_service(2);
    *second = make_service(2);
    table.services_end = 2;
    second->created = 9;
    first->sticky = second->sticky = true;
    for (int i = 0; i < 2; i++) {
        first->backends[i].at =
            (struct endpoint){.addr = {.family = 4, .bytes = {10, 0, 0, (uint8_t)(1 + i)}}, .port = 443};
        second->backends[i].at =
            (struct endpoint){.addr = {.family = 4, .bytes = {10, 0, 0, (uint8_t)(2 - i)}}, .port = 8443};
        first->backends[i].place = second->backends[i].place = (uint8_t)i;
    }
    assert_ptr_equal(service_find_oldest_with_shared_hash(&table, first), first);
    assert_ptr_equal(service_find_oldest_with_shared_hash(&table, second), first);
    assert_int_equal(service_get_backend_hash_position(first, &second->backends[0]), 1);
    assert_int_equal(service_get_backend_hash_position(first, &second->backends[1]), 0);
    second->backends[0].at.addr.bytes[3] = 9;
    assert_ptr_equal(service_find_oldest_with_shared_hash(&table, second), second);
    assert_int_equal(service_get_backend_hash_position(second, &second->backends[0]), 0);
    second->sticky = false;
    assert_ptr_equal(service_find_oldest_with_shared_hash(&table, second), second);
}

/*
 * Clients cannot use backends of the other address family. So the fallback to failed backends is decided
 * separately for each family.
 */
static void test_backends_are_selected_per_address_family(void **state)
{
    struct service service = make_service(4);
    struct service_health health = {.passing = 3, .failing = 12};
    bool all_failed = false;

    for (int i = 0; i < 4; i++) {
        service.backends[i].at.addr.family = i < 2 ? 4 : 6;
    }
    assert_int_equal(service_select_backends_for_new_flows(&service, &health, &all_failed), 15);
    assert_true(all_failed && service_all_backends_failed(&service, &health, 6) &&
                !service_all_backends_failed(&service, &health, 4));
    assert_int_equal(service_select_backends_keeping_flows(&service, &health), 15);
    health = (struct service_health){.passing = 11, .failing = 4};
    assert_int_equal(service_select_backends_for_new_flows(&service, &health, &all_failed), 11);
    assert_false(all_failed);
    service.backends[0].draining = service.backends[1].draining = true;
    assert_int_equal(service_select_backends_for_new_flows(&service, &health, NULL),
                     8); /* No backend is left for IPv4 clients. */
}

static void test_no_backend_is_used_if_all_are_draining(void **state)
{
    struct service service = make_service(1);
    bool all_failed = true;

    service.backends[0].draining = true;
    assert_int_equal(
        service_select_backends_for_new_flows(&service, &(struct service_health){.failing = 1}, &all_failed),
        0);
    assert_false(all_failed);
}

static void test_attributes_are_parsed_and_formatted_canonically(void **state)
{
    static const struct
    {
        int attribute;
        const char *text;
        const char *written; /* the formatted value, "" for the default, or NULL if `text` is invalid */
    } cases[] = {
        {SERVICE_PORTS, "443", "[443]"},
        {SERVICE_PORTS, "587,25", "[25, 587]"},
        {SERVICE_PORTS, "53,5353/udp", "[53/udp, 5353/udp]"},
        {SERVICE_PORTS, "8000-8002,443", "[443, 8000, 8001, 8002]"},
        {SERVICE_PORTS, "53,5000-5001/udp", "[53/udp, 5000/udp, 5001/udp]"},
        {SERVICE_PORTS, "65535-65535", "[65535]"},
        {SERVICE_PORTS, "8000-8016", "[8000-8016]"},
        {SERVICE_PORTS, "300-400,21,100-199,200-299", "[21, 100-400]"},
        {SERVICE_PORTS, "1-65535/udp", "[1-65535/udp]"},
        {SERVICE_PORTS, "all", "[all]"},
        {SERVICE_PORTS, "all/udp", "[all/udp]"},
        {SERVICE_PORTS, "all,80", NULL},
        {SERVICE_PORTS, "allo", NULL},
        {SERVICE_PORTS, "0-65535", NULL},
        {SERVICE_PORTS, "100-200,200-300", NULL},
        {SERVICE_PORTS, "8002-8000", NULL},
        {SERVICE_PORTS, "65530-65536", NULL},
        {SERVICE_PORTS, "0-3", NULL},
        {SERVICE_PORTS, "80-", NULL},
        {SERVICE_PORTS, "-80", NULL},
        {SERVICE_PORTS, "80-81-82", NULL},
        {SERVICE_PORTS, "80-82,81", NULL},
        {SERVICE_PORTS, "80/tcp,80/udp", NULL},
        {SERVICE_PORTS, "80/tcp,53/udp", NULL},
        {SERVICE_PORTS, "53/udp,80", NULL},
        {SERVICE_PORTS, "0", NULL},
        {SERVICE_PORTS, "65536", NULL},
        {SERVICE_PORTS, "80,80", NULL},
        {SERVICE_PORTS, "80,", NULL},
        {SERVICE_PORTS, "", NULL},
        {SERVICE_PORTS, "http", NULL},
        {SERVICE_PORTS, "99999999999999999999", NULL},
        {SERVICE_TO, "10.0.0.12,10.0.0.11:8443=50", "{\"10.0.0.11:8443\": {weight: 50}, 10.0.0.12: {}}"},
        {SERVICE_TO, "[2001:db8::1]:80,2001:DB8::2,[2001:db8::3]",
         "{\"[2001:db8::1]:80\": {}, \"2001:db8::2\": {}, \"2001:db8::3\": {}}"},
        {SERVICE_TO, "10.0.0.11, 10.0.0.12", "{10.0.0.11: {}, 10.0.0.12: {}}"},
        {SERVICE_TO, "10.0.0.11,10.0.0.11", NULL},
        {SERVICE_TO, "10.0.0.11=0", NULL},
        {SERVICE_TO, "10.0.0.11=1001", NULL},
        {SERVICE_TO, "10.0.0.11:", NULL},
        {SERVICE_TO, "web1.example.org", NULL},
        {SERVICE_MODE, "direct", "direct"},
        {SERVICE_MODE, "nat", ""},
        {SERVICE_MODE, "Direct", "direct"},
        {SERVICE_MODE, "dsr", NULL},
        {SERVICE_ALLOW, "10.1.2.3/8,2001:db8::/32", "[10.0.0.0/8, \"2001:db8::/32\"]"},
        {SERVICE_ALLOW, "all", ""},
        {SERVICE_HTTP, "/healthz", "/healthz"},
        {SERVICE_HTTP, "healthz", NULL},
        {SERVICE_HTTP, "/a b", NULL},
        {SERVICE_EXEC, "../sh", NULL},
        {SERVICE_CHECK_every_ms, "1500ms", "1500ms"},
        {SERVICE_CHECK_every_ms, "2m", "120s"},
        {SERVICE_CHECK_every_ms, "1", ""},
        {SERVICE_CHECK_every_ms, "300", "300s"},
        {SERVICE_CHECK_every_ms, "05", NULL},
        {SERVICE_CHECK_every_ms, "10ms", NULL},
        {SERVICE_CHECK_every_ms, "2h", NULL},
        {SERVICE_CHECK_fall, "100", "100"},
        {SERVICE_CHECK_fall, "101", NULL},
    };
    char text[CLUSTER_VALUE_SIZE];

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct service service;

        service_init_defaults(&service);
        bool is_valid = parse_as_request(&service, cases[i].attribute, cases[i].text);
        if (is_valid != (cases[i].written != NULL)) {
            fail_msg("%s: %s", cases[i].text, is_valid ? "was taken" : "was rejected");
        }
        if (is_valid) {
            cluster_value(NULL, NULL, &SERVICE_ATTRIBUTES[cases[i].attribute], &service, text);
            assert_string_equal(text, cases[i].written);
        }
    }
}

/* An error must point to the invalid item, not to the start of the list. */
static void test_error_points_to_invalid_list_item(void **state)
{
    static const struct
    {
        int attribute;
        const char *text, *item;
    } cases[] = {
        {SERVICE_TO, "10.0.0.11,10.0.0.12,10.0.0.11", "10.0.0.11"},
        {SERVICE_TO, "10.0.0.11,web2,10.0.0.13", "web2,10.0.0.13"},
        {SERVICE_PORTS, "25,587,0", "0"},
        {SERVICE_ALLOW, "10.0.0.0/8,all", "all"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct service service;
        const struct attribute *row = &SERVICE_ATTRIBUTES[cases[i].attribute];
        const char *item = NULL;

        service_init_defaults(&service);
        assert_non_null(row->type->add_item(row, &service, cases[i].text, &item));
        assert_string_equal(item, cases[i].item);
        assert_ptr_equal(item, cases[i].text + strlen(cases[i].text) - strlen(cases[i].item));
    }
}

static void test_lists_reject_items_beyond_their_limit(void **state)
{
    struct service service;
    char text[16];

    service_init_defaults(&service);
    for (int i = 0; i < BACKENDS_MAX + 1; i++) {
        snprintf(text, sizeof text, "10.0.0.%d", 200 - i);
        assert_true((service_parse_attribute(&service, SERVICE_TO, text) == NULL) == (i < BACKENDS_MAX));
        snprintf(text, sizeof text, "%d", 100 - 2 * i);
        assert_true((service_parse_attribute(&service, SERVICE_PORTS, text) == NULL) ==
                    (i < SERVICE_PORTS_MAX));
        snprintf(text, sizeof text, "10.%d.0.0/16", i);
        assert_true((service_parse_attribute(&service, SERVICE_ALLOW, text) == NULL) ==
                    (i < SERVICE_ALLOW_MAX));
    }
    assert_int_equal(service.backends[0].at.addr.bytes[3], 200 - BACKENDS_MAX + 1);
    assert_int_equal(service.ports[SERVICE_PORTS_MAX - 1].first, 100);
}

static void test_ipv6_port_without_brackets_is_detected(void **state)
{
    static const struct
    {
        const char *backend, *meant;
    } cases[] = {
        {"fd77::201:80", "[fd77::201]:80"},
        {"fd77::201:8080", "[fd77::201]:8080"},
        {"2001:db8::1:443", "[2001:db8::1]:443"},
        {"fd77::201", ""},
        {"fd77::80", ""},
        {"[fd77::201]:80", ""},
        {"fd77::192:168:0:11", ""},
        {"fd77::201:8a", ""},
        {"10.0.0.80", ""},
        {"fd77:1:2:3:4:5:6:80", ""},
        {"::", ""},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct service service = {.n_ports = 1, .ports = {{80, 80}}};
        struct endpoint meant;
        char text[ENDPOINT_TEXT_MAX] = "";

        assert_null(service_parse_attribute(&service, SERVICE_TO, cases[i].backend));
        if (service_backend_lacks_ipv6_brackets(&service, &service.backends[0], &meant)) {
            (void)endpoint_format(&meant, text);
        }
        assert_string_equal(text, cases[i].meant);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_backup_is_used_only_while_all_other_backends_fail),
        cmocka_unit_test(test_only_udp_flows_leave_backup_when_other_backend_passes_again),
        cmocka_unit_test(test_service_with_refuse_option_uses_only_passing_backends),
        cmocka_unit_test(test_new_backend_waits_for_its_first_check),
        cmocka_unit_test(test_after_restart_all_backends_are_used_until_one_passes_its_check),
        cmocka_unit_test(test_if_all_backends_fail_they_are_all_used_and_the_failure_is_reported),
        cmocka_unit_test(test_draining_backend_keeps_flows_but_gets_no_new_ones),
        cmocka_unit_test(test_draining_udp_backend_loses_its_flows),
        cmocka_unit_test(test_sticky_services_with_same_backends_hash_alike),
        cmocka_unit_test(test_backends_are_selected_per_address_family),
        cmocka_unit_test(test_no_backend_is_used_if_all_are_draining),
        cmocka_unit_test(test_attributes_are_parsed_and_formatted_canonically),
        cmocka_unit_test(test_lists_reject_items_beyond_their_limit),
        cmocka_unit_test(test_error_points_to_invalid_list_item),
        cmocka_unit_test(test_ipv6_port_without_brackets_is_detected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
