/* Commands and documents take one path (docs/design/changes.md), so they must give the same results. */

#include "api/document/document.h"
#include "api_bench.h"
#include "base/heap.h"
#include "document/document.h"
#include "table/vip/serving.h"
#include "table/format.h"
#include "table/object_command.h"
#include "table/service/service_text.h"
#include "wire/command.h"

#define YAML_SIZE 2048

static struct api_note note;
static char reply_warnings[4096];

/* ------------------------------------------------------------------ the cluster */

static const struct value *peer_report;

static const struct value *get_peer_report(const void *ud, int node)
{
    return peer_report;
}

static unsigned list_one_name(const void *name, const char **ret, unsigned max)
{
    ret[0] = name;
    return 1;
}

static struct value *convert_node(struct value_arena *arena, const struct document_node *node)
{
    if (node->kind == DOCUMENT_SCALAR) {
        if (!node->quoted && (streq(node->text, "true") || streq(node->text, "false"))) {
            return value_bool(arena, streq(node->text, "true"));
        }
        if (!node->quoted && node->text[strspn(node->text, "0123456789")] == '\0') {
            return value_int(arena, strtoll(node->text, NULL, 10));
        }
        return value_string(arena, node->text);
    }
    struct value *container = node->kind == DOCUMENT_MAP ? value_map(arena) : value_array(arena);
    FOR_VALUES(item, node) {
        if (node->kind == DOCUMENT_MAP) {
            value_put(arena, container, item->key->text, convert_node(arena, item));
        } else {
            value_push(arena, container, convert_node(arena, item));
        }
    }
    return container;
}

static struct document *parse_yaml(const char *yaml)
{
    char error[DOCUMENT_ERROR_SIZE];
    struct document *document;

    if (document_parse("c.yaml", yaml, strlen(yaml), &document, error) != 0) {
        fail_msg("%s\n%s", error, yaml);
    }
    return document;
}

static struct value *make_value(struct bench *bench, const char *yaml)
{
    struct document *document = parse_yaml(yaml);
    struct value *value = convert_node(&bench->arena, document_root(document));

    document_free(document);
    return value;
}

/* Opens a cluster in the newest format. Only a and b have the subnet 10.88.0.0/24. Each host has the
 * interface "uplink", permits nginx.service, and has the program "Gate-way". */
static struct bench *open_bench(void)
{
    void *state;

    setup(&state);
    struct bench *bench = state;
    struct cluster *cluster = bench->cluster;
    cluster->table->format = FORMAT_LAST;
    cluster->table->settings = table_settings_default();
    cluster->table->settings.timing = cluster->table->timing;
    for (int node = 0; node < 2; node++) {
        struct link *link = &cluster->table->nodes[node].links[0];
        const char *address = FORMAT_TEMP("10.88.0.%d/24", node + 1);
        assert_int_equal(prefix_parse(address, &link->prefixes[link->n_prefixes++], NULL), 0);
    }
    struct report report = {.node = 1, .identity = 101, .run = CLUSTER_RUN, .n_links = 1, .version = "0.1.0"};
    report.links[0] = cluster->table->nodes[0].links[0];
    cluster_step(cluster, (struct event){.type = EV_LINKS, .report = &report});
    cluster->daemon.list_files = list_one_name;
    cluster->daemon.unit_listing = "nginx.service";
    cluster->daemon.program_listing = "Gate-way";
    cluster->daemon.interfaces = list_one_name;
    cluster->daemon.interfaces_ud = "uplink";
    cluster->daemon.report = get_peer_report;
    peer_report = make_value(bench, "{permitted_units: [nginx.service], interfaces: [uplink], programs: []}");
    return bench;
}

static void close_bench(struct bench *bench)
{
    void *state = bench;

    teardown(&state);
}

/* ------------------------------------------------------------------ requests */

enum request_flag
{
    FORCE = 1 << 0,
    DRY_RUN = 1 << 1,
};

static void commit_request(struct bench *bench, const struct api_view *view)
{
    struct command command;
    struct outcome outcome;

    if (api_command(view, &bench->request, "root", &bench->arena, &command, &bench->reply) != 0) {
        return;
    }
    if (bench->request.dry_run) {
        note.effects = api_trial(view, &command, &bench->arena, &outcome);
    } else {
        table_apply(bench->cluster->table, bench->cluster->table->applied + 1, &command, &outcome);
        cluster_step(bench->cluster, (struct event){.type = EV_APPLIED});
    }
    api_outcome(view, &bench->request, &outcome, &bench->arena, &bench->reply);
}

/* Serves a request, whose arguments or document are `yaml`. Its warnings are stored in `reply_warnings`. */
static enum control_code request(struct bench *bench, const char *op, unsigned flags, const char *yaml)
{
    struct api_view view = cluster_view(bench->cluster);
    struct document *document = api_has_document(op) ? parse_yaml(yaml) : NULL;
    struct buffer warnings = buffer_from_array(reply_warnings, sizeof reply_warnings);

    note = (struct api_note){.document = document, .arena = &bench->arena};
    view.note = &note;
    bench->request =
        (struct control_request){.id = bench->next_id++,
                                 .args = make_value(bench, document != NULL ? "{prune: true}" : yaml),
                                 .force = (flags & FORCE) != 0,
                                 .dry_run = (flags & DRY_RUN) != 0};
    TEXT_COPY(bench->request.op, op);
    if (api_kind(op) == API_CHANGE) {
        commit_request(bench, &view);
    } else {
        api_read(&view, &bench->request, &bench->arena, &bench->reply);
    }
    document_free(document);
    reply_warnings[0] = '\0';
    FOR_ITEMS(warning, result(bench, "warnings")) {
        buffer_print(&warnings, "%s\n", value_as_string(warning, ""));
    }
    return bench->reply.code;
}

static void require(struct bench *bench, const char *op, unsigned flags, const char *yaml)
{
    if (request(bench, op, flags, yaml) != CONTROL_DONE) {
        fail_msg("%s %s\n%s", op, yaml, bench->reply.error);
    }
}

/* The caller frees the text. */
static char *export_table(const struct bench *bench)
{
    return api_write_document_to_keep(bench->cluster->table).bytes;
}

static void assert_same_configuration(const struct bench *a, const struct bench *b)
{
    AUTO_FREE char *of_a = export_table(a);
    AUTO_FREE char *of_b = export_table(b);

    assert_string_equal(of_a, of_b);
}

static void assert_contains(const char *text, const char *part)
{
    if (text == NULL || strstr(text, part) == NULL) {
        fail_msg("expected \"%s\" in: %s", part, text != NULL ? text : "nothing");
    }
}

/* ------------------------------------------------------------------ every attribute, both ways */

/* How one kind of object is added by a command and by a document. The attributes follow these texts. */
struct kind_sample
{
    const char *section;
    const struct attribute *rows;
    int n_rows;
    const char *op;
    const char *args;
    const char *document;
};

#define BASE_VIPS "base: {address: 10.0.0.40/24, group: g}"
#define BASE_CHECKS "ok: {file: /ok}"

struct attribute_sample
{
    const char *section;
    const char *attribute;
    const char *valid;       /* attributes as a document has them */
    const char *invalid;     /* likewise, or NULL */
    const char *as_argument; /* `valid` as a request has it, if that differs */
};

#define AT "address: 10.0.0.50/24, "
#define CLOSED_POOL "vips: [base], ports: [\"80\"], to: [10.0.0.21], "
#define POOL CLOSED_POOL "allow: all, "
#define URL "http: \"https://127.0.0.1/\", "

/* clang-format off */
static const struct attribute_sample SAMPLES[] = {
    {"vips", "address", .valid = "address: 10.0.0.50/25", "address: 192.0.2.9/24"},
    {"vips", "dev", .valid = AT "dev: eth0", AT "dev: etho"},
    {"vips", "group", .valid = AT "group: g", AT "group: g, apart-from: [base]"},
    {"vips", "nodes", .valid = AT "nodes: [a, b]", "address: 10.88.0.50/24, nodes: [c]"},
    {"vips", "prefer", .valid = AT "nodes: [a], prefer: {a: 5, b: 7}", AT "prefer: {a: 70000}"},
    {"vips", "apart-from", .valid = AT "apart-from: [base]", AT "apart-from: [base, base]"},
    {"vips", "enabled", .valid = AT "enabled: false", AT "enabled: maybe"},
    {"vips", "probe", .valid = AT "probe: false", AT "probe: maybe"},
    {"vips", "conflict", .valid = AT "conflict: yield", AT "conflict: flee"},
    {"vips", "require", .valid = AT "require: [ok]", AT "require: [ok, ok]"},
    {"vips", "hooks", .valid = AT "hooks: {after-take: up}", AT "hooks: {after-take: /bin/sh}"},
    {"vips", "reset-connections", .valid = AT "reset-connections: false"},
    {"vips", "failback", .valid = AT "failback: never", AT "failback: sometimes"},
    {"vips", "track", .valid = AT "track: [uplink]", AT "track: [a/b]"},
    {"vips", "route", .valid = AT "route: [default via 10.0.0.254]", AT "route: [\"default via fd00::1\"]"},
    {"vips", "rule", .valid = AT "rule: [from 10.0.0.50 table 100]", AT "rule: [nonsense]"},
    {"vips", "source", .valid = AT "source: true"},
    {"vips", "vmac", .valid = AT "vmac: 7", AT "vmac: 300"},
    {"vips", "bgp", .valid = AT "bgp: true"},
    {"vips", "every-node", .valid = AT "bgp: true, every-node: true"},
    {"vips", "community", .valid = AT "community: [\"65000:1\"]", AT "community: [x]"},
    {"vips", "attach", .valid = AT "dev: eth0, attach: hcloud", AT "attach: /bin/sh"},
    {"vips", "unit", .valid = AT "unit: [nginx.service]", AT "unit: [../x]"},
    {"vips", "source-subnet", .valid = AT "source-subnet: true"},
    {"vips", "stateless", .valid = AT "stateless: true", AT "stateless: true, group: g"},
    {"vips", "ports", .valid = AT "ports: [80, 53/udp, 5000-5010/sctp]", AT "ports: []"},
    {"vips", "ignore-ports", .valid = AT "ignore-ports: [25, 5060/udp]", AT "ignore-ports: [none, 25]"},
    {"checks", "http", .valid = "http: \"http://127.0.0.1/\"", "http: ftp"},
    {"checks", "tcp", .valid = "tcp: \"127.0.0.1:80\"", "tcp: nowhere"},
    {"checks", "exec", .valid = "exec: test.sh", "exec: /bin/sh"},
    {"checks", "process", .valid = "process: nginx"},
    {"checks", "file", .valid = "file: /run/ok", "file: relative"},
    {"checks", "ping", .valid = "ping: gateway", "ping: somebody"},
    {"checks", "dns", .valid = "dns: example.org", "dns: example..org"},
    {"checks", "unit", .valid = "unit: nginx.service", "unit: ../x"},
    {"checks", "every", .valid = URL "every: 500ms", URL "every: 1ms"},
    {"checks", "timeout", .valid = URL "timeout: 200ms", URL "timeout: 1h"},
    {"checks", "fall", .valid = URL "fall: 7", URL "fall: 0"},
    {"checks", "rise", .valid = URL "rise: 7", URL "rise: 0"},
    {"checks", "weight", .valid = URL "weight: 7", URL "weight: 70000"},
    {"checks", "scope", .valid = URL "scope: node", URL "scope: world"},
    {"checks", "all-failed", .valid = URL "all-failed: release", URL "all-failed: cry"},
    {"checks", "role", .valid = URL "role: true"},
    {"checks", "host", .valid = URL "host: example.com", "file: /ok, host: example.com"},
    {"checks", "expect", .valid = URL "expect: fine", "file: /ok, expect: fine"},
    {"checks", "ca", .valid = URL "ca: own.pem", URL "ca: own.pem, insecure: true"},
    {"checks", "insecure", .valid = URL "insecure: true", "file: /ok, insecure: true"},
    {"services", "vips", .valid = POOL},
    {"services", "ports", .valid = "vips: [base], ports: [53/udp], to: [10.0.0.21], allow: all", "vips: [base], ports: [\"70000\"], to: [10.0.0.21], allow: all"},
    {"services", "to", .valid = "vips: [base], ports: [\"80\"], to: [\"10.0.0.21:81\"], allow: all", "vips: [base], ports: [\"80\"], to: [web1], allow: all"},
    {"services", "backup", .valid = POOL "backup: [10.0.0.22]", POOL "backup: [10.0.0.21]"},
    {"services", "mode", .valid = POOL "mode: dnat", POOL "mode: magic"},
    {"services", "sticky", .valid = POOL "sticky: client", POOL "sticky: glue"},
    {"services", "on-fail", .valid = POOL "on-fail: keep", POOL "on-fail: cry"},
    {"services", "all-failed", .valid = POOL "all-failed: refuse", POOL "all-failed: cry"},
    {"services", "allow", .valid = CLOSED_POOL "allow: [10.0.0.0/8]", CLOSED_POOL "allow: [friends]"},
    {"services", "check", .valid = POOL "check: {http: /up, fall: 5}", NULL, POOL "http: /up, fall: 5"},
    {"notifications", "mail", .valid = "mail: ops@example.com", "mail: a b"},
    {"notifications", "webhook", .valid = "webhook: \"http://127.0.0.1/x\"", "webhook: ftp"},
    {"notifications", "exec", .valid = "exec: page", "exec: /bin/sh"},
    {"notifications", "severity", .valid = "exec: page, severity: critical", "exec: page, severity: bad"},
    {"notifications", "vips", .valid = "exec: page, vips: [base]"},
    {"notifications", "groups", .valid = "exec: page, groups: [g]"},
    {"notifications", "nodes", .valid = "exec: page, nodes: [a]"},
};
/* clang-format on */

static const struct attribute_sample *find_sample(const char *section, const char *attribute)
{
    FOR_ALL(sample, SAMPLES) {
        if (streq(sample->section, section) && streq(sample->attribute, attribute)) {
            return sample;
        }
    }
    fail_msg("SAMPLES needs a row for the attribute %s in the section %s", attribute, section);
    return NULL;
}

/* An invalid value has a cause of its own in a document. */
static const char *get_general_cause(const struct bench *bench)
{
    return streq(bench->reply.cause, "invalid-document") ? "invalid-argument" : bench->reply.cause;
}

static void give_attribute_both_ways(const struct kind_sample *kind, const struct attribute_sample *sample)
{
    struct bench *by_command = open_bench();
    struct bench *by_document = open_bench();
    char args[YAML_SIZE];
    char document[YAML_SIZE];

    require(by_command, "apply", 0, "{checks: {" BASE_CHECKS "}, vips: {" BASE_VIPS "}}");
    require(by_document, "apply", 0, "{checks: {" BASE_CHECKS "}, vips: {" BASE_VIPS "}}");
    AUTO_FREE char *before = export_table(by_command);
    if (sample->invalid != NULL) {
        TEXT_PRINT(args, "%s%s}%s}", kind->args, sample->invalid, streq(kind->section, "vips") ? "]" : "");
        TEXT_PRINT(document, "%s%s}}}", kind->document, sample->invalid);
        if (request(by_command, kind->op, 0, args) == CONTROL_DONE ||
            request(by_document, "apply", 0, document) == CONTROL_DONE) {
            fail_msg("%s was accepted", sample->invalid);
        }
        assert_string_equal(get_general_cause(by_command), get_general_cause(by_document));
    }
    TEXT_PRINT(args, "%s%s}%s}", kind->args,
               sample->as_argument != NULL ? sample->as_argument : sample->valid,
               streq(kind->section, "vips") ? "]" : "");
    TEXT_PRINT(document, "%s%s}}}", kind->document, sample->valid);
    require(by_command, kind->op, FORCE, args);
    require(by_document, "apply", FORCE, document);
    assert_same_configuration(by_command, by_document);
    AUTO_FREE char *after = export_table(by_command);
    assert_string_not_equal(before, after);
    assert_contains(strstr(after, "\n  new: {"), sample->attribute);
    close_bench(by_command);
    close_bench(by_document);
}

static void test_each_attribute_has_the_same_effect_by_command_and_by_document(void **state)
{
    const struct kind_sample kinds[] = {
        {"vips", VIP_ATTRIBUTES, VIP_ATTRIBUTES_N, "vip.add", "{vips: [{name: new, ",
         "{vips: {" BASE_VIPS ", new: {"},
        {"checks", CHECK_ATTRIBUTES, CHECK_ATTRIBUTES_N, "check.add", "{name: new, check: {",
         "{checks: {" BASE_CHECKS ", new: {"},
        {"services", SERVICE_ATTRIBUTES, SERVICE_ATTRIBUTES_N, "service.add", "{name: new, set: {",
         "{services: {new: {"},
        {"notifications", RECEIVER_ATTRIBUTES, RECEIVER_KEYS_N, "notify.add", "{name: new, set: {",
         "{notifications: {new: {"},
    };

    FOR_ALL(kind, kinds) {
        for (const struct attribute *row = kind->rows; row < kind->rows + kind->n_rows;
             row = attribute_next_sibling(row)) {
            if (row->type != &ATTRIBUTE_NAME && row->type != &ATTRIBUTE_PINNED &&
                row->type != &ATTRIBUTE_MANAGER) {
                give_attribute_both_ways(kind, find_sample(kind->section, row->name));
            }
        }
    }
}

/* Applies a change as a list of one item, after its way through the log. */
static void apply_as_list(struct table *table, const struct object_change *change)
{
    static char bytes[4096];
    static alignas(max_align_t) char scratch[4 * sizeof(struct object_item)];
    struct command command = {.format = table->format};
    struct command decoded;
    struct object_item item;
    struct outcome outcome;
    size_t len;

    object_command_write_as_list(&command, table, change, &item);
    assert_int_equal(command_encode(&command, bytes, sizeof bytes, &len), 0);
    assert_int_equal(command_decode(bytes, len, scratch, sizeof scratch, &decoded), 0);
    table_apply(table, table->applied + 1, &decoded, &outcome);
    assert_int_equal(outcome.code, OUTCOME_DONE);
}

static void test_a_list_of_one_item_has_the_effect_of_a_released_command(void **state)
{
    static const struct
    {
        enum object_kind kind;
        const char *op;
        const char *yaml;
    } STEPS[] = {
        {OBJECT_SERVICE, "service.add", "{name: x, set: {" POOL "}}"},
        {OBJECT_NOTIFICATION, "notify.add", "{name: x, set: {exec: page}}"},
        {OBJECT_SERVICE, "service.set", "{name: x, set: {sticky: client}}"},
        {OBJECT_NOTIFICATION, "notify.set", "{name: x, set: {severity: critical}}"},
        {OBJECT_SERVICE, "service.del", "{name: x}"},
        {OBJECT_NOTIFICATION, "notify.del", "{name: x}"},
    };
    struct bench *by_command = open_bench();
    struct bench *by_list = open_bench();

    require(by_command, "apply", 0, "{vips: {" BASE_VIPS "}}");
    require(by_list, "apply", 0, "{vips: {" BASE_VIPS "}}");
    FOR_ALL(step, STEPS) {
        require(by_command, step->op, 0, step->yaml);
        struct object_change change = {.kind = step->kind,
                                       .name = "x",
                                       .spec = object_find(by_command->cluster->table, step->kind, "x")};
        if (change.spec == NULL) {
            change.is_deletion = true;
            change.spec = object_find(by_list->cluster->table, step->kind, "x");
        }
        apply_as_list(by_list->cluster->table, &change);
        assert_same_configuration(by_command, by_list);
    }
    close_bench(by_command);
    close_bench(by_list);
}

/* ------------------------------------------------------------------ objections */

static void test_what_one_way_has_accepted_gets_a_warning(void **state)
{
    static const struct
    {
        const char *attributes;
        enum control_code command_code;
        const char *position;
        const char *message;
    } CASES[] = {
        {"address: 10.88.0.50/24, nodes: [a, b, c]", CONTROL_DONE, "1:45", "node c cannot hold VIP db"},
        {"address: 10.88.0.50/24, prefer: {c: 1}", CONTROL_DONE, "1:46", "node c cannot hold VIP db"},
        {AT "nodes: [a], prefer: {b: 1}", CONTROL_DONE, "1:57", "node b is preferred, but is not among"},
        {AT "bgp: true", CONTROL_UNSAFE, "1:42", "is in the subnet of node a"},
        {AT "every-node: true", CONTROL_UNSAFE, "1:49", "only a VIP that is announced by BGP"},
        {"address: 192.0.2.9/32, bgp: true", CONTROL_UNSAFE, "1:42", "the nodes have no AS number"},
        {"address: 192.0.2.9/32, attach: hcloud", CONTROL_UNSAFE, "1:23", "has a default route"},
        {AT "unit: [ngnix.service]", CONTROL_DONE, "1:43", "did you mean \"nginx.service\"?"},
    };
    char yaml[YAML_SIZE];

    FOR_ALL(row, CASES) {
        struct bench *bench = open_bench();

        TEXT_PRINT(yaml, "{vips: [{name: db, %s}]}", row->attributes);
        assert_int_equal(request(bench, "vip.add", DRY_RUN, yaml), row->command_code);
        assert_contains(row->command_code == CONTROL_DONE ? reply_warnings : bench->reply.error,
                        row->message);
        TEXT_PRINT(yaml, "{vips: {db: {%s}}}", row->attributes);
        for (int i = 0; i < 3; i++) {
            require(bench, i == 0 ? "diff" : "apply", i == 1 ? DRY_RUN : 0, yaml);
            assert_contains(reply_warnings, FORMAT_TEMP("c.yaml:%s: warning: ", row->position));
            assert_contains(reply_warnings, row->message);
        }
        require(bench, "apply", 0, yaml);
        assert_false(value_as_bool(result(bench, "changed"), true));
        close_bench(bench);
    }
}

static void test_a_filter_with_an_unknown_name(void **state)
{
    struct bench *bench = open_bench();

    assert_int_equal(request(bench, "notify.add", 0, "{name: n, set: {exec: page, vips: [wbe]}}"),
                     CONTROL_NOT_FOUND);
    require(bench, "apply", 0, "{vips: {web: {" AT "}}, notifications: {n: {exec: page, vips: [web, wbe]}}}");
    assert_contains(reply_warnings, "there is no VIP \"wbe\"; did you mean \"web\"?");
    assert_int_equal(result(bench, "warnings")->n, 1);
    close_bench(bench);
}

static void test_only_what_changes_is_reviewed(void **state)
{
    struct bench *bench = open_bench();

    assert_int_equal(request(bench, "apply", 0, "{vips: {x: {address: 192.0.2.9/24}}}"), CONTROL_UNSAFE);
    require(bench, "diff", 0, "{vips: {x: {address: 192.0.2.9/24}}}");
    assert_contains(text(bench->reply.result, "unsafe"), "c.yaml:1:22: no node has an interface");
    require(bench, "apply", FORCE, "{vips: {x: {address: 192.0.2.9/24}}}");
    require(bench, "apply", 0, "{vips: {x: {address: 192.0.2.9/24, prefer: {a: 1}}}}");
    require(bench, "apply", 0, "{vips: {x: {address: 192.0.2.9/24}, y: {address: 10.88.0.9/24, group: g}}}");
    assert_string_equal(reply_warnings, "");
    require(bench, "apply", 0, "{groups: {g: {prefer: {c: 1}}}}");
    assert_contains(reply_warnings, "c.yaml:1:23: warning: node c cannot hold VIP y");
    close_bench(bench);
}

static void test_a_named_node_overrides_the_star(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "vip.add", 0, "{vips: [{name: x, " AT "prefer: {\"*\": 100, a: 200}}]}");
    AUTO_FREE char *exported = export_table(bench);
    assert_contains(exported, "prefer: {a: 200, b: 100, c: 100}");
    close_bench(bench);
}

/* Applies a document with the checks PREFIX0, PREFIX1 and so on, and a VIP that requires the last one. */
static enum control_code apply_checks(struct bench *bench, const char *prefix, int n)
{
    char yaml[YAML_SIZE];
    struct buffer document = buffer_from_array(yaml, sizeof yaml);

    buffer_print(&document, "vips: {base: {address: 10.0.0.40/24, require: [%s%d]}}\nchecks:\n", prefix,
                 n - 1);
    for (int i = 0; i < n; i++) {
        buffer_print(&document, "  %s%d: {file: /%s}\n", prefix, i, prefix);
    }
    return request(bench, "apply", FORCE, yaml);
}

static void test_the_limit_of_checks_judges_the_result(void **state)
{
    struct bench *bench = open_bench();
    struct bench *fresh = open_bench();

    assert_int_equal(apply_checks(bench, "old", CHECKS_MAX), CONTROL_DONE);
    assert_int_not_equal(apply_checks(bench, "new", CHECKS_MAX + 1), CONTROL_DONE);
    assert_int_equal(apply_checks(bench, "new", CHECKS_MAX), CONTROL_DONE);
    assert_int_equal(apply_checks(fresh, "new", CHECKS_MAX), CONTROL_DONE);
    assert_same_configuration(bench, fresh);
    close_bench(bench);
    close_bench(fresh);
}

static enum control_code apply_tracking_vips(struct bench *bench, const char *prefix, int n)
{
    char yaml[YAML_SIZE];
    struct buffer document = buffer_from_array(yaml, sizeof yaml);

    buffer_append(&document, "vips:\n");
    for (int i = 0; i < n; i++) {
        buffer_print(&document, "  v%d: {address: 10.0.0.%d/24, track: [%s%d]}\n", i, 50 + i, prefix, i);
    }
    return request(bench, "apply", FORCE, yaml);
}

static void test_the_limit_of_tracked_interfaces_judges_the_result(void **state)
{
    struct bench *bench = open_bench();

    assert_int_not_equal(apply_tracking_vips(bench, "old", TRACKED_MAX + 1), CONTROL_DONE);
    assert_contains(bench->reply.error, "can track at most");
    assert_int_equal(apply_tracking_vips(bench, "old", TRACKED_MAX), CONTROL_DONE);
    assert_int_equal(apply_tracking_vips(bench, "new", TRACKED_MAX), CONTROL_DONE);
    close_bench(bench);
}

static void test_many_warnings_are_counted(void **state)
{
    struct bench *bench = open_bench();
    char yaml[YAML_SIZE];
    struct buffer document = buffer_from_array(yaml, sizeof yaml);

    buffer_append(&document, "vips:\n");
    for (int i = 0; i < 25; i++) {
        buffer_print(&document, "  v%d: {address: 10.88.0.%d/24, nodes: [a, c]}\n", i, 50 + i);
    }
    require(bench, "apply", 0, yaml);
    assert_int_equal(result(bench, "warnings")->n, 21);
    assert_contains(reply_warnings, "not shown (5)");
    close_bench(bench);
}

static void test_a_serving_vip_is_protected(void **state)
{
    static const struct
    {
        const char *attributes;
        const char *cause;
    } MISTAKES[] = {
        {"unit: [ngnix.service]", "unit-not-permitted"},
        {"unit: [nginx.service, exporter.service]", "unit-not-permitted"},
        {"track: [uplnk]", "no-interface"},
        {"attach: hclod", "program-not-installed"},
        {"bgp: true", "bgp-not-usable"},
    };
    char args[YAML_SIZE];
    char document[YAML_SIZE];

    FOR_ALL(mistake, MISTAKES) {
        struct bench *bench = open_bench();

        require(bench, "apply", 0, "{vips: {app: {" AT "nodes: [b]}}}");
        cluster_pass(bench->cluster, 1000);
        TEXT_PRINT(args, "{vips: [app], set: {%s}}", mistake->attributes);
        TEXT_PRINT(document, "{vips: {app: {" AT "nodes: [b], %s}}}", mistake->attributes);
        assert_int_equal(request(bench, "vip.set", 0, args), CONTROL_UNSAFE);
        assert_string_equal(bench->reply.cause, mistake->cause);
        assert_int_equal(request(bench, "apply", 0, document), CONTROL_UNSAFE);
        assert_string_equal(bench->reply.cause, mistake->cause);
        require(bench, "vip.set", FORCE | DRY_RUN, args);
        require(bench, "vip.set", DRY_RUN, "{vips: [app], set: {unit: [nginx.service], track: [uplink]}}");

        /* A VIP that does not serve has nothing to lose. */
        require(bench, "vip.disable", 0, "{vips: [app]}");
        cluster_pass(bench->cluster, 1000);
        require(bench, "apply", 0, document);
        assert_string_not_equal(reply_warnings, "");
        close_bench(bench);
    }
}

static void test_a_misspelt_hook_does_not_replace_one_that_works(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "apply", 0,
            "{groups: {g: {hooks: {after-take: Gate-way}}}, vips: {app: {" AT "group: g}}}");
    cluster_pass(bench->cluster, 1000);
    assert_int_equal(request(bench, "vip.set", 0, "{vips: [app], set: {hooks: {after-take: Gate-wy}}}"),
                     CONTROL_UNSAFE);
    assert_string_equal(bench->reply.cause, "program-not-installed");
    assert_contains(bench->reply.error, "did you mean \"Gate-way\"?");
    assert_true(bench->reply.retry && bench->reply.is_retry_brief);
    assert_int_equal(request(bench, "apply", 0, "{groups: {g: {hooks: {after-take: Gate-wy}}}}"),
                     CONTROL_UNSAFE);
    assert_string_equal(bench->reply.cause, "program-not-installed");

    require(bench, "vip.set", 0, "{vips: [app], set: {hooks: {after-release: later}}}");
    assert_contains(reply_warnings, "cannot run its after-release hook yet");
    require(bench, "vip.set", 0, "{vips: [app], set: {hooks: {after-release: Gate-way}}}");
    assert_string_equal(reply_warnings, "");
    require(bench, "vip.set", FORCE, "{vips: [app], set: {hooks: {after-take: Gate-wy}}}");
    close_bench(bench);
}

static struct bench *open_bench_with_check_program(void)
{
    struct bench *bench = open_bench();

    bench->cluster->daemon.check_listing = "probe";
    bench->cluster->daemon.check_file_listing = "probe";
    peer_report = make_value(bench, "{check_programs: [probe], check_files: [probe]}");
    return bench;
}

static void test_a_misspelt_file_does_not_break_a_check_that_is_in_use(void **state)
{
    static const char *const MISTAKES[][2] = {
        {"check.set", "{name: c, check: {exec: prob}}"},
        {"check.add", "{name: d, check: {exec: prob, scope: node, all-failed: release}}"},
        {"check.set", "{name: c, check: {http: \"https://10.0.0.1/\", ca: prob}}"},
        {"vip.set", "{vips: [app], set: {require: [c, broken]}}"},
        {"apply", "{groups: {g: {require: [broken]}}}"},
        {"apply",
         "{checks: {c: {exec: prob, all-failed: release}, broken: {exec: prob, all-failed: release}}}"},
    };

    FOR_ALL(mistake, MISTAKES) {
        struct bench *bench = open_bench_with_check_program();

        require(bench, "apply", 0, "{vips: {app: {" AT "group: g}}}");
        cluster_pass(bench->cluster, 1000);
        require(bench, "check.add", 0, "{name: broken, check: {exec: prob, all-failed: release}}");
        require(bench, "check.add", 0, "{name: c, check: {exec: probe, all-failed: release}}");
        require(bench, "vip.set", 0, "{vips: [app], set: {require: [c]}}");
        assert_string_equal(reply_warnings, "");
        request(bench, (*mistake)[0], 0, (*mistake)[1]);
        assert_contains(bench->reply.error, "would stop serving");
        assert_string_equal(bench->reply.cause, "program-not-installed");
        assert_contains(bench->reply.error, "did you mean \"probe\"?");
        require(bench, (*mistake)[0], FORCE, (*mistake)[1]);
        close_bench(bench);
    }
}

static void test_a_misspelt_check_is_refused_only_where_it_stops_a_service(void **state)
{
    struct bench *bench = open_bench_with_check_program();

    require(bench, "apply", 0, "{vips: {app: {" AT "}}}");
    cluster_pass(bench->cluster, 1000);
    require(bench, "service.add", 0,
            "{name: s, set: {vips: [app], ports: [\"80\"], to: [10.0.0.21], allow: all}}");
    assert_int_equal(
        request(bench, "service.set", 0, "{name: s, set: {all-failed: refuse, check: {exec: prob}}}"),
        CONTROL_UNSAFE);
    require(bench, "service.set", DRY_RUN, "{name: s, set: {check: {exec: prob}}}");
    assert_contains(reply_warnings, "cannot pass its checks yet");
    require(bench, "check.add", 0, "{name: d, check: {exec: prob, scope: node}}");
    assert_contains(reply_warnings, "cannot pass its checks yet");
    close_bench(bench);
}

static void test_closing_a_listed_port_gets_a_warning(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "apply", 0, "{vips: {app: {" AT "}}}");
    cluster_pass(bench->cluster, 1000);
    require(bench, "vip.set", 0, "{vips: [app], set: {ports: [53/udp, 8000-8099]}}");
    assert_string_equal(reply_warnings, "");
    require(bench, "vip.set", DRY_RUN, "{vips: [app], set: {ports: [\"53\", 8000-8098]}}");
    assert_contains(reply_warnings, "no longer lists 53/udp,8000-8099, so");
    require(bench, "apply", DRY_RUN, "{vips: {app: {" AT "ports: [53, 8000-8099]}}}");
    assert_contains(reply_warnings, "no longer lists 53/udp, so");
    require(bench, "vip.set", 0, "{vips: [app], set: {ports: [53/udp, 8000-8049, 8050-9000]}}");
    assert_string_equal(reply_warnings, "");
    close_bench(bench);
}

static void learn_port(struct bench *bench, bool is_udp, uint16_t number, enum port_sign sign)
{
    const struct table *table = bench->cluster->table;
    const struct vip *vip = &table->vips[0];
    const struct port_update update = {.moved = vip->moved, .number = number, .is_udp = is_udp, .sign = sign};

    cluster_entry(bench->cluster,
                  &(struct command){.type = COMMAND_PORTS,
                                    .ports = {vip->owner, table->nodes[vip->owner].id, 1, &update}});
}

static void test_a_change_that_cuts_clients_off_needs_force(void **state)
{
    static const struct
    {
        const char *op;
        const char *change;
        const char *lost; /* NULL if the change is safe */
    } CASES[] = {
        {"vip.set", "{vips: [app], set: {ports: [\"80\", \"53\"]}}", "53/udp"},
        {"apply", "{vips: {app: {" AT "ports: [80, 53]}}}", "53/udp"},
        {"apply", "{vips: {renamed: {" AT "ports: [53/udp]}}}", "80/tcp"},
        {"apply", "{vips: {app: {address: 10.0.0.177/24}}}", "53/udp, 80/tcp"},
        {"vip.set", "{vips: [app], set: {dev: eth1}}", "53/udp, 80/tcp"},
        {"vip.set", "{vips: [app], set: {dev: eth0}}", NULL},
        {"vip.set", "{vips: [app], set: {ports: [1-100, 53/udp]}}", NULL},
        {"apply", "{vips: {old: {" AT "}, app: {address: 10.0.0.177/24}}}", NULL},
        {"apply", "{vips: {other: {address: 10.0.0.177/24}}}", NULL},
        {"apply", "{vips: {app: {" AT "ports: [1], enabled: false}}}", NULL},
        {"vip.del", "{vips: [app]}", NULL},
    };
    struct bench *bench = open_bench();

    require(bench, "apply", 0, "{vips: {app: {" AT "}}}");
    cluster_pass(bench->cluster, 1000);
    learn_port(bench, false, 80, PORT_SIGN_CLIENT_ANSWERED);
    learn_port(bench, true, 53, PORT_SIGN_NONE);
    learn_port(bench, false, 8080, PORT_SIGN_NO_SOCKET);
    struct node *owner = &bench->cluster->table->nodes[bench->cluster->table->vips[0].owner];
    owner->links[owner->n_links++] = (struct link){.name = "eth1", .up = true};
    FOR_ALL(each, CASES) {
        if (each->lost == NULL) {
            require(bench, each->op, DRY_RUN, each->change);
            continue;
        }
        assert_int_equal(request(bench, each->op, 0, each->change), CONTROL_UNSAFE);
        assert_contains(bench->reply.error, each->lost);
        require(bench, each->op, FORCE | DRY_RUN, each->change);
        assert_contains(reply_warnings, each->lost);
    }
    close_bench(bench);
}

static const struct api_service_report *get_service_report(const void *report, int node, int service)
{
    return report;
}

#define SHOP "vips: [app], ports: [80, 443], to: [10.0.0.21, 10.0.0.22], allow: [10.77.0.0/16]"

enum shop_verdict
{
    SHOP_ACCEPTED,
    SHOP_GUARDED,
    SHOP_REFUSED,
};

/* Changes a service whose first backend works, and whose second one fails. */
static enum shop_verdict change_shop(const char *op, const char *change, unsigned flags, bool is_busy)
{
    struct bench *bench = open_bench();
    const struct table *table = bench->cluster->table;
    const struct service *shop = &table->services[0];

    require(bench, "apply", 0, "{vips: {app: {" AT "}}, services: {s: {" SHOP "}}}");
    cluster_pass(bench->cluster, 1000);
    const struct api_service_report report = {
        .created = shop->created,
        .changed = shop->changed,
        .checked = shop->changed,
        .is_busy = is_busy,
        .n = 2,
        .backends =
            {{.at = shop->backends[0].at, .verdict = API_BACKEND_PASSES, .why = "ok"},
             {.at = shop->backends[1].at, .verdict = API_BACKEND_FAILS, .failing = true, .why = "no"}},
    };
    const struct api_services services = {.ud = &report, .of = get_service_report};
    uint64_t revision = table->revision;
    enum shop_verdict verdict = SHOP_REFUSED;

    bench->cluster->daemon.services = &services;
    if (request(bench, op, flags, change) != CONTROL_UNSAFE) {
        assert_int_equal(bench->reply.code, CONTROL_DONE);
        verdict = last_apply_is_open(table) ? SHOP_GUARDED : SHOP_ACCEPTED;
    }
    if (verdict == SHOP_GUARDED) {
        assert_true(value_get_bool(result(bench, "wait"), "guarded", false));
        assert_int_equal(table->last_apply.previous, revision);
        assert_int_equal(table->kept[(table->n_kept - 1) % KEPT_MAX].revision, revision);
        require(bench, "revisions", 0, "{}");
        assert_int_equal(value_get_bool(result(bench, "last_apply"), "is_current", false),
                         streq(op, "apply"));
    }
    close_bench(bench);
    return verdict;
}

static void test_a_change_of_a_busy_service_is_refused_or_guarded_if_it_may_cut_clients_off(void **state)
{
    static const struct
    {
        const char *op;
        const char *change;
        enum shop_verdict verdict;
    } CASES[] = {
        {"service.set", "{name: s, set: {to: [10.0.0.31]}}", SHOP_GUARDED},
        {"service.set", "{name: s, set: {to: [\"10.0.0.21:81\"]}}", SHOP_GUARDED},
        {"service.set", "{name: s, remove: [10.0.0.21]}", SHOP_GUARDED},
        {"service.set", "{name: s, remove: [10.0.0.22]}", SHOP_ACCEPTED},
        {"service.set", "{name: s, add: [10.0.0.31]}", SHOP_ACCEPTED},
        {"service.set", "{name: s, set: {mode: dnat}}", SHOP_GUARDED},
        {"service.set", "{name: s, set: {allow: [10.78.0.0/16]}}", SHOP_ACCEPTED},
        {"service.set", "{name: s, set: {allow: [10.77.0.0/24], to: [10.0.0.31]}}", SHOP_GUARDED},
        {"service.set", "{name: s, set: {allow: [10.0.0.0/8]}}", SHOP_ACCEPTED},
        {"service.set", "{name: s, set: {http: /up}}", SHOP_GUARDED},
        {"service.set", "{name: s, set: {fall: 5}}", SHOP_ACCEPTED},
        {"service.set", "{name: s, set: {ports: [\"80\"]}}", SHOP_REFUSED},
        {"service.set", "{name: s, set: {ports: [80/udp, 443/udp]}}", SHOP_REFUSED},
        {"service.set", "{name: s, set: {ports: [80-90, \"443\"]}}", SHOP_ACCEPTED},
        {"service.del", "{name: s}", SHOP_ACCEPTED},
        {"apply", "{services: {}}", SHOP_ACCEPTED},
        {"apply", "{services: {renamed: {" SHOP "}}}", SHOP_ACCEPTED},
        {"apply", "{services: {}, vips: {}}", SHOP_ACCEPTED},
        {"apply", "{services: {s: {vips: [app], ports: [80, 443], to: [10.0.0.31], allow: all}}}",
         SHOP_GUARDED},
    };

    FOR_ALL(each, CASES) {
        if (change_shop(each->op, each->change, 0, true) != each->verdict) {
            fail_msg("%s %s", each->op, each->change);
        }
        if (each->verdict != SHOP_ACCEPTED) {
            assert_int_equal(change_shop(each->op, each->change, FORCE, true), SHOP_ACCEPTED);
            assert_int_equal(change_shop(each->op, each->change, 0, false), SHOP_ACCEPTED);
        }
    }
}

static void report_check(struct bench *bench, bool passes)
{
    const struct table *table = bench->cluster->table;
    int8_t owner = table->vips[0].owner;
    const struct command command = {.type = COMMAND_HEALTH,
                                    .health = {.node = owner,
                                               .id = table->nodes[owner].id,
                                               .checks = table->checks_index,
                                               .passing = passes,
                                               .failing = !passes}};
    struct outcome outcome;

    table_apply(bench->cluster->table, table->applied + 1, &command, &outcome);
    assert_int_equal(outcome.code, OUTCOME_DONE);
}

static void test_answered_clients_refute_only_a_check_that_has_never_passed(void **state)
{
    struct bench *bench = open_bench();
    const struct table *table = bench->cluster->table;
    struct condition fault;

    require(bench, "apply", 0, "{vips: {app: {" AT "}}}");
    cluster_pass(bench->cluster, 1000);
    learn_port(bench, false, 80, PORT_SIGN_CLIENT_ANSWERED);
    require(bench, "apply", 0,
            "{checks: {c: {file: /x, all-failed: release}}, vips: {app: {" AT "require: [c]}}}");
    report_check(bench, false);
    assert_false(serving_find_condition(table, 0, &fault));
    assert_true(table_may_own(table, table->vips[0].owner, &table->vips[0]));

    report_check(bench, true);
    report_check(bench, false);
    assert_true(serving_find_condition(table, 0, &fault));
    assert_false(table_may_own(table, table->vips[0].owner, &table->vips[0]));
    close_bench(bench);
}

static void test_a_working_service_refutes_a_check_that_has_never_passed(void **state)
{
    struct bench *bench = open_bench();
    struct table *table = bench->cluster->table;
    struct condition fault;

    require(bench, "apply", 0, "{vips: {app: {" AT "}}, services: {s: {" SHOP "}}}");
    cluster_pass(bench->cluster, 1000);
    require(bench, "apply", 0, "{checks: {c: {file: /x}}, vips: {app: {" AT "require: [c]}}}");
    report_check(bench, false);
    assert_false(serving_find_condition(table, 0, &fault));

    table->services[0].backends[0].has_failed = true;
    table->services[0].backends[1].draining = true;
    assert_true(serving_find_condition(table, 0, &fault));
    assert_int_equal(fault.kind, CONDITION_CHECK_FAILS);
    close_bench(bench);
}

static void test_the_end_of_early_moves_gets_a_warning(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "apply", 0, "{vips: {app: {" AT "stateless: true}}}");
    cluster_pass(bench->cluster, 1000);
    require(bench, "apply", DRY_RUN, "{vips: {app: {" AT "stateless: true, probe: false}}}");
    assert_string_equal(reply_warnings, "");
    require(bench, "apply", DRY_RUN,
            "{vips: {app: {" AT "stateless: true}}, "
            "services: {s: {vips: [app], ports: [25], to: [10.0.0.200], allow: all}}}");
    assert_contains(reply_warnings, "early moves");
    close_bench(bench);
}

static void test_a_new_target_of_a_releasing_check_gets_a_warning(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "apply", 0, "{vips: {app: {" AT "}}}");
    cluster_pass(bench->cluster, 1000);
    require(bench, "check.add", 0,
            "{name: c, check: {tcp: \"127.0.0.1:80\", all-failed: release, scope: node}}");
    require(bench, "check.set", 0, "{name: c, check: {fall: 5}}");
    assert_string_equal(reply_warnings, "");
    require(bench, "check.set", DRY_RUN, "{name: c, check: {tcp: \"127.0.0.1:8\"}}");
    assert_contains(reply_warnings, "VIP app goes down if check c fails on all its nodes");
    close_bench(bench);
}

static void test_a_node_without_a_report_may_have_any_unit(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "apply", 0, "{vips: {app: {" AT "}}}");
    cluster_pass(bench->cluster, 1000);
    peer_report = NULL;
    require(bench, "vip.set", 0, "{vips: [app], set: {unit: [other.service]}}");
    close_bench(bench);
}

static void test_a_mistyped_keyword_is_no_arbiter(void **state)
{
    struct bench *bench = open_bench();

    assert_int_equal(request(bench, "apply", 0, "{settings: {arbiter: Auto}}"), CONTROL_UNSAFE);
    assert_contains(bench->reply.error, "did you mean \"auto\"?");
    assert_int_equal(request(bench, "settings.set", 0, "{arbiter: gateway.}"), CONTROL_UNSAFE);
    require(bench, "settings.set", 0, "{arbiter: gateway}");
    require(bench, "settings.set", 0, "{arbiter: Gate-way}");
    require(bench, "settings.set", 0, "{arbiter: etcd}");
    require(bench, "settings.set", FORCE, "{arbiter: Auto}");
    require(bench, "apply", 0, "{settings: {arbiter: Auto, failback: auto}}");
    close_bench(bench);
}

static void test_a_group_becomes_stateless_as_a_whole(void **state)
{
    struct bench *bench = open_bench();
    const struct table *table = bench->cluster->table;

    require(bench, "apply", 0,
            "{vips: {x: {" AT "group: g}, y: {address: \"fe80::5/64\", dev: eth0, group: g}, "
            "z: {address: 10.0.0.51/24}}}");
    assert_int_equal(request(bench, "vip.set", 0, "{vips: [x], set: {stateless: true}}"), CONTROL_USAGE);
    assert_contains(bench->reply.hint, "vipctl group set");
    require(bench, "group.set", 0, "{name: g, set: {stateless: true}}");
    FOR_VIPS(slot, vip, table) {
        assert_int_equal(vip->settings.stateless, !streq(vip->name, "z"));
    }
    require(bench, "group.set", 0, "{name: g, set: {stateless: true}}");
    assert_false(value_as_bool(result(bench, "changed"), true));
    require(bench, "group.set", 0, "{name: g, set: {stateless: false}}");
    assert_false(table->vips[table_vip_by_name(table, "y")].settings.stateless);
    assert_int_equal(request(bench, "group.set", 0, "{name: g, set: {dev: eth0}}"), CONTROL_USAGE);
    close_bench(bench);
}

/* ------------------------------------------------------------------ managed objects */

#define MANAGED "managed-by: robot"
#define OWN_OBJECTS "{checks: {" BASE_CHECKS "}, vips: {" BASE_VIPS "}}"

/* Adds the check mc, the VIP mv and the service ms. */
static void add_managed_objects(struct bench *bench)
{
    require(bench, "check.add", 0, "{name: mc, check: {file: /ok, " MANAGED "}}");
    require(bench, "vip.add", 0,
            "{vips: [{name: mv, address: 10.0.0.60/24, require: [mc], group: mg, vmac: 9, " MANAGED "}]}");
    require(bench, "service.add", 0,
            "{name: ms, set: {vips: [mv], ports: [\"80\"], to: [10.0.0.21], allow: all, " MANAGED "}}");
}

static void test_managed_objects_are_no_configuration(void **state)
{
    struct bench *bench = open_bench();
    const struct table *table = bench->cluster->table;

    require(bench, "apply", 0, OWN_OBJECTS);
    AUTO_FREE char *before = export_table(bench);
    uint64_t revision = table->revision;
    add_managed_objects(bench);
    require(bench, "vip.add", 0, "{vips: [{name: mw, address: 10.0.0.61/24, " MANAGED "}]}");
    require(bench, "vip.set", 0, "{vips: [mv], set: {nodes: [a]}}");
    require(bench, "vip.disable", 0, "{vips: [mv, mw]}");
    require(bench, "check.set", 0, "{name: mc, check: {fall: 9}}");
    require(bench, "service.set", 0, "{name: ms, set: {sticky: client}}");
    AUTO_FREE char *after = export_table(bench);
    assert_string_equal(before, after);
    require(bench, "diff", 0, before);
    assert_false(value_as_bool(result(bench, "differs"), true));
    assert_int_equal(table->revision, revision);

    require(bench, "apply", 0, "{checks: {}, groups: {}, vips: {}, services: {}}");
    assert_int_equal(table_vip_by_name(table, "base"), SLOT_NONE);
    revision = table->revision;
    require(bench, "check.show", 0, "{name: mc}");
    assert_string_equal(text(bench->reply.result, "managed_by"), "robot");
    require(bench, "service.show", 0, "{name: ms}");
    assert_string_equal(text(bench->reply.result, "managed_by"), "robot");
    require(bench, "service.del", 0, "{name: ms}");
    require(bench, "vip.del", 0, "{vips: [mv, mw]}");
    require(bench, "check.del", 0, "{name: mc}");
    assert_int_equal(table->revision, revision);
    close_bench(bench);
}

static void test_a_vip_loses_its_last_role_check_only_by_force(void **state)
{
#define CHECKS "checks: {ok: {file: /ok}, p: {file: /p, role: true}, q: {file: /q, role: true}}"
    static const struct
    {
        const char *op;
        const char *yaml;
        bool is_unsafe;
    } CASES[] = {
        {"vip.set", "{vips: [db], set: {require: [ok]}}", true},
        {"vip.set", "{vips: [db], set: {require: [ok, q]}}", false},
        {"vip.del", "{vips: [db]}", false},
        {"check.set", "{name: p, check: {role: false}}", true},
        {"check.set", "{name: p, check: {weight: 5}}", true},
        {"vip.set", "{vips: [member], set: {group: h}}", true},
        {"apply", "{" CHECKS ", vips: {db: {address: 10.0.0.40/24, require: [ok]}}}", true},
        {"apply", "{groups: {g: {require: [ok]}}}", true},
    };

    FOR_ALL(row, CASES) {
        struct bench *bench = open_bench();

        require(bench, "apply", 0,
                "{" CHECKS ", groups: {g: {require: [q]}}, vips: {db: {address: 10.0.0.40/24, require: [p]}, "
                "member: {address: 10.0.0.41/24, group: g}}}");
        if (row->is_unsafe) {
            assert_int_equal(request(bench, row->op, 0, row->yaml), CONTROL_UNSAFE);
            assert_contains(bench->reply.error, "role check");
        }
        require(bench, row->op, row->is_unsafe ? FORCE : 0, row->yaml);
        close_bench(bench);
    }
#undef CHECKS
}

static void test_a_restored_pin_does_not_end_the_bar_of_a_stopped_server(void **state)
{
    struct bench *bench = open_bench();
    struct table *table = bench->cluster->table;

    require(bench, "apply", 0,
            "{checks: {p: {file: /p, role: true}}, vips: {db: {address: 10.0.0.40/24, require: [p]}}}");
    struct check *check = &table->checks[table_check_by_name(table, "p")];
    check->failing = 1;
    check->bar.barred = 1;
    assert_int_equal(request(bench, "vip.move", FORCE, "{vips: [db], to: a, restore: true}"), CONTROL_UNSAFE);
    assert_int_equal(check->bar.barred, 1);
    require(bench, "check.unbar", 0, "{name: p, node: a}");
    assert_int_equal(check->bar.barred, 0);
    close_bench(bench);
}

static void test_entering_or_leaving_the_configuration_is_a_revision(void **state)
{
    static const char *const CHANGES[][2] = {
        {"service.set", "{name: s, set: {" MANAGED "}}"},
        {"vip.set", "{vips: [base], set: {" MANAGED "}}"},
        {"check.set", "{name: ok, check: {" MANAGED "}}"},
        {"check.set", "{name: ok, check: {managed-by: none}}"},
        {"vip.set", "{vips: [base], set: {managed-by: \"\"}}"},
        {"service.set", "{name: s, set: {managed-by: \"\"}}"},
    };
    struct bench *bench = open_bench();

    require(bench, "apply", 0,
            "{checks: {" BASE_CHECKS "}, vips: {" BASE_VIPS "}, services: {s: {" POOL "}}}");
    AUTO_FREE char *before = export_table(bench);
    for (size_t i = 0; i < countof(CHANGES); i++) {
        uint64_t revision = bench->cluster->table->revision;

        require(bench, CHANGES[i][0], 0, CHANGES[i][1]);
        assert_true(bench->cluster->table->revision > revision);
    }
    AUTO_FREE char *after = export_table(bench);
    assert_string_equal(before, after);
    close_bench(bench);
}

static void test_the_configuration_cannot_use_or_break_a_managed_object(void **state)
{
    static const struct
    {
        const char *op;
        const char *yaml;
        const char *cause;
    } CASES[] = {
        {"apply", "{vips: {" BASE_VIPS ", mv: {" AT "}}}", "name-in-use"},
        {"apply", "{vips: {" BASE_VIPS ", x: {address: 10.0.0.60/24}}}", "address-in-use"},
        {"apply", "{vips: {" BASE_VIPS ", x: {" AT "vmac: 9}}}", "address-in-use"},
        {"apply", "{checks: {" BASE_CHECKS ", mc: {file: /ok}}}", "name-in-use"},
        {"apply", "{services: {ms: {" POOL "}}}", "name-in-use"},
        {"apply", "{checks: {}, vips: {" BASE_VIPS "}}", "still-in-use"},
        {"apply", "{vips: {}, services: {}}", "still-in-use"},
        {"apply", "{checks: {" BASE_CHECKS "}, vips: {" BASE_VIPS ", x: {" AT "require: [mc]}}}", "conflict"},
        {"apply", "{vips: {" BASE_VIPS ", x: {" AT "apart-from: [mv]}}}", "conflict"},
        {"apply", "{groups: {g: {require: [mc]}}}", "conflict"},
        {"apply",
         "{vips: {" BASE_VIPS "}, services: {s: {vips: [mv], ports: [81], to: [10.0.0.21], allow: all}}}",
         "conflict"},
        {"vip.add", "{vips: [{" AT "require: [mc]}]}", "conflict"},
        {"vip.set", "{vips: [base], set: {apart-from: [mv]}}", "conflict"},
        {"vip.set", "{vips: [mv], set: {managed-by: none}}", "conflict"},
        {"service.add", "{name: s, set: {vips: [mv], ports: [\"81\"], to: [10.0.0.21], allow: all}}",
         "conflict"},
        {"service.set", "{name: ms, set: {managed-by: none}}", "conflict"},
    };
    struct bench *bench = open_bench();

    require(bench, "apply", 0, OWN_OBJECTS);
    add_managed_objects(bench);
    require(bench, "vip.set", 0, "{vips: [mv], set: {require: [mc, ok]}}");
    require(bench, "service.set", 0, "{name: ms, set: {vips: [mv, base]}}");
    FOR_ALL(row, CASES) {
        if (request(bench, row->op, FORCE, row->yaml) != CONTROL_CONFLICT) {
            fail_msg("%s %s ended with %d: %s", row->op, row->yaml, bench->reply.code, bench->reply.error);
        }
        assert_string_equal(bench->reply.cause, row->cause);
        assert_contains(FORMAT_TEMP("%s %s", bench->reply.hint, bench->reply.error), "managed");
    }
    assert_int_equal(request(bench, "apply", 0, "{checks: {x: {file: /ok, " MANAGED "}}}"), CONTROL_USAGE);
    close_bench(bench);
}

static void test_what_the_configuration_uses_cannot_become_managed(void **state)
{
    struct bench *bench = open_bench();

    require(bench, "apply", 0,
            "{checks: {" BASE_CHECKS "}, vips: {base: {" AT "require: [ok]}}, services: {s: {" POOL "}}}");
    assert_int_equal(request(bench, "check.set", FORCE, "{name: ok, check: {" MANAGED "}}"),
                     CONTROL_CONFLICT);
    assert_int_equal(request(bench, "vip.set", FORCE, "{vips: [base], set: {" MANAGED "}}"),
                     CONTROL_CONFLICT);
    close_bench(bench);
}

static void test_a_document_is_stale_after_a_managed_change(void **state)
{
    struct bench *bench = open_bench();
    struct table *table = bench->cluster->table;
    const struct command command = {
        .type = COMMAND_APPLY, .format = table->format, .apply.revision = table->revision};
    struct outcome outcome;

    add_managed_objects(bench); /* These take slots that the document may have chosen. */
    table_apply(table, table->applied + 1, &command, &outcome);
    assert_int_equal(outcome.code, OUTCOME_STALE);
    close_bench(bench);
}

/* ------------------------------------------------------------------ every export applies */

static uint64_t random_state;

static unsigned pick_below(size_t n)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return (unsigned)((random_state >> 11) % n);
}

#define PICK(...) ((const char *[]){__VA_ARGS__})[pick_below(countof(((const char *[]){__VA_ARGS__})))]

/* Writes `pattern` with a random digit from 0 to 3 for each '#', and a random node for each '?'. */
static void fill_pattern(const char *pattern, struct buffer *to)
{
    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '#') {
            buffer_print(to, "%u", pick_below(4));
        } else if (*pattern == '?') {
            buffer_print(to, "%c", 'a' + pick_below(CLUSTER_NODES));
        } else {
            buffer_print(to, "%c", *pattern);
        }
    }
}

static const char *pick_vip_attribute(void)
{
    return PICK("nodes: [?]", "nodes: [?, ?]", "nodes: []", "prefer: {?: 1#}", "prefer: {}", "dev: eth0",
                "dev: \"\"", "group: g#", "group: \"\"", "apart-from: [v#]", "apart-from: []",
                "enabled: false", "probe: false", "require: [c#]", "require: []", "hooks: {after-take: up}",
                "failback: never", "track: [uplink]", "route: [default via 10.0.0.25#]", "source: true",
                "vmac: 1#", "vmac: true", "bgp: true", "every-node: true", "community: [\"65000:#\"]",
                "attach: hcloud", "unit: [u#.service]", "source-subnet: true", "stateless: true",
                "stateless: false", "conflict: yield", "managed-by: robot", "managed-by: robot",
                "managed-by: none");
}

/* Makes a random change by a command, without --force. Returns whether the cluster has accepted it. */
static bool make_random_change(struct bench *bench)
{
    /* In a row with three strings, a random attribute of a VIP goes between the last two. */
    static const char *const COMMANDS[][3] = {
        {"vip.add", "{vips: [{name: v#, address: 10.0.0.5#/24, ", "}]}"},
        {"vip.add", "{vips: [{name: v#, address: 10.88.0.5#/24, ", "}]}"},
        {"vip.add", "{vips: [{name: v#, address: \"2001:db8::5#/64\", ", "}]}"},
        {"vip.add", "{vips: [{name: v#, address: 192.0.2.5#/32, dev: eth0}]}"},
        {"vip.add", "{vips: [{address: \"fe80::5#/64\", dev: eth0}]}"},
        {"vip.set", "{vips: [v#], set: {", "}}"},
        {"vip.set", "{vips: [v#], set: {", "}}"},
        {"vip.set", "{vips: [v#], set: {", "}}"},
        {"vip.set", "{vips: [v#], set: {", "}}"},
        {"vip.set", "{vips: [v#], set: {name: v#}}"},
        {"vip.del", "{vips: [v#]}"},
        {"vip.disable", "{vips: [v#, v#]}"},
        {"vip.move", "{vips: [v#], to: ?}"},
        {"group.set", "{name: g#, set: {stateless: true}}"},
        {"check.add", "{name: c#, check: {file: /ok}}"},
        {"check.add", "{name: c#, check: {http: \"https://127.0.0.1/\", host: x, insecure: true}}"},
        {"check.set", "{name: c#, check: {tcp: \"127.0.0.1:8#\"}}"},
        {"check.set", "{name: c#, check: {every: 1#0ms}}"},
        {"check.set", "{name: c#, check: {every: 1#s}}"},
        {"check.set", "{name: c#, check: {role: true}}"},
        {"check.set", "{name: c#, check: {scope: owner}}"},
        {"check.set", "{name: c#, check: {weight: #}}"},
        {"check.set", "{name: c#, check: {managed-by: robot}}"},
        {"check.set", "{name: c#, check: {managed-by: none}}"},
        {"check.del", "{name: c#}"},
        {"service.add", "{name: s#, set: {vips: [v#], ports: [\"8#\"], to: [\"10.0.0.2#:8#\"], allow: all}}"},
        {"service.add", "{name: s#, set: {vips: [v#], ports: [8#/udp], to: [10.0.0.5#], allow: all}}"},
        {"service.set", "{name: s#, add: [10.0.0.2#=5#]}"},
        {"service.set", "{name: s#, set: {backup: [10.0.0.3#], http: /up}}"},
        {"service.set", "{name: s#, set: {mode: direct}}"},
        {"service.set", "{name: s#, set: {every: 2#0ms}}"},
        {"service.set", "{name: s#, set: {every: 1#s}}"},
        {"service.set", "{name: s#, set: {vips: [v#, v#]}}"},
        {"service.set", "{name: s#, rename: s#}"},
        {"service.set", "{name: s#, set: {managed-by: robot}}"},
        {"service.set", "{name: s#, set: {managed-by: none}}"},
        {"service.del", "{name: s#}"},
        {"notify.add", "{name: n#, set: {exec: page, vips: [v#]}}"},
        {"notify.set", "{name: n#, set: {webhook: \"http://127.0.0.1/#\", groups: [g#]}}"},
        {"notify.del", "{name: n#}"},
        {"settings.set", "{hold-down: {max: #s}}"},
        {"settings.set", "{hold-down: {first: #s}, announce: {count: 1#}}"},
        {"settings.set", "{bgp: {as: 6510#}, failback: auto}"},
        {"settings.set", "{arbiter: gateway, voters: {count: 5}}"},
    };
    const char *const *command = COMMANDS[pick_below(countof(COMMANDS))];
    char yaml[YAML_SIZE];
    struct buffer args = buffer_from_array(yaml, sizeof yaml);

    fill_pattern(command[1], &args);
    if (command[2] != NULL) {
        fill_pattern(pick_vip_attribute(), &args);
        buffer_append(&args, command[2]);
    }
    return request(bench, command[0], 0, yaml) == CONTROL_DONE;
}

static void test_the_export_of_whatever_commands_have_built_applies_to_an_empty_cluster(void **state)
{
    const char *seeds = getenv("SEEDS");
    unsigned long n_seeds = seeds != NULL ? strtoul(seeds, NULL, 10) : 40;
    unsigned n_accepted = 0;

    for (unsigned seed = 1; seed <= n_seeds; seed++) {
        struct bench *built = open_bench();

        random_state = UINT64_C(0x9e3779b97f4a7c15) * seed;
        for (int step = 0; step < 150; step++) {
            n_accepted += make_random_change(built);
        }
        AUTO_FREE char *backup = export_table(built);
        require(built, "diff", 0, backup);
        if (value_as_bool(result(built, "differs"), true)) {
            fail_msg("seed %u: the cluster differs from its own export:\n%s", seed, backup);
        }
        struct bench *restored = open_bench();
        require(restored, "apply", 0, backup);
        assert_same_configuration(built, restored);
        close_bench(built);
        close_bench(restored);
    }
    assert_true(n_accepted > 30 * n_seeds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_attribute_has_the_same_effect_by_command_and_by_document),
        cmocka_unit_test(test_a_list_of_one_item_has_the_effect_of_a_released_command),
        cmocka_unit_test(test_what_one_way_has_accepted_gets_a_warning),
        cmocka_unit_test(test_a_filter_with_an_unknown_name),
        cmocka_unit_test(test_only_what_changes_is_reviewed),
        cmocka_unit_test(test_a_named_node_overrides_the_star),
        cmocka_unit_test(test_the_limit_of_checks_judges_the_result),
        cmocka_unit_test(test_the_limit_of_tracked_interfaces_judges_the_result),
        cmocka_unit_test(test_many_warnings_are_counted),
        cmocka_unit_test(test_a_serving_vip_is_protected),
        cmocka_unit_test(test_a_misspelt_hook_does_not_replace_one_that_works),
        cmocka_unit_test(test_a_misspelt_file_does_not_break_a_check_that_is_in_use),
        cmocka_unit_test(test_a_misspelt_check_is_refused_only_where_it_stops_a_service),
        cmocka_unit_test(test_closing_a_listed_port_gets_a_warning),
        cmocka_unit_test(test_a_change_that_cuts_clients_off_needs_force),
        cmocka_unit_test(test_a_change_of_a_busy_service_is_refused_or_guarded_if_it_may_cut_clients_off),
        cmocka_unit_test(test_answered_clients_refute_only_a_check_that_has_never_passed),
        cmocka_unit_test(test_a_working_service_refutes_a_check_that_has_never_passed),
        cmocka_unit_test(test_the_end_of_early_moves_gets_a_warning),
        cmocka_unit_test(test_a_new_target_of_a_releasing_check_gets_a_warning),
        cmocka_unit_test(test_a_node_without_a_report_may_have_any_unit),
        cmocka_unit_test(test_a_mistyped_keyword_is_no_arbiter),
        cmocka_unit_test(test_a_group_becomes_stateless_as_a_whole),
        cmocka_unit_test(test_managed_objects_are_no_configuration),
        cmocka_unit_test(test_a_vip_loses_its_last_role_check_only_by_force),
        cmocka_unit_test(test_a_restored_pin_does_not_end_the_bar_of_a_stopped_server),
        cmocka_unit_test(test_entering_or_leaving_the_configuration_is_a_revision),
        cmocka_unit_test(test_the_configuration_cannot_use_or_break_a_managed_object),
        cmocka_unit_test(test_what_the_configuration_uses_cannot_become_managed),
        cmocka_unit_test(test_a_document_is_stale_after_a_managed_change),
        cmocka_unit_test(test_the_export_of_whatever_commands_have_built_applies_to_an_empty_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
