/* vipctl metrics: figures of this node and of the cluster, in the text format that Prometheus reads
 * (https://prometheus.io/docs/instrumenting/exposition_formats/). A state is a value and no label: a label that changes begins
 * another series. */

#include <stdio.h>

#include "base/metric.h"
#include "cli/cli.h"

#define LABELS_MAX 4
#define METRICS_VIPS_EACH 1000 /* VIPs of a cluster up to which every node tells whether each is reached */

struct metrics
{
    struct cli *cli;
    const char *name, *type, *help; /* of the samples that follow */
    bool begun;                     /* the family has a sample */
};

/* Nothing is told of one without samples. */
static void family(struct metrics *metrics, const char *name, const char *type, const char *help)
{
    metrics->name = name;
    metrics->type = type;
    metrics->help = help;
    metrics->begun = false;
}

static void begin_family(struct metrics *metrics, enum metric_id id)
{
    const struct metric *metric = metric_get(id);

    family(metrics, metric->name, metric->type, metric->help);
}

struct label
{
    const char *name, *value;
};

/* Only these three are escaped there; all other bytes stand for themselves. */
static void label_text(FILE *to, const char *text)
{
    fputc('"', to);
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\' || *text == '\n') {
            fputc('\\', to);
        }
        fputc(*text == '\n' ? 'n' : *text, to);
    }
    fputc('"', to);
}

/* suffix: of a histogram's samples; else "". value: a number as text. */
static void write_sample(struct metrics *metrics, const char *suffix, const struct label *labels, unsigned n, const char *value)
{
    struct cli *cli = metrics->cli;
    char name[TEXT_SIZE];

    TEXT_PRINT(name, "vipd_%s%s", metrics->name, suffix);
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "name", name);
        FOR_FIRST(label, labels, n) {
            print_text(cli, label->name, label->value);
        }
        print_number(cli, "value", value);
        print_close(cli);
        return;
    }
    if (!metrics->begun) {
        say(cli, "# HELP vipd_%s %s\n# TYPE vipd_%s %s\n", metrics->name, metrics->help, metrics->name, metrics->type);
    }
    metrics->begun = true;
    say(cli, "%s", name);
    for (unsigned i = 0; i < n; i++) {
        say(cli, "%s%s=", i == 0 ? "{" : ",", labels[i].name);
        label_text(cli->out, labels[i].value);
    }
    say(cli, "%s %s\n", n > 0 ? "}" : "", value);
}

static void sample_of(struct metrics *metrics, const struct label *labels, unsigned n, uint64_t value)
{
    write_sample(metrics, "", labels, n, FORMAT_TEMP("%ju", value));
}

/* label: NULL for none. */
static void sample(struct metrics *metrics, const char *label, const char *of, uint64_t value)
{
    sample_of(metrics, &(struct label){ label, of }, label != NULL, value);
}

static void show_node(struct metrics *metrics, const struct vipd_value *own, const char *node)
{
    struct label labels[] = { { "node", node }, { "version", get_text(own, "version") } };

    begin_family(metrics, METRIC_INFO);
    sample_of(metrics, labels, 2, 1);
    begin_family(metrics, METRIC_START_TIME_SECONDS);
    sample(metrics, NULL, NULL, get_uint(own, "started_ms") / 1000);
    begin_family(metrics, METRIC_QUORUM);
    sample(metrics, NULL, NULL, get_bool(own, "quorum"));
    begin_family(metrics, METRIC_LEADER);
    sample(metrics, NULL, NULL, has_text(own, "leader", node));
}

static void show_cluster(struct metrics *metrics, const struct vipd_value *status)
{
    const struct vipd_value *vips = vipd_get(status, "vips");

    begin_family(metrics, METRIC_SURVIVES);
    sample(metrics, NULL, NULL, get_bool(status, "survives"));
    begin_family(metrics, METRIC_WARNINGS);
    sample(metrics, NULL, NULL, vipd_count(vipd_get(status, "warnings")));
    begin_family(metrics, METRIC_SERVED_WITHOUT_QUORUM);
    sample(metrics, NULL, NULL, get_bool(status, "served_without_quorum"));
    begin_family(metrics, METRIC_NODE_UP);
    FOR_EACH (row, vipd_get(status, "nodes")) {
        const char *is = get_text_or(row, "status", "down");
        sample(metrics, "node", get_text(row, "name"), !streq(is, "down") && !streq(is, "fenced"));
    }
    begin_family(metrics, METRIC_KEPT_CONNECTIONS);
    FOR_EACH (row, vipd_get(status, "nodes")) {
        sample(metrics, "node", get_text(row, "name"), get_uint(row, "kept_connections"));
    }
    begin_family(metrics, METRIC_VIPS);
    FOR_EACH (each, vips) {
        if (!streq(vipd_key(each), "total")) {
            sample(metrics, "state", vipd_key(each), vipd_uint(each, 0));
        }
    }
}

static void show_vips(struct metrics *metrics, const struct vipd_value *rows, const struct vipd_value *own)
{
    const char *node = get_text(own, "node");

    begin_family(metrics, METRIC_VIP_HELD);
    FOR_EACH (row, rows) {
        bool held = has_text(row, "state", "held");
        sample(metrics, "vip", get_text(row, "name"), held && has_text(row, "owner", node));
    }
}

static void show_unit_states(struct metrics *metrics, const struct vipd_value *rows)
{
    begin_family(metrics, METRIC_VIP_UNIT_FAILED);
    FOR_EACH (row, rows) {
        if (vipd_get(row, "unit_state") != NULL) {
            sample(metrics, "vip", get_text(row, "name"), has_text(row, "unit_state", "failed"));
        }
    }
}

/* Of many VIPs a node tells its own: else there were as many series as VIPs times nodes. */
static void show_reached(struct metrics *metrics, const struct vipd_value *rows, const struct vipd_value *own)
{
    const char *node = get_text(own, "node");
    bool many = vipd_count(rows) > METRICS_VIPS_EACH;

    begin_family(metrics, METRIC_VIP_OUTAGE);
    FOR_EACH (row, rows) {
        bool is_told_as_leader = get_bool(row, "outage") && has_text(own, "leader", node); /* Its owner may be down. */
        if (vipd_type(vipd_get(row, "served")) == VIPD_BOOL && (!many || has_text(row, "owner", node) || is_told_as_leader)) {
            sample(metrics, "vip", get_text(row, "name"), get_bool(row, "outage"));
        }
    }
    begin_family(metrics, METRIC_VIP_SERVING);
    FOR_EACH (row, rows) {
        if (vipd_get(row, "serving") != NULL && (!many || has_text(row, "owner", node))) {
            sample(metrics, "vip", get_text(row, "name"), get_bool(row, "serving"));
        }
    }
    begin_family(metrics, METRIC_VIP_PAUSED);
    FOR_EACH (row, rows) {
        if (!many || has_text(row, "owner", node)) {
            sample(metrics, "vip", get_text(row, "name"), vipd_get(row, "paused_until_ms") != NULL);
        }
    }
    begin_family(metrics, METRIC_VIP_WITHOUT_QUORUM);
    FOR_EACH (row, rows) {
        if (get_bool(row, "stateless") && (!many || has_text(row, "owner", node))) {
            sample(metrics, "vip", get_text(row, "name"), get_bool(row, "without_quorum"));
        }
    }
    begin_family(metrics, METRIC_VIP_REACHED);
    FOR_EACH (row, rows) {
        if (vipd_type(vipd_get(row, "reached")) == VIPD_BOOL && (!many || has_text(row, "owner", node))) {
            sample(metrics, "vip", get_text(row, "name"), get_bool(row, "reached"));
        }
    }
}

/* Writes one count of each port that this node's VIPs have served. */
static void show_clients(struct metrics *metrics, const struct vipd_value *rows, const char *node, enum metric_id id, const char *key)
{
    begin_family(metrics, id);
    FOR_EACH (row, rows) {
        FOR_EACH (port, has_text(row, "owner", node) ? vipd_get(row, "clients") : NULL) {
            const struct label labels[] = {
                { "vip", get_text(row, "name") }, { "protocol", get_text(port, "protocol") }, { "port", FORMAT_TEMP("%ju", get_uint(port, "port")) }
            };
            sample_of(metrics, labels, countof(labels), get_uint(port, key));
        }
    }
}

/* One figure of each backend of the services that this node forwards: what other nodes say of theirs adds up with it. */
static void show_backends(struct metrics *metrics, const struct vipd_value *rows, const char *node, const char *key)
{
    FOR_EACH (row, rows) {
        if (!has_text(row, "node", node)) {
            continue;
        }
        FOR_EACH (at, vipd_get(row, "backends")) {
            struct label labels[] = { { "service", get_text(row, "name") }, { "backend", BACKEND(at) } };
            sample_of(metrics, labels, 2,
                      streq(key, "state") ? !has_text(at, key, "down") : get_uint(at, key));
        }
    }
}

static void show_services(struct metrics *metrics, const struct vipd_value *rows, const char *node)
{
    if (vipd_count(rows) == 0) {
        return;
    }
    begin_family(metrics, METRIC_BACKEND_UP);
    show_backends(metrics, rows, node, "state");
    begin_family(metrics, METRIC_BACKEND_CONNECTIONS);
    show_backends(metrics, rows, node, "connections");
    begin_family(metrics, METRIC_SERVICE_UP);
    FOR_EACH (row, rows) {
        if (has_text(row, "node", node)) {
            sample(metrics, "service", get_text(row, "name"), !get_bool(row, "all_failed"));
        }
    }
    begin_family(metrics, METRIC_SERVICE_ROLE_HOLDERS);
    FOR_EACH (row, rows) {
        if (has_text(row, "node", node) && vipd_get(row, "role_holders") != NULL) {
            sample(metrics, "service", get_text(row, "name"), get_uint(row, "role_holders"));
        }
    }
}

/* Of the counters that the daemon gives by name only. */
static const char *help_of(const char *counter, char ret[TEXT_SIZE])
{
    const struct metric *known = metric_find(FORMAT_TEMP("%s_total", counter));

    if (known != NULL) {
        return known->help;
    }
    snprintf(ret, TEXT_SIZE, "%s, since the daemon was started.", counter);
    for (char *at = ret; *at != '\0'; at++) {
        *at = *at == '_' ? ' ' : *at;
    }
    return ret;
}

static void show_counters(struct metrics *metrics, const struct vipd_value *counters)
{
    char help[TEXT_SIZE];

    FOR_EACH (each, counters) {
        family(metrics, FORMAT_TEMP("%s_total", vipd_key(each)), "counter", help_of(vipd_key(each), help));
        sample(metrics, NULL, NULL, vipd_uint(each, 0));
    }
}

/* Seconds, as short as they can be: 0.25 */
static const char *seconds(uint64_t us, char ret[32])
{
    int n = snprintf(ret, 32, "%ju.%06ju", us / 1000000, us % 1000000);

    while (ret[n - 1] == '0') {
        n--;
    }
    ret[ret[n - 1] == '.' ? n - 1 : n] = '\0';
    return ret;
}

/* Buckets by their upper bounds, the last one without, which has the sum. */
static void show_histogram(struct metrics *metrics, const struct vipd_value *samples)
{
    char bound[32], text[32];

    FOR_EACH (each, samples) {
        const struct vipd_value *le = vipd_get(each, "le_us");
        struct label label = { "le", "+Inf" };
        if (le != NULL) {
            label.value = seconds(vipd_uint(le, 0), bound);
        }
        TEXT_PRINT(text, "%ju", get_uint(each, "value"));
        write_sample(metrics, "_bucket", &label, 1, text);
        if (le == NULL) {
            write_sample(metrics, "_sum", NULL, 0, seconds(get_uint(each, "sum_us"), bound));
            write_sample(metrics, "_count", NULL, 0, text);
        }
    }
}

/* What the daemon counts, with names and help of its own. */
static void show_families(struct metrics *metrics, const struct vipd_value *families)
{
    FOR_EACH (each, families) {
        const char *type = get_text_or(each, "type", "untyped");
        const struct vipd_value *samples = vipd_get(each, "samples");
        family(metrics, get_text(each, "name"), type, get_text(each, "help"));
        if (streq(type, "histogram")) {
            show_histogram(metrics, samples);
            continue;
        }
        FOR_EACH (at, samples) {
            struct label labels[LABELS_MAX];
            unsigned n = 0;
            const struct vipd_value *label = vipd_first(vipd_get(at, "labels"));
            for (; label != NULL && n < LABELS_MAX; label = vipd_next(label)) {
                labels[n++] = (struct label){ vipd_key(label), vipd_text(label, "") };
            }
            const struct vipd_value *us = vipd_get(at, "us");
            char text[32];
            if (us != NULL) {
                write_sample(metrics, "", labels, n, seconds(vipd_uint(us, 0), text));
            } else {
                sample_of(metrics, labels, n, get_uint(at, "value"));
            }
        }
    }
}

static void show(struct metrics *metrics, const struct vipd_value *own, const struct vipd_value *status, const struct vipd_value *vips,
                 const struct vipd_value *services, const struct vipd_value *counted)
{
    const char *node = get_text(own, "node");

    bool array = is_json(metrics->cli) && metrics->cli->format != FORMAT_JSONL;
    if (array) {
        print_open(metrics->cli, NULL, '[');
    }
    begin_family(metrics, METRIC_UP);
    sample(metrics, NULL, NULL, own != NULL);
    if (own != NULL) {
        show_node(metrics, own, node);
        show_cluster(metrics, status);
        show_vips(metrics, vips, own);
        show_services(metrics, vipd_get(services, "rows"), node);
        show_counters(metrics, vipd_get(own, "counters"));
        show_families(metrics, vipd_get(counted, "families"));
        show_reached(metrics, vips, own);
        show_unit_states(metrics, vips);
        show_clients(metrics, vips, node, METRIC_VIP_ATTEMPTS_TOTAL, "attempts");
        show_clients(metrics, vips, node, METRIC_VIP_ANSWERS_TOTAL, "answers");
        show_clients(metrics, vips, node, METRIC_VIP_REFUSALS_TOTAL, "refusals");
    }
    if (array) {
        print_close(metrics->cli);
    }
}

/* A daemon that is away is a figure, too: a collector that gets none goes on showing the last ones. */
int run_metrics(struct cli *cli)
{
    struct metrics metrics = { .cli = cli };
    AUTO_REPLY struct vipd_reply *own = NULL, *status = NULL, *vips = NULL, *services = NULL, *counted = NULL;

    cli->quiet = true;
    int r = cli_try(cli, "daemon", &own);
    if (r == 0 && own != NULL) {
        r = cli_call(cli, "status", NULL, &status);
    }
    cli->quiet = false;
    bool outside = r == VIPD_NO_QUORUM || (status != NULL && get_uint(vipd_reply_result(status), "index") == 0);
    if (outside) { /* it runs, and has not joined its cluster yet */
        vipd_reply_free(status);
        vipd_reply_free(own);
        own = status = NULL;
        r = 0;
    } else if (r != 0) {
        vipd_reply_free(own);
        own = NULL;
        r = cli_call(cli, "status", NULL, &status); /* it fails aloud */
    }
    if (status != NULL && get_uint(vipd_get(vipd_reply_result(status), "vips"), "total") > 0) {
        r = cli_list(cli, "vip.list", NULL, 0, &vips);
        if (r == 0 && cli_ask(cli, "service.list", NULL, &services) < 0) {
            services = NULL;
        }
    }
    if (own != NULL && cli_ask(cli, "metrics", NULL, &counted) < 0) {
        counted = NULL;
    }
    if (r == 0) {
        show(&metrics, result_of(own), result_of(status), result_of(vips), result_of(services), result_of(counted));
    }
    return r;
}
