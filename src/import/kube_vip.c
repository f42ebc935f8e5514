/* kube-vip's manifest, of a pod or a DaemonSet: the address of Kubernetes' API servers. Its settings are environment variables,
 *
 *     - name: address
 *       value: 10.0.0.50          or on one line: - {name: address, value: "10.0.0.50"}
 *
 * and nothing else in the manifest matters here. */

#include "import/import_private.h"

#define BLANKS " \t"
#define API_PORT "6443"
#define KUBE_VIP_AS 65000 /* by default */

struct setting
{
    struct place at;
    const char *name, *value;
};

struct manifest
{
    struct import *import;
    struct setting *settings;
    size_t n;
    const char *name; /* of a variable whose value comes next, or NULL */
};

/* ------------------------------------------------------------------ the variables */

/* The text up to a comment, or to one of the bytes in `end`, without quotes around it; *text moves behind it. */
static const char *take_value(struct import *import, const char **text, const char *end)
{
    const char *at = *text + strspn(*text, BLANKS);
    char quote = *at == '"' || *at == '\'' ? *at : '\0';
    size_t len = 0;

    at += quote != '\0';
    while (at[len] != '\0' && at[len] != '\n' && (quote != '\0' ? at[len] != quote : strchr(end, at[len]) == NULL && !(at[len] == '#' && len > 0 && strchr(BLANKS, at[len - 1]) != NULL))) {
        len++;
    }
    *text = at + len + (quote != '\0' && at[len] == quote);
    while (quote == '\0' && len > 0 && strchr(BLANKS, at[len - 1]) != NULL) {
        len--;
    }
    return IMPORT_COPY(import, at, len);
}

static void take_pair(struct manifest *manifest, const char *key, const char *value, struct place at)
{
    if (streq(key, "name")) {
        manifest->name = value;
        return;
    }
    if (streq(key, "value") && manifest->name != NULL) {
        APPEND(manifest->import, manifest->settings, manifest->n, (struct setting){at, manifest->name, value});
    }
    manifest->name = NULL;
}

/* "- name: x", "value: y", "- {name: x, value: y}", and the same in JSON */
static void take_line(struct manifest *manifest, const char *line, struct place at)
{
    line += strspn(line, BLANKS "-");
    bool is_flow = *line == '{';

    line += is_flow;
    do {
        const char *end = strpbrk(line, ":#\n");

        if (end == NULL || *end != ':') {
            return;
        }
        line += strspn(line, BLANKS ",\"");
        const char *key = IMPORT_COPY(manifest->import, line, (size_t)(end - line) - (end > line && end[-1] == '"'));
        line = end + 1;
        take_pair(manifest, key, take_value(manifest->import, &line, is_flow ? ",}" : ""), at);
    } while (is_flow && *line == ',');
}

static void read_manifest(struct manifest *manifest, const struct source *source)
{
    struct place at = {source->path, 0};

    for (const char *line = source->bytes; *line != '\0'; line += strcspn(line, "\n"), line += *line == '\n') {
        at.line++;
        take_line(manifest, line, at);
    }
}

/* The last one of that name, or of the older one, which may be NULL. */
static const struct setting *find(const struct manifest *manifest, const char *name, const char *older)
{
    const struct setting *found = NULL;

    FOR_FIRST(at, manifest->settings, manifest->n) {
        found = at->value[0] != '\0' && (streq(at->name, name) || (older != NULL && streq(at->name, older))) ? at : found;
    }
    return found;
}

/* ------------------------------------------------------------------ the draft */

static bool is_true(const struct manifest *manifest, const char *name)
{
    const struct setting *at = find(manifest, name, NULL);

    return at != NULL && strcasecmp(at->value, "true") == 0;
}

/* Its own AS number becomes that of the nodes. Its routers stand in the nodes' files, where they are not the default gateways. */
static void read_bgp(const struct manifest *manifest)
{
    const struct setting *as = find(manifest, "bgp_as", NULL), *peers = find(manifest, "bgp_peers", "bgp_peeraddress");
    struct import *import = manifest->import;
    struct text list = {.arena = &import->arena};
    unsigned long number = as != NULL ? strtoul(as->value, NULL, 10) : KUBE_VIP_AS;

    if (!is_true(manifest, "bgp_enable")) {
        return;
    }
    import->draft.bgp_as = number > 0 && number <= UINT32_MAX ? (uint32_t)number : KUBE_VIP_AS;
    for (const char *at = peers != NULL ? peers->value : ""; *at != '\0'; at += strcspn(at, ","), at += *at == ',') { /* "10.1.0.1:65001:PASSWORD:MULTIHOP,..." */
        text_print(&list, "%s%.*s", list.len > 0 ? ", " : "", (int)strcspn(at, ":,"), at);
    }
    if (list.len > 0) {
        note(import, IMPORT_NOTE, peers->at, peers->name, "each node announces its VIPs to its default gateway. For other routers, write into its file: `bgp: {neighbors: [%s]}`", text_get(&list));
    }
}

static void judge(const struct manifest *manifest)
{
    static const char *const OTHERS[][2] = {
        {"svc_enable", "vipd gives no addresses to Services. Let kube-vip go on for them, without `cp_enable`"},
        {"lb_enable", "`vipctl service add api --vip kube-api --port " API_PORT " --to ADDRESSES` distributes connections over the nodes of the control plane"},
        {"enable_routing_table", "a router that takes routes by BGP needs `bgp: true`; else every node needs an interface in the VIP's subnet"},
    };

    for (size_t i = 0; i < LENGTH(OTHERS); i++) {
        const struct setting *at = find(manifest, OTHERS[i][0], NULL);

        if (is_true(manifest, OTHERS[i][0])) {
            note(manifest->import, IMPORT_LOST, at->at, at->name, "%s", OTHERS[i][1]);
        }
    }
    read_bgp(manifest);
}

static const char *check_of(const struct manifest *manifest, struct place at)
{
    struct import *import = manifest->import;
    const struct setting *port = find(manifest, "port", NULL);
    struct draft_check check = {.name = "kube-api", .kind = CHECK_TCP, .at = at, .origin = "kube-api", .origin_kind = -1};
    struct target target;

    check.target = "127.0.0.1:" API_PORT;
    if (port != NULL) {
        const char *own = IMPORT_PRINT(import, "127.0.0.1:%s", port->value);

        if (target_parse(check.kind, own, &target) == NULL) {
            check.target = own;
        } else {
            note(import, IMPORT_WARNING, port->at, "port", "'%.40s' is no port: " API_PORT " is taken", port->value);
        }
    }
    for (size_t i = 0; i < import->draft.n_checks; i++) {
        if (streq(import->draft.checks[i].target, check.target)) {
            return import->draft.checks[i].name;
        }
    }
    check.name = NEW_NAME(import, checks, check.name);
    return draft_add_check(import, &check);
}

static void add_vip(const struct manifest *manifest, const struct setting *address, const char *word, const char *check, int node)
{
    const struct setting *interface = find(manifest, "vip_interface", NULL);
    const char *dev = interface != NULL && strlen(interface->value) < DEV_SIZE && strpbrk(interface->value, "/,") == NULL ? interface->value : NULL;
    uint64_t nodes = node >= 0 ? 1ull << node : 0;
    struct import *import = manifest->import;
    bool is_bgp = is_true(manifest, "bgp_enable");
    struct prefix prefix;

    dev = is_bgp ? NULL : dev; /* that of the router; kube-vip may have put it on lo */

    if (prefix_parse(word, &prefix, NULL) < 0 || !prefix_is_host(&prefix)) {
        note(import, IMPORT_LOST, address->at, address->name, "'%.60s' is no address: a VIP needs one, not a name", word);
        return;
    }
    struct draft_vip *known = draft_vip_of(&import->draft, &prefix.addr);
    if (known != NULL) {
        known->nodes |= nodes;
        known->dev = known->dev != NULL && dev != NULL && streq(known->dev, dev) ? dev : NULL;
        return;
    }
    struct draft_vip vip = {.name = NEW_NAME(import, vips, "kube-api"), .address = prefix, .dev = dev, .is_bgp = is_bgp, .group = -1, .nodes = nodes, .wish.failback_ms = DRAFT_FAILBACK_UNSAID, .at = address->at};
    if (check != NULL) {
        APPEND(import, vip.wish.require, vip.wish.n_require, check);
    }
    draft_add_vip(import, &vip);
}

static void read_source(struct import *import, const struct source *source)
{
    struct manifest manifest = {.import = import};

    read_manifest(&manifest, source);
    const struct setting *address = find(&manifest, "address", "vip_address");
    int node = source->node != NULL ? draft_node(import, source->node, true, (struct place){source->path, 0}) : DRAFT_NO_NODE;

    judge(&manifest);
    if (address == NULL) {
        note(import, IMPORT_WARNING, (struct place){source->path, 0}, "address", "no address of API servers stands in it");
        return;
    }
    const char *check = check_of(&manifest, address->at);
    for (const char *word = address->value; *word != '\0' && !import->failed; word += strcspn(word, ","), word += *word == ',') {
        add_vip(&manifest, address, IMPORT_COPY(import, word, strcspn(word, ",")), check, node); /* one of each family */
    }
}

void kube_vip_read(struct import *import)
{
    for (size_t i = 0; i < import->n_sources && !import->failed; i++) {
        if (import->sources[i].kind == SOURCE_KUBE_VIP) {
            import->draft.origin = "kube-vip";
            read_source(import, &import->sources[i]);
        }
    }
}
