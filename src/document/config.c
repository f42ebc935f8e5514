/* The node's file: its keys as a table, and what must hold between them. */

#include <string.h>

#include "base/fnv.h"
#include "document/config_schema.h"
#include "document/rotated_key.h"

#include "base/near.h"
#include "table/timing.h"

static_assert(CONFIG_ERROR_SIZE == DOCUMENT_ERROR_SIZE, "an error of the document is an error of the configuration");

enum config_key_index
{
    CLUSTER,
    NODE,
    LISTEN,
    DATA,
    KEY_FILE,
    PEERS,
    INTERFACES,
    CONTROL,
    CONTROL_GROUP,
    ADMIN_GROUP,
    CHECKS_DIR,
    HOOKS_DIR,
    WITNESS,
    TIMING,
    FENCE,
    LOG,
    JOIN,
    NOTIFY,
    BGP,
    CONFIG_KEY_INDEX_END,
};

static_assert(CONFIG_KEY_INDEX_END == CONFIG_KEYS_N, "CONFIG_KEYS has one row for each index");

#define FIELD(field) offsetof(struct config, field)
#define WHOLE 0 /* the parser writes more than one field of struct config */

static int parse_own_timing(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct config *config = field;

    return config_parse_chosen_timing(reader, value, &config->timing, &config->range);
}

const struct config_key CONFIG_KEYS[CONFIG_KEYS_N] = {
    [CLUSTER] = {"cluster", CONFIG_SCALAR, true, config_parse_name, FIELD(cluster), "a name",
        "the cluster's name, which must be the same on all nodes", NULL},
    [NODE] = {"node", CONFIG_SCALAR, true, config_parse_name, FIELD(node), "a name",
        "this node's name, as listed in 'peers' or given to vipctl node add", NULL},
    [LISTEN] = {"listen", CONFIG_SCALAR, true, config_parse_endpoint, FIELD(listen),
        "ADDRESS:PORT, like 10.1.0.1:7400 or \"[2001:db8::1]:7400\"",
        "the address on which this node listens for TCP and UDP; it must match this node's entry in 'peers'", NULL},
    /** This directory stores the node's identity and its copy of the cluster's state. Never share it with
     * another node. Under systemd, a directory outside `/var/lib/vipd` [must be made
     * writable](programs.md#rules-for-all-programs). */
    [DATA] = {"data", CONFIG_SCALAR, true, config_parse_path, FIELD(data), "an absolute path",
        "the directory that stores the Raft log and the node's identity", NULL},
    /** Default: required. This file contains the [cluster key](../operate/keys.md). It must belong to the
     * daemon's user, and have mode 0600. */
    [KEY_FILE] = {"key-file", CONFIG_SCALAR, false, config_parse_key_file, WHOLE, "an absolute path",
        "the file with the cluster key (two keys during a rotation), made by vipctl keygen, mode 0600", NULL},
    /** Default: required, unless `join` is set. The nodes that bootstrap the cluster, including this node. At
     * the first start, the map must be the same on all of them. The first seven, sorted by name, become
     * voters. Later edits change no membership. */
    [PEERS] = {"peers", CONFIG_MAP, false, config_parse_peers, WHOLE, "a map of node names to ADDRESS:PORT",
        "the initial voters, used only to bootstrap the cluster", NULL},
    [INTERFACES] = {"interfaces", CONFIG_LIST, false, config_parse_interfaces, WHOLE, "a list, like [eth0, eth1]",
        "the interfaces that may carry VIPs; default: any whose subnet contains the VIP", NULL},
    [CONTROL] = {"control", CONFIG_SCALAR, false, config_parse_control, FIELD(control), "an absolute path",
        "the control socket to which vipctl connects", NULL},
    [CONTROL_GROUP] = {"control-group", CONFIG_SCALAR, false, config_parse_name, FIELD(control_group),
        "the name or number of a group", "the group whose members may run read-only commands; default: vipd", NULL},
    /** Users who are in both this group and `control-group` may run all commands. */
    [ADMIN_GROUP] = {"admin-group", CONFIG_SCALAR, false, config_parse_name, FIELD(admin_group),
        "the name or number of a group", "the group whose members may make changes; default: vipd-admin", NULL},
    [CHECKS_DIR] = {"checks-dir", CONFIG_SCALAR, false, config_parse_path, FIELD(checks_dir), "an absolute path",
        "the directory of the programs that exec checks may run", NULL},
    /** The directory of all other [programs](programs.md), and of their settings. */
    [HOOKS_DIR] = {"hooks-dir", CONFIG_SCALAR, false, config_parse_path, FIELD(hooks_dir), "an absolute path",
        "the directory of the programs that hooks may run", NULL},
    /** Default: `false`. */
    [WITNESS] = {"witness", CONFIG_SCALAR, false, config_parse_bool, FIELD(witness), "true or false",
        "whether this node only votes and never holds a VIP", NULL},
    /** Default: `auto`. The cluster's initial [timing](timing.md). It must be the same on all nodes in
     * `peers`. */
    [TIMING] = {"timing", CONFIG_SCALAR | CONFIG_MAP, false, parse_own_timing, WHOLE,
        "fast, default, wan, auto or a map of durations", "the timing with which the cluster is bootstrapped", NULL},
    /** Default: `auto`. The [type of packet fence](#fence). */
    [FENCE] = {"fence", CONFIG_SCALAR, false, config_parse_fence, FIELD(fence), "auto, kernel, nftables or addresses",
        "the packet fence, which stops VIP traffic when the lease expires", NULL},
    /** Default: `note`. */
    [LOG] = {"log", CONFIG_SCALAR, false, config_parse_log, FIELD(log), "error, warn, note, info or trace",
        "the lowest level of messages that are logged", NULL},
    [JOIN] = {"join", CONFIG_LIST, false, config_parse_join, WHOLE, "a list of members' ADDRESS:PORT, like [10.1.0.1:7400]",
        "members of the running cluster that this node joins; used instead of 'peers'", NULL},
    [NOTIFY] = {"notify", CONFIG_MAP, false, config_parse_notify, FIELD(notify), "a map, like {relay: smtp://mail.example.com}",
        "how this node sends notifications", NULL},
    [BGP] = {"bgp", CONFIG_MAP, false, config_parse_bgp, FIELD(bgp), "a map, like {neighbors: [10.1.0.1]}",
        "how this node announces VIPs with BGP", NULL},
};

static const struct config_peer *find_peer(const struct config *config, const char *name)
{
    FOR_FIRST(peer, config->peers, config->n_peers) {
        if (streq(peer->name, name)) {
            return peer;
        }
    }
    return NULL;
}

/* This node is one of the founding nodes, under the endpoint that it listens on: else the others would look for it
 * where it is not. */
static int check_self(struct config_reader *reader, const struct config *config, const struct document_node *root,
    const struct document_node *const values[CONFIG_KEYS_N])
{
    if (values[PEERS] != NULL && values[JOIN] != NULL) {
        return config_refuse(reader, values[JOIN], "'join' and 'peers' are both given: expected only one; use 'peers' to bootstrap a cluster, or 'join' on a node that was added to a running cluster");
    }
    if (values[PEERS] == NULL && values[JOIN] == NULL) {
        return config_refuse(reader, root, "key 'peers' is missing: expected a map of node names to ADDRESS:PORT, which lists the initial voters; a node that was added to a running cluster needs 'join' instead");
    }
    if (values[JOIN] != NULL) {
        return 0;
    }
    const struct config_peer *self = find_peer(config, config->node);

    if (self == NULL) {
        const char *names[NODES_MAX];

        for (int i = 0; i < config->n_peers; i++) {
            names[i] = config->peers[i].name;
        }
        return config_refuse_word(reader, values[NODE], "listed under 'peers' (vipctl node set renames a node)", names, config->n_peers);
    }
    if (memcmp(&self->at, &config->listen, sizeof(self->at)) != 0) {
        return config_refuse(reader, values[LISTEN], "this node listens on %s, but 'peers' lists '%s' at %s: expected the same address and port", ENDPOINT_TEXT(&config->listen), config->node, ENDPOINT_TEXT(&self->at));
    }
    return 0;
}

static int read_config(struct config_reader *reader, struct config *config)
{
    const struct document_node *root = document_root(reader->document);
    const struct document_node *values[CONFIG_KEYS_N];

    int err = config_check_root(reader, "cluster: prod");
    if (err != 0) {
        return err;
    }
    err = config_read_map(reader, root, CONFIG_KEYS, CONFIG_KEYS_N, config, values);
    if (err != 0) {
        return err;
    }
    return check_self(reader, config, root, values);
}

/* Takes the document over. Whoever runs by it needs the cluster's key. */
static int judge(struct document *document, bool to_run, struct config *ret, char *error)
{
    struct config_reader reader = {.document = document, .error = error};
    struct config config = {
        .control = "/run/vipd/control.sock",
        .control_group = "vipd",
        .admin_group = "vipd-admin",
        .checks_dir = "/etc/vipd/checks.d",
        .hooks_dir = "/etc/vipd/hooks.d",
        .notify.relay = "smtp://localhost:25",
        .timing = *timing_find_profile("default"),
        .range = timing_range_default(),
        .fence = CONFIG_FENCE_AUTO,
        .log = LOG_NOTE,
    };
    int rv = read_config(&reader, &config);

    if (rv == 0 && to_run && config.keys.n == 0) {
        rv = config_refuse(&reader, document_root(document), "key 'key-file' is missing: the nodes need the cluster key to communicate; create it on one node with vipctl keygen and copy it to the others");
    }
    if (rv == 0 && to_run) {
        rv = rotated_key_substitute(&config, &config.keys, error);
    }
    document_free(document);
    if (rv == 0) {
        *ret = config;
    }
    explicit_bzero(&config.keys, sizeof(config.keys));
    return rv;
}

int config_load(const char *path, struct config *ret, char error[CONFIG_ERROR_SIZE])
{
    struct document *document;

    int err = document_load(path, &document, error);
    if (err != 0) {
        return err;
    }
    return judge(document, true, ret, error);
}

int config_parse(const char *name, const void *bytes, size_t size, struct config *ret, char error[CONFIG_ERROR_SIZE])
{
    struct document *document;

    int err = document_parse(name, bytes, size, &document, error);
    if (err != 0) {
        return err;
    }
    return judge(document, false, ret, error);
}

static uint64_t fnv_number(uint64_t hash, uint32_t number)
{
    uint8_t bytes[4] = {(uint8_t)number, (uint8_t)(number >> 8), (uint8_t)(number >> 16), (uint8_t)(number >> 24)};

    return fnv64_update(hash, bytes, sizeof(bytes));
}

uint64_t config_founding_digest(const struct config *config)
{
    uint64_t hash = FNV64_OFFSET_BASIS;
    char text[ENDPOINT_TEXT_MAX];

    hash = fnv64_update(hash, config->cluster, strlen(config->cluster) + 1);
    FOR_FIRST(peer, config->peers, config->n_peers) {
        hash = fnv64_update(hash, peer->name, strlen(peer->name) + 1);
        endpoint_format(&peer->at, text);
        hash = fnv64_update(hash, text, strlen(text) + 1);
    }
    FOR_ALL(row, TIMING_ATTRIBUTES) {
        hash = fnv_number(hash, (uint32_t)attribute_get_number(row, &config->timing));
    }
    if (config->range.slowest_ms != 0) {
        hash = fnv_number(hash, config->range.fastest_ms);
        hash = fnv_number(hash, config->range.slowest_ms);
    }
    return hash;
}
