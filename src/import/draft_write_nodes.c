/* The nodes' own files (docs/configuration.md). What a configuration does not say stands there in capitals, which vipd refuses. */

#include "import/import_private.h"

#define PORT 7400

static const char *endpoint(struct import *import, const struct addr *addr)
{
    struct endpoint at = {.addr = *addr, .port = PORT};

    return addr->family == 0   ? IMPORT_PRINT(import, "ADDRESS:%d", PORT)
           : addr->family == 6 ? IMPORT_PRINT(import, "\"%s\"", ENDPOINT_TEXT(&at))
                               : IMPORT_PRINT(import, "%s", ENDPOINT_TEXT(&at));
}

/* The peers that all nodes have: those with a file, and those that files speak of. */
static const char *peers(struct import *import)
{
    const struct draft *draft = &import->draft;
    struct text text = {.arena = &import->arena};

    FOR_FIRST(node, draft->nodes, draft->n_nodes) {
        text_print(&text, "  %s: %s\n", draft_word(import, node->name), endpoint(import, &node->addr));
    }
    for (size_t i = 0, n = 0; i < draft->n_peers; i++) {
        bool has_file = false;

        for (int j = 0; j < draft->n_nodes; j++) {
            has_file |= addr_equal(&draft->nodes[j].addr, &draft->peers[i]);
        }
        if (!has_file) {
            text_print(&text, "  peer-%zu: %s   # the name that its own file gives\n", ++n, endpoint(import, &draft->peers[i]));
        }
    }
    return text_get(&text);
}

/* How the node sends mails. */
static const char *notify(struct import *import)
{
    const struct draft *draft = &import->draft;
    struct text text = {.arena = &import->arena};

    if (draft->n_mails == 0 || (draft->mail_relay == NULL && draft->mail_from == NULL)) {
        return "";
    }
    text_print(&text, "notify: {");
    if (draft->mail_relay != NULL) {
        text_print(&text, "relay: %s%s", draft_word(import, draft->mail_relay), draft->mail_from != NULL ? ", " : "");
    }
    if (draft->mail_from != NULL) {
        text_print(&text, "from: %s", draft_word(import, draft->mail_from));
    }
    text_print(&text, "}\n");
    return text_get(&text);
}

void draft_write_nodes(struct import *import)
{
    const struct draft *draft = &import->draft;
    bool lacks = false;

    FOR_FIRST(node, draft->nodes, draft->n_nodes) {
        lacks |= node->addr.family == 0;
        draft_product(import, IMPORT_PRINT(import, "%s.yaml", node->name), false,
                      IMPORT_PRINT(import,
                                  "# /etc/vipd/vipd.yaml of node %s\n"
                                  "cluster: %s\n"
                                  "node: %s\n"
                                  "listen: %s\n"
                                  "data: /var/lib/vipd\n"
                                  "key-file: /etc/vipd/cluster.key   # vipctl keygen; the same on every node, mode 0600\n"
                                  "peers:                            # the same on every node\n%s%s",
                                  node->name, draft_word(import, draft->cluster), draft_word(import, node->name), endpoint(import, &node->addr), peers(import),
                                  notify(import)));
    }
    if (lacks) {
        note(import, IMPORT_NOTE, (struct place){import->sources[0].path, 0}, "--nodes",
             "the nodes' own addresses are not in these files (unicast_src_ip would say them): fill in ADDRESS, the one that the other nodes reach");
    }
    if (draft->n_nodes + (int)draft->n_peers <= 2) {
        note(import, IMPORT_NOTE, (struct place){import->sources[0].path, 0}, "--nodes",
             "a cluster needs three nodes, or two and a witness, to survive the loss of one: add it to `peers` of every file");
    }
}
