/* Reads the pod or DaemonSet manifest of kube-vip, and converts the address of the Kubernetes API servers to
 * a VIP. kube-vip's settings are environment variables:
 *
 *     - name: address
 *       value: 10.0.0.50          or on one line: - {name: address, value: "10.0.0.50"}
 *
 * The reader ignores everything else in the manifest. */

#include <stdlib.h>
#include <string.h>

#include "import/manifest.h"

#define IPV4_BITS 32
#define DEFAULT_API_PORT "6443"
#define DEFAULT_BGP_AS 65000 /* kube-vip's default for its own AS number */

#define ADVICE_BGP_SOURCE "a BGP session always uses the node's address in the router's subnet"
#define ADVICE_BGP_TIMERS "vipd uses its own timers for BGP sessions"

/* An environment variable of kube-vip that the import does not convert. */
struct unsupported_variable
{
    const char *variable;
    const char *advice;
};

/* The settings of a BGP session, as text. Each is "" if it is not set. */
struct bgp_peer
{
    const char *address;
    const char *as;
    const char *password;
    const char *multihop;
};

/* ------------------------------------------------------------------ environment variables */

/* Returns the last non-empty environment variable called `name` or `old_name`, or NULL if there is none.
 * `old_name` is the variable's name in older versions of kube-vip, and may be NULL. */
static const struct manifest_variable *find_env_variable(const struct manifest *manifest, const char *name,
                                                         const char *old_name)
{
    const struct manifest_variable *found = manifest_find_variable(manifest, name);
    const struct manifest_variable *old =
        old_name != NULL ? manifest_find_variable(manifest, old_name) : NULL;

    if (old != NULL && (found == NULL || old > found)) {
        return old;
    }
    return found;
}

/* Returns whether `text` is one of the words that kube-vip takes for true. */
static bool is_true_word(const char *text)
{
    return word_list_contains("true True TRUE t T 1", text);
}

/* Returns the value of an environment variable, or "" if it is not set. */
static const char *get_env_value(const struct manifest *manifest, const char *name)
{
    const struct manifest_variable *variable = find_env_variable(manifest, name, NULL);

    return variable != NULL ? variable->value : "";
}

static bool is_env_variable_true(const struct manifest *manifest, const char *name)
{
    return is_true_word(get_env_value(manifest, name));
}

/* ------------------------------------------------------------------ conversion to the draft */

/* Reports the settings of a kube-vip BGP session that the user must add to each node configuration file: a
 * password, multihop, or an internal (iBGP) neighbor. The password is not shown. */
static void report_bgp_session(struct import *import, const struct manifest_variable *origin,
                               const struct bgp_peer *peer)
{
    if (peer->password[0] != '\0') {
        import_add_note(import, IMPORT_LOST, origin->at, origin->name,
                        "the session with %.60s has a password. Put the password in a file, and add this to "
                        "each node configuration file: `bgp: {password-file: PATH}`",
                        peer->address);
    }
    if (is_true_word(peer->multihop)) {
        import_add_note(import, IMPORT_LOST, origin->at, origin->name,
                        "the session with %.60s is multihop. Add the router to each node configuration file: "
                        "`bgp: {neighbors: [{address: ADDRESS, multihop: true}]}`",
                        peer->address);
    }
    if (strtoul(peer->as, NULL, 10) == import->draft.bgp_as) {
        import_add_note(
            import, IMPORT_WARNING, origin->at, origin->name,
            "%.60s has the nodes' own AS number, so the session is internal (iBGP). Add the router to each "
            "node configuration file: `bgp: {neighbors: [{address: ADDRESS, as: NUMBER}]}`",
            peer->address);
    }
}

/* Returns the text up to the next ':', and advances *cursor past it. */
static const char *read_peer_field(struct import *import, const char **cursor)
{
    const char *field = IMPORT_COPY(import, *cursor, strcspn(*cursor, ":"));

    *cursor = string_skip_past(*cursor, ':');
    return field;
}

/* Parses "ADDRESS:AS:PASSWORD:MULTIHOP", in which an IPv6 address is in brackets. */
static struct bgp_peer parse_bgp_peer(struct import *import, const char *text)
{
    struct bgp_peer peer;

    if (text[0] == '[') {
        peer.address = IMPORT_COPY(import, text + 1, strcspn(text + 1, "]"));
        text = string_skip_past(string_skip_past(text, ']'), ':');
    } else {
        peer.address = read_peer_field(import, &text);
    }
    peer.as = read_peer_field(import, &text);
    peer.password = read_peer_field(import, &text);
    peer.multihop = read_peer_field(import, &text);
    return peer;
}

/* The BGP peers are only reported in a note: vipd peers with a node's default gateways, so the node's
 * configuration file needs to list only other routers. */
static void report_bgp_peers(const struct manifest *manifest)
{
    struct import *import = manifest->import;
    const struct manifest_variable *single = find_env_variable(manifest, "bgp_peeraddress", NULL);
    const struct manifest_variable *list = find_env_variable(manifest, "bgp_peers", NULL);
    struct text addresses = {.arena = &import->arena};

    for (const char *item = get_env_value(manifest, "bgp_peers"); *item != '\0' && list != NULL;
         item = string_skip_past(item, ',')) {
        struct bgp_peer peer = parse_bgp_peer(import, IMPORT_COPY(import, item, strcspn(item, ",")));

        report_bgp_session(import, list, &peer);
        text_append_format(&addresses, "%s%s", addresses.len > 0 ? ", " : "",
                           draft_format_yaml_scalar(import, peer.address));
    }
    if (single != NULL) {
        struct bgp_peer peer = {
            .address = single->value,
            .as = get_env_value(manifest, "bgp_peeras"),
            .password = get_env_value(manifest, "bgp_peerpass"),
            .multihop = get_env_value(manifest, "bgp_multihop"),
        };

        report_bgp_session(import, single, &peer);
        text_append_format(&addresses, "%s%s", addresses.len > 0 ? ", " : "",
                           draft_format_yaml_scalar(import, peer.address));
    }
    const struct manifest_variable *origin = list != NULL ? list : single;
    if (origin != NULL) {
        import_add_note(import, IMPORT_NOTE, origin->at, origin->name,
                        "by default, each node announces its VIPs to its default gateway, whatever the "
                        "gateway's AS number is. To use other routers, add this to the node configuration "
                        "file: `bgp: {neighbors: [%s]}`",
                        text_get_string(&addresses));
    }
}

/* Imports kube-vip's AS number as the AS number of the vipd nodes, and reports the other BGP settings. */
static void read_bgp_settings(const struct manifest *manifest)
{
    struct import *import = manifest->import;
    const struct manifest_variable *enable = find_env_variable(manifest, "bgp_enable", NULL);
    const struct manifest_variable *as = find_env_variable(manifest, "bgp_as", NULL);
    unsigned long number = strtoul(get_env_value(manifest, "bgp_as"), NULL, 10);

    if (enable == NULL || !is_true_word(enable->value)) {
        return;
    }
    if (number == 0 || number > UINT32_MAX) {
        number = DEFAULT_BGP_AS;
    }
    if (import->draft.bgp_as == 0) {
        import->draft.bgp_as = (uint32_t)number;
    } else if (import->draft.bgp_as != number) {
        import_add_note(import, IMPORT_LOST, as != NULL ? as->at : enable->at, "bgp_as",
                        "the cluster uses AS number %u, from the first file. Add `bgp: {as: %lu}` to this "
                        "node's configuration file",
                        import->draft.bgp_as, number);
    }
    if (!is_env_variable_true(manifest, "vip_leaderelection")) {
        import_add_note(
            import, IMPORT_WARNING, enable->at, enable->name,
            "without vip_leaderelection, every kube-vip node announces the address, and the routers spread "
            "clients across the nodes. In vipd, only one node holds and announces it");
    }
    report_bgp_peers(manifest);
}

static void report_unsupported_features(const struct manifest *manifest)
{
    /* A setting is reported if it has any value, and a feature if it is true. */
    static const struct unsupported_variable SETTINGS[] = {
        {"bgp_sourceif", ADVICE_BGP_SOURCE},
        {"bgp_sourceip", ADVICE_BGP_SOURCE},
        {"bgp_hold_time", ADVICE_BGP_TIMERS},
        {"bgp_keepalive_interval", ADVICE_BGP_TIMERS},
        {"annotation",
         "vipd does not read BGP settings from Kubernetes. Add them to the node configuration files"},
        {"config_file", "the import reads only the manifest's environment variables, not this file"},
        {"control_plane_health_check_address",
         "the VIP requires only that the API server accepts a connection. To test this URL, use an `exec` "
         "check that calls curl"},
    };
    static const struct unsupported_variable FEATURES[] = {
        {"svc_enable", "vipd does not assign addresses to Kubernetes Services. Keep kube-vip running for "
                       "them, without `cp_enable`"},
        {"lb_enable",
         "`vipctl service add api --vip kube-api --port " DEFAULT_API_PORT
         " --to ADDRESSES --allow NETWORKS` load-balances connections across the control plane nodes"},
        {"vip_ddns", "a VIP has a fixed address, and vipd does not use DHCP"},
        {"vip_wireguard", "vipd does not configure WireGuard. Set up the tunnel on each node"},
        {"zebra_enable", "vipd announces VIPs itself. To use FRR, set `bgp: {table: N}` in the node "
                         "configuration file, and let FRR read that kernel routing table"},
        {"vip_routingtable", "if the router learns routes through BGP, set `bgp: true` on the VIP. "
                             "Otherwise, every node needs an interface in the VIP's subnet"},
        {"enable_routing_table", "if the router learns routes through BGP, set `bgp: true` on the VIP. "
                                 "Otherwise, every node needs an interface in the VIP's subnet"},
    };

    FOR_ALL(feature, FEATURES) {
        const struct manifest_variable *variable = find_env_variable(manifest, feature->variable, NULL);

        if (is_env_variable_true(manifest, feature->variable)) {
            import_add_note(manifest->import, IMPORT_LOST, variable->at, variable->name, "%s",
                            feature->advice);
        }
    }
    FOR_ALL(setting, SETTINGS) {
        const struct manifest_variable *variable = find_env_variable(manifest, setting->variable, NULL);

        if (variable != NULL) {
            import_add_note(manifest->import, IMPORT_LOST, variable->at, variable->name, "%s",
                            setting->advice);
        }
    }
}

/*
 * Adds a TCP health check of the node's own Kubernetes API server, unless the draft has a check with that
 * target already. Returns the name of the check. On failure, adds a note and returns NULL.
 */
static const char *add_api_server_check(const struct manifest *manifest, struct place at)
{
    struct import *import = manifest->import;
    const struct manifest_variable *port = find_env_variable(manifest, "port", NULL);
    struct draft_check check = {.kind = CHECK_TCP, .target = "127.0.0.1:" DEFAULT_API_PORT, .at = at};

    if (port != NULL) {
        const char *configured = IMPORT_PRINT(import, "127.0.0.1:%s", port->value);
        struct target target;

        if (target_parse(check.kind, configured, &target) == NULL) {
            check.target = configured;
        } else {
            import_add_note(import, IMPORT_WARNING, port->at, "port",
                            "'%.40s' is not a valid port, so port " DEFAULT_API_PORT " is used", port->value);
        }
    }
    FOR_FIRST(existing, import->draft.checks, import->draft.n_checks) {
        if (streq(existing->target, check.target)) {
            return existing->name;
        }
    }
    check.name = UNIQUE_NAME(import, checks, "kube-api");
    return draft_add_check(import, &check);
}

/*
 * Returns the interface for the VIP of the Kubernetes API servers, or NULL if the cluster document should
 * leave the interface unset.
 */
static const char *find_vip_interface(const struct manifest *manifest)
{
    const struct manifest_variable *interface = find_env_variable(manifest, "vip_interface", NULL);

    /* With BGP, vipd uses the interface towards the router, whereas kube-vip may have put the VIP on lo. */
    if (interface == NULL || is_env_variable_true(manifest, "bgp_enable")) {
        return NULL;
    }
    if (strlen(interface->value) >= DEV_SIZE) {
        return NULL;
    }
    if (strpbrk(interface->value, "/,") != NULL) {
        return NULL;
    }
    return interface->value;
}

/* Sets the length of a prefix from vip_subnet or vip_cidr, such as "24", "/24", or "32,128" for both
 * families. */
static void read_prefix_length(const struct manifest *manifest, struct prefix *prefix)
{
    const struct manifest_variable *subnet = find_env_variable(manifest, "vip_subnet", NULL);

    if (subnet == NULL) {
        subnet = find_env_variable(manifest, "vip_cidr", NULL);
    }
    if (subnet == NULL) {
        return;
    }
    const char *text = subnet->value;
    bool has_two_lengths = strchr(text, ',') != NULL;
    if (has_two_lengths && prefix->addr.family == 6) {
        text = string_skip_past(text, ',');
    }
    unsigned long len = strtoul(text + strspn(text, "/ "), NULL, 10);
    struct prefix changed = {.addr = prefix->addr, .len = (uint8_t)len};

    /* The usual single length of 32 is meant for IPv4 alone. */
    if (!has_two_lengths && prefix->addr.family == 6 && len <= IPV4_BITS) {
        return;
    }
    if (len > addr_bits(&prefix->addr) || !prefix_is_host(&changed)) {
        import_add_note(manifest->import, IMPORT_WARNING, subnet->at, subnet->name,
                        "'%.20s' is not a valid prefix length for this address, so the import uses /%u",
                        subnet->value, prefix->len);
        return;
    }
    *prefix = changed;
}

/* Adds the VIP for `address`, which is one item in the value of `variable`. If the manifest of another node
 * has added the VIP already, `node` is added to the VIP's nodes. */
static void add_api_server_vip(const struct manifest *manifest, const struct manifest_variable *variable,
                               const char *address, const char *check, int node)
{
    struct import *import = manifest->import;
    const char *dev = find_vip_interface(manifest);
    uint64_t nodes = node >= 0 ? 1ull << node : 0;
    struct prefix prefix;

    if (prefix_parse(address, &prefix, NULL) < 0 || !prefix_is_host(&prefix)) {
        import_add_note(import, IMPORT_LOST, variable->at, variable->name,
                        "'%.60s' is not an IP address. A VIP cannot be a host name", address);
        return;
    }
    read_prefix_length(manifest, &prefix);

    struct draft_vip *existing = draft_find_vip(&import->draft, &prefix.addr);
    if (existing != NULL) {
        draft_add_node_to_vip(
            import, existing,
            &(struct draft_vip){.address = prefix, .dev = dev, .nodes = nodes, .at = variable->at});
        return;
    }
    struct draft_vip vip = {
        .name = draft_make_vip_name(import, "kube-api"),
        .address = prefix,
        .dev = dev,
        .is_bgp = is_env_variable_true(manifest, "bgp_enable"),
        .group = DRAFT_NO_GROUP,
        .nodes = nodes,
        .wish.failback_ms = DRAFT_FAILBACK_UNSET,
        .at = variable->at,
    };
    if (check != NULL) {
        APPEND(import, vip.wish.require, vip.wish.n_require, check);
    }
    draft_add_vip(import, &vip);
}

/* One node holds all addresses of a manifest, so the VIPs from index `first_vip` on become a group. */
static void add_group_for_manifest_vips(struct import *import, size_t first_vip)
{
    struct draft *draft = &import->draft;

    if (draft->n_vips - first_vip < 2 || draft->n_groups == GROUPS_IN_USE_MAX) {
        return;
    }
    const struct draft_vip *first = &draft->vips[first_vip];
    struct draft_group group = {
        .name = UNIQUE_NAME(import, groups, "kube-api"), .wish = first->wish, .at = first->at};

    for (size_t i = first_vip; i < draft->n_vips; i++) {
        draft->vips[i].group = (int)draft->n_groups;
    }
    APPEND(import, draft->groups, draft->n_groups, group);
}

/* Reports how vipd chooses the node. `node` is DRAFT_NO_NODE if the manifest applies to all nodes. */
static void report_choice_of_node(struct import *import, const struct manifest_variable *addresses,
                                  const char *check, int node)
{
    const char *selection = "";

    if (node == DRAFT_NO_NODE) {
        selection =
            ". Any node can hold the VIP, because nodeSelector and affinity are not converted. If some "
            "nodes are not in the control plane, list the others in the VIP's `nodes`";
    }
    import_add_note(
        import, IMPORT_NOTE, addresses->at, addresses->name,
        "instead of using a Kubernetes lease, the VIP requires the check %s, so it leaves a node whose "
        "own API server accepts no connections%s",
        check, selection);
}

static void import_manifest(struct import *import, const struct import_source *source)
{
    struct manifest manifest = {.import = import};
    struct place whole_file = {source->path, 0};
    int node = DRAFT_NO_NODE;

    if (!manifest_read_variables(&manifest, source)) {
        return;
    }
    if (source->node != NULL) {
        node = draft_find_or_add_node(import, source->node, true, whole_file);
    }
    report_unsupported_features(&manifest);
    read_bgp_settings(&manifest);

    const struct manifest_variable *addresses = find_env_variable(&manifest, "address", "vip_address");
    if (addresses == NULL) {
        import_add_note(import, IMPORT_WARNING, whole_file, "address",
                        "the manifest contains no address for the API servers");
        return;
    }
    if (!is_env_variable_true(&manifest, "cp_enable") && is_env_variable_true(&manifest, "svc_enable")) {
        import_add_note(import, IMPORT_WARNING, addresses->at, addresses->name,
                        "kube-vip does not hold this address without cp_enable, but vipd will");
    }
    const char *check = add_api_server_check(&manifest, addresses->at);
    size_t first_vip = import->draft.n_vips;

    if (check != NULL && name_index_add(&import->arena, &import->seen, "note", "kube-vip check", 0)) {
        report_choice_of_node(import, addresses, check, node);
    }
    /* A dual-stack manifest has an IPv4 and an IPv6 address, separated by a comma. */
    for (const char *item = addresses->value; *item != '\0' && !import->failed;
         item = string_skip_past(item, ',')) {
        add_api_server_vip(&manifest, addresses, IMPORT_COPY(import, item, strcspn(item, ",")), check, node);
    }
    add_group_for_manifest_vips(import, first_vip);
}

void kube_vip_read_sources(struct import *import)
{
    for (size_t i = 0; i < import->n_sources && !import->failed; i++) {
        if (import->sources[i].kind == SOURCE_KUBE_VIP) {
            import->draft.origin = "kube-vip";
            import_manifest(import, &import->sources[i]);
        }
    }
}
