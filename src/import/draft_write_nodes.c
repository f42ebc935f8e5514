/* Generates the configuration file of each node (docs/reference/configuration.md). An address that the input
 * does not contain is written as the placeholder ADDRESS, which vipd rejects until the user replaces it. */

#include "import/import_private.h"

#define CLUSTER_PORT 7400

/* Returns a node's address and port as a YAML value. */
static const char *format_node_endpoint(struct import *import, const struct addr *addr)
{
    struct endpoint endpoint = {.addr = *addr, .port = CLUSTER_PORT};

    if (addr->family == 0) {
        return IMPORT_PRINT(import, "ADDRESS:%d", CLUSTER_PORT);
    }
    if (addr->family == 6) {
        return IMPORT_PRINT(import, "\"%s\"", ENDPOINT_TEXT(&endpoint));
    }
    return IMPORT_PRINT(import, "%s", ENDPOINT_TEXT(&endpoint));
}

static bool is_address_of_named_node(const struct draft *draft, const struct addr *addr)
{
    FOR_FIRST(node, draft->nodes, draft->n_nodes) {
        if (addr_equal(&node->addr, addr)) {
            return true;
        }
    }
    return false;
}

/*
 * Returns the YAML entries of the key `peers`, which are the same in every node's configuration file: first
 * the draft's nodes, then the peers for which the input gives an address but no name.
 */
static const char *format_peer_list(struct import *import)
{
    const struct draft *draft = &import->draft;
    struct text text = {.arena = &import->arena};
    size_t n_unnamed = 0;

    FOR_FIRST(node, draft->nodes, draft->n_nodes) {
        text_append_format(&text, "  %s: %s\n", draft_format_yaml_scalar(import, node->name),
                           format_node_endpoint(import, &node->addr));
    }
    FOR_FIRST(peer, draft->peers, draft->n_peers) {
        if (!is_address_of_named_node(draft, peer)) {
            n_unnamed++;
            text_append_format(&text,
                               "  peer-%zu: %s   # replace this name with the `node` value from that node's "
                               "configuration file\n",
                               n_unnamed, format_node_endpoint(import, peer));
        }
    }
    return text_get_string(&text);
}

/* Returns the `notify` line of a node's file, with the SMTP relay and the sender, or "" if it needs none. */
static const char *format_mail_settings(struct import *import)
{
    const struct draft *draft = &import->draft;
    struct text text = {.arena = &import->arena};

    if (draft->n_mails == 0 || (draft->mail_relay == NULL && draft->mail_from == NULL)) {
        return "";
    }
    text_append_format(&text, "notify: {");
    if (draft->mail_relay != NULL) {
        text_append_format(&text, "relay: %s%s", draft_format_yaml_scalar(import, draft->mail_relay),
                           draft->mail_from != NULL ? ", " : "");
    }
    if (draft->mail_from != NULL) {
        text_append_format(&text, "from: %s", draft_format_yaml_scalar(import, draft->mail_from));
    }
    text_append_format(&text, "}\n");
    return text_get_string(&text);
}

static const char *format_node_file(struct import *import, const struct draft_node *node)
{
    return IMPORT_PRINT(
        import,
        "# /etc/vipd/vipd.yaml for node %s\n"
        "cluster: %s\n"
        "node: %s\n"
        "listen: %s\n"
        "data: /var/lib/vipd\n"
        "key-file: /etc/vipd/cluster.key   # create with vipctl keygen; the same on every node, mode 0600\n"
        "peers:                            # the same on every node\n"
        "%s%s",
        node->name, draft_format_yaml_scalar(import, import->draft.cluster),
        draft_format_yaml_scalar(import, node->name), format_node_endpoint(import, &node->addr),
        format_peer_list(import), format_mail_settings(import));
}

static bool is_in_subnet_of_vip(const struct draft *draft, const struct addr *address)
{
    FOR_FIRST(vip, draft->vips, draft->n_vips) {
        if (prefix_contains(&vip->address, address)) {
            return true;
        }
    }
    return false;
}

void draft_write_node_files(struct import *import)
{
    const struct draft *draft = &import->draft;
    bool is_address_missing = false;
    bool may_have_own_network = false;

    FOR_FIRST(node, draft->nodes, draft->n_nodes) {
        const char *path = IMPORT_PRINT(import, "%s.yaml", node->name);

        draft_add_output_file(import, path, false, format_node_file(import, node));
        if (node->addr.family == 0) {
            is_address_missing = true;
        } else if (!is_in_subnet_of_vip(draft, &node->addr)) {
            may_have_own_network = true;
        }
    }
    if (may_have_own_network) {
        import_add_note(
            import, IMPORT_NOTE, (struct place){import->sources[0].path, 0}, "listen",
            "if the nodes' addresses are on a network for heartbeats alone, its failure costs the "
            "quorum, which exclusive VIPs and changes need. Use addresses on the VIPs' network, or a bond");
    }
    if (is_address_missing) {
        import_add_note(
            import, IMPORT_NOTE, (struct place){import->sources[0].path, 0}, "--nodes",
            "the input files do not contain the nodes' own addresses (unicast_src_ip). In each node "
            "configuration file, replace ADDRESS with an address that the other nodes can reach");
    }
    if (draft->n_nodes + (int)draft->n_peers <= 2 && !import->has_pair_note) {
        import_add_note(import, IMPORT_NOTE, (struct place){import->sources[0].path, 0}, "--nodes",
                        "a cluster needs three nodes, or two nodes and a witness, to survive the loss of one "
                        "node. Add the third host to `peers` in every node configuration file");
    }
}
