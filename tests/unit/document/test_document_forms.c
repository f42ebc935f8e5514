/* Tests the notations in which people and other programs write a cluster document. Each notation either means
 * the same as the canonical one, or is rejected with a message that names the cause. */

#include "document_bed.h"

/* clang-format off */
static const struct
{
    const char *variant;
    const char *canonical;
} EQUIVALENT_DOCUMENTS[] = {
    /* A null value, in any spelling and position, means the same as leaving the key out. */
    {"vips: {x: {address: 10.0.0.9/24, group: NULL, dev: Null, failback: null, vmac: ~}}", "vips: {x: {address: 10.0.0.9/24}}"},
    {"vips: {x: {address: 10.0.0.9/24, hooks: {after-take: none, before-take: ~}}}", "vips: {x: {address: 10.0.0.9/24}}"},
    {"vips: {x: {address: 10.0.0.9/24, failback: default}}", "vips: {x: {address: 10.0.0.9/24}}"},
    {"groups:\n  web:\nvips: {x: {address: 10.0.0.9/24, group: web}}", "groups: {web: {}}\nvips: {x: {address: 10.0.0.9/24, group: web}}"},
    {"checks: {c: {tcp: \"127.0.0.1:80\", http: null, process: none}}", "checks: {c: {tcp: \"127.0.0.1:80\"}}"},
    {"notifications: {ops: {mail: ops@example.com, webhook: null, vips: ~, groups: none}}", "notifications: {ops: {mail: ops@example.com}}"},
    {"vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], sticky: ~, allow: none, check: null}}",
     "vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1]}}"},
    {"vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], check: {http: null, exec: none, every: ~}}}",
     "vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1]}}"},
    /* YAML's booleans may be written in upper or lower case. */
    {"vips: {x: {address: 10.0.0.9/24, vmac: True, enabled: FALSE}}", "vips: {x: {address: 10.0.0.9/24, vmac: true, enabled: false}}"},
    {"vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], check: {tcp: True}}}",
     "vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], check: {tcp: true}}}"},
    /* A duration may use any unit, and a single item may replace a list. */
    {"vips: {x: {address: 10.0.0.9/24, failback: after 1.5h, nodes: a}}", "vips: {x: {address: 10.0.0.9/24, failback: after 90m, nodes: [a]}}"},
    {"checks: {c: {file: /a, every: 1m30s, timeout: 0.25s}, d: {file: /a, every: 2 sec}}", "checks: {c: {file: /a, every: 90s, timeout: 250ms}, d: {file: /a}}"},
    {"vips: {x: {address: 10.0.0.9/24, apart-from: y}, y: {address: 10.0.0.8/24, track: eth1}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], check: {every: 2 sec}}}",
     "vips: {x: {address: 10.0.0.9/24, apart-from: [y]}, y: {address: 10.0.0.8/24, track: [eth1]}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], check: {every: 2s}}}"},
    /* An address may have another notation, and may replace the name of a VIP or node. */
    {"vips: {x: {address: 10.0.0.9/24, apart-from: [10.0.0.8], nodes: [192.168.0.1, \"192.168.0.2:7400\"]}, y: {address: 10.0.0.8/24}}",
     "vips: {x: {address: 10.0.0.9/24, apart-from: [y], nodes: [a, b]}, y: {address: 10.0.0.8/24}}"},
    {"vips: {x: {address: 10.0.0.9/255.255.255.0}}", "vips: {x: {address: 10.0.0.9/24}}"},
    {"vips: {x: {address: \"FD00:0:0:0:0:0:0:9/64\"}}", "vips: {x: {address: \"fd00::9/64\"}}"},
    /* A byte order mark, CRLF line endings and JSON's syntax are accepted. */
    {"\xef\xbb\xbfvips:\r\n  x: {address: 10.0.0.9/24}   \r\n", "vips: {x: {address: 10.0.0.9/24}}"},
    {"{\n\t\"vips\": {\n\t\t\"x\": {\"address\": \"10.0.0.9\\/24\", \"nodes\": null}\n\t}\n}", "vips: {x: {address: 10.0.0.9/24}}"},
    {"{\"checks\": {\"c\": {\"file\": \"/\\ud83d\\ude00\\\\ud83d\\\\ude00\\u00e9\"}}}", "checks: {c: {file: '/\xf0\x9f\x98\x80\\ud83d\\ude00\xc3\xa9'}}"},
    /* The empty values that other programs generate mean the same as leaving the key out. */
    {"vips: {x: {address: 10.0.0.9/24, nodes: [none], track: [None], require: [null], route: [''], apart-from: [~]}}",
     "vips: {x: {address: 10.0.0.9/24}}"},
    {"vips: {x: {address: 10.0.0.9/24, group: \"\", dev: '', nodes: all, prefer: [], require: {}, hooks: [], track: {}, vmac: off}}",
     "vips: {x: {address: 10.0.0.9/24}}"},
};
/* clang-format on */

/* Applies a document to a fresh table, and exports the table into `ret`. */
static void apply_and_export_document(void **state, const char *yaml, char ret[TEXT_MAX])
{
    (void)set_up_four_node_table(state);
    if (validate_document(yaml, false) != CONTROL_DONE) {
        fail_msg("%s\nsays: %s", yaml, error);
    }
    apply_validated_document();
    (void)export_document(ret);
}

static void test_equivalent_notations_export_the_same_document(void **state)
{
    static char expected[TEXT_MAX];

    FOR_ALL(pair, EQUIVALENT_DOCUMENTS) {
        apply_and_export_document(state, pair->canonical, expected);
        apply_and_export_document(state, pair->variant, text);
        if (strcmp(expected, text) != 0) {
            fail_msg("%s\nbecomes:\n%s\nnot:\n%s", pair->variant, text, expected);
        }
    }
}

#define VIP(rest) "vips: {x: {address: 10.0.0.9/24, " rest "}}"
#define SERVICE(rest)                                                                                        \
    "vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: [10.0.0.1], " rest "}}"
#define CHECK(rest) "checks: {c: {tcp: \"127.0.0.1:80\", " rest "}}"

/* clang-format off */
static const struct
{
    const char *yaml;
    const char *cause; /* string that the error message must contain */
} INVALID_DOCUMENTS[] = {
    {"vips: {x: {address: 10.0.0.009/24}}", "leave out the leading zeros"},
    {"vips: {x: {address: \"[fd00::9]/64\"}}", "brackets"},
    {"vips: {x: {address: \"fd00::9%eth0/64\"}}", "name the interface with 'dev'"},
    {"vips: {x: {address: 10.0.0.9:80}}", "leave out the port"},
    {"vips: {x: {address: 10.0.0.9-12}}", "not a range"},
    {"vips: {x: {address: 10.0.0.9/24 dev eth0}}", "without spaces"},
    {"vips: {x: {address: web-1.example.com}}", "host names are not resolved"},
    {"vips:\n  x:\n    address: 10.0.0.9/24#web", "in front of the # that starts a comment"},
    {"vips: {x: {\xd0\xb0" "ddress: 10.0.0.9/24}}", "'<U+0430>ddress' is not a key"},
    {VIP("failback: after\xc2\xa0" "10m"), "after<U+00A0>10m"},
    {"vips: {x: {address: 10.0.0.9/255.0.255.0}}", "is not an address"},
    {"vips: {x: {address: 10.0.0.9/0.0.0.255}}", "is not an address"},
    {"vips:\n  x:\n    address:10.0.0.9/24", "put a space after the key's colon"},
    {"vips:\n  x:", "key 'address' is missing"},
    {"vips:\n", "{} for none"},
    {VIP("prefer: {a: \"100\"}"), "without quotes"},
    {VIP("conflict: Yield"), "did you mean 'yield'?"},
    {VIP("prefer: {a: 0100}"), "'0100' has a leading zero, which some YAML parsers read as octal: expected 100"},
    {VIP("vmac: 051"), "expected 51"},
    {VIP("track: [\"p,q\"]"), "contains a comma"},
    {VIP("track: [eth1, eth1]"), "is listed twice"},
    {VIP("track: [interface-aaaa, interface-bbbb, interface-cccc, interface-dddd, interface-eeee]"), "longer than 63 characters"},
    {"settings: {hold-down: {after: 00}}", "expected 0"},
    {"vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [0443], to: [10.0.0.1]}}", "expected 443"},
    {"vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], to: {10.0.0.1: {weight: 050}}}}", "expected 50"},
    {CHECK("every: 2000"), "did you mean 2000ms?"},
    {CHECK("every: 2"), "did you mean 2s?"},
    {CHECK("every: 010"), "did you mean 10s?"},
    {CHECK("every: 90m"), "90m is out of range: expected a time from 100ms to 1h"},
    {SERVICE("check: {every: 90m}"), "90m is out of range: expected a time from 100ms to 1h"},
    {VIP("track: [eth1, none]"), "'none' stands for an empty list"},
    {"notifications: {ops: {mail: [none]}}", "has no destination"},
    {"vips:\n- name: web\n  address: 10.0.0.9/24", "; instead of '- name: web', write 'web:'"},
    {"vips: [10.0.0.9/24]", "like {web: {address: 10.0.0.50/24}}"},
    {"checks: [{http: \"http://127.0.0.1/\", name: c}]", "instead of '- name: c', write 'c:'"},
    {VIP("interface: eth0"), "did you mean 'dev'?"},
    {"vips: {x: {ip: 10.0.0.9/24}}", "did you mean 'address'?"},
    {CHECK("interval: 2s"), "did you mean 'every'?"},
    {"vips: {x: {address: 10.0.0.9/24}}\nservices: {s: {vips: [x], ports: [80], backends: [10.0.0.1]}}", "did you mean 'to'?"},
    {"virtual_ipaddress: [10.0.0.9/24]", "did you mean 'vips'?"},
    {"settings: {timing: {suspect: 2}}", "did you mean 2s?"},
    {"settings: {timing: {interval: 50}}", "did you mean 50ms?"},
    {CHECK("every: soon"), "expected a number and a unit (ms, s, m, h, d), like 200ms or 60s"},
    {"checks: {c: {process: none}}", "has no target"},
    {"notifications: {ops: {mail: none}}", "has no destination"},
    {SERVICE("check: {every: 500}"), "did you mean 500ms?"},
    {SERVICE("check: {every: 2}"), "did you mean 2s?"},
};
/* clang-format on */

static void test_error_message_names_the_cause(void **state)
{
    for (size_t i = 0; i < countof(INVALID_DOCUMENTS); i++) {
        assert_int_equal(validate_document(INVALID_DOCUMENTS[i].yaml, false), CONTROL_USAGE);
        if (strstr(error, INVALID_DOCUMENTS[i].cause) == NULL) {
            fail_msg("%s\nsays: %s\nnot:  %s", INVALID_DOCUMENTS[i].yaml, error, INVALID_DOCUMENTS[i].cause);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_equivalent_notations_export_the_same_document),
        cmocka_unit_test_setup(test_error_message_names_the_cause, set_up_four_node_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
