/* Reads the parts of keepalived.conf that become cluster settings or go into the nodes' files: the addresses
 * of the nodes, the repetition of gratuitous ARP (announcements), and notification mails. */

#include <string.h>

#include "import/keepalived/keepalived_unit.h"

#define ANNOUNCE_COUNT_MAX 100
#define ANNOUNCE_TIME_MAX_S 86400
#define GARP_REPEAT_DEFAULT 5 /* keepalived's default for garp_master_repeat */
#define ANNOUNCE_INTERVAL_MIN_MS 10
#define ANNOUNCE_INTERVAL_MAX_MS 1000 /* limits the wait of a neighbour that missed a gratuitous ARP */

/* ------------------------------------------------------------------ nodes */

/* Reads the node's own address and the addresses of its peers from one vrrp_instance. */
static void read_node_addresses(struct import *import, const struct ka_config *config,
                                const struct ka_statement *instance)
{
    struct draft_node *node = &import->draft.nodes[config->node];
    const struct ka_statement *peers = statement_find_last(instance, "unicast_peer");
    const struct ka_statement *source_ip = statement_find_last(instance, "unicast_src_ip");
    struct prefix prefix;

    if (source_ip == NULL) {
        source_ip = statement_find_last(instance, "mcast_src_ip");
    }
    if (node->addr.family == 0 && prefix_parse(statement_get_word(source_ip, 1), &prefix, NULL) == 0) {
        node->addr = prefix.addr;
    }
    if (peers == NULL) {
        return;
    }
    FOR_LINES(line, peers) {
        if (prefix_parse(line->words[0], &prefix, NULL) == 0) {
            draft_add_peer(import, &prefix.addr);
        }
    }
}

/* ------------------------------------------------------------------ announcements */

/*
 * Reads a garp_* keyword, and its global form vrrp_garp_*, from all nodes and instances, and clamps each
 * value to the range `min` to `max`. vipd has one value for the whole cluster, so this returns the first
 * value that is not 0, or 0 if there is none.
 */
static uint32_t read_garp_setting(struct import *import, const struct ka_config *configs, size_t n_configs,
                                  const char *keyword, unsigned min, unsigned max)
{
    const char *global_keyword = IMPORT_PRINT(import, "vrrp_%s", keyword);
    uint32_t first_value = 0;

    FOR_FIRST(config, configs, n_configs) {
        FOR_LINES(block, config->root) {
            const char *valid_keyword = streq(block->words[0], "global_defs") ? global_keyword : keyword;

            FOR_LINES(line, block) {
                if (!streq(line->words[0], valid_keyword)) {
                    continue;
                }
                unsigned value = statement_parse_number(import, line, 0, INT32_MAX, 0);
                value = MIN(value, max);
                value = MAX(value, min);
                if (first_value == 0) {
                    first_value = value;
                } else if (value != first_value) {
                    NOTE_STATEMENT(import, IMPORT_LOST, line,
                                   "the gratuitous ARP settings apply to all VIPs, so the import uses the "
                                   "first value, %u",
                                   first_value);
                }
            }
        }
    }
    return first_value;
}

static void read_gratuitous_arp_settings(struct import *import, const struct ka_config *configs,
                                         size_t n_configs)
{
    struct draft *draft = &import->draft;
    uint32_t delay_ms =
        1000 * read_garp_setting(import, configs, n_configs, "garp_master_delay", 0, ANNOUNCE_TIME_MAX_S);

    draft->announce_count =
        read_garp_setting(import, configs, n_configs, "garp_master_repeat", 1, ANNOUNCE_COUNT_MAX);
    draft->announce_refresh_s =
        read_garp_setting(import, configs, n_configs, "garp_master_refresh", 0, ANNOUNCE_TIME_MAX_S);
    if (delay_ms == 0) {
        return;
    }
    /*
     * keepalived sends a second burst of gratuitous ARP after garp_master_delay. vipd sends one evenly
     * spaced series instead, so the packets of both bursts are spread over that delay.
     */
    uint32_t n_per_burst = draft->announce_count != 0 ? draft->announce_count : GARP_REPEAT_DEFAULT;
    uint32_t interval_ms = delay_ms / (2 * n_per_burst - 1);

    interval_ms -= interval_ms % ANNOUNCE_INTERVAL_MIN_MS;
    interval_ms = MAX(interval_ms, ANNOUNCE_INTERVAL_MIN_MS);
    interval_ms = MIN(interval_ms, ANNOUNCE_INTERVAL_MAX_MS);
    draft->announce_interval_ms = interval_ms;
    draft->announce_count = MIN(delay_ms / interval_ms + 1, ANNOUNCE_COUNT_MAX);
}

/* ------------------------------------------------------------------ mails */

/* Returns whether a block enables smtp_alert at any depth. Without it keepalived sends no mail, even if
 * recipients are configured. */
static bool block_enables_smtp_alert(const struct ka_statement *block)
{
    FOR_LINES(line, block) {
        if (string_has_prefix(line->words[0], "smtp_alert") &&
            !word_list_contains("off no false", statement_get_word(line, 1))) {
            return true;
        }
        if (block_enables_smtp_alert(line)) {
            return true;
        }
    }
    return false;
}

static bool is_mail_address(const char *word)
{
    return strchr(word, '@') != NULL && strpbrk(word, ",<>\"' ") == NULL;
}

static void add_mail_recipient(struct import *import, struct place at, const char *word)
{
    struct draft *draft = &import->draft;

    if (!name_index_add(&import->arena, &import->seen, "mail", word, 0)) {
        return;
    }
    if (!is_mail_address(word)) {
        import_add_note(import, IMPORT_WARNING, at, "notification_email",
                        "'%.60s' is not a valid mail address", word);
        return;
    }
    APPEND(import, draft->mails, draft->n_mails, word);
}

/* Converts the statement "smtp_server HOST [PORT]" to a URL. Returns NULL if there is no statement or host.
 */
static const char *format_smtp_relay_url(struct import *import, const struct ka_statement *server)
{
    const char *host = statement_get_word(server, 1);

    if (host[0] == '\0') {
        return NULL;
    }
    const char *port = server->n_words > 2 ? server->words[2] : "25";
    if (strchr(host, ':') != NULL) {
        return IMPORT_PRINT(import, "smtp://[%s]:%s", host, port);
    }
    return IMPORT_PRINT(import, "smtp://%s:%s", host, port);
}

/* Adds one node's mail recipients to the draft. The sender and the relay come from the first node that has
 * them. */
static void read_mail_settings(struct import *import, const struct ka_statement *root, bool has_smtp_alert)
{
    struct draft *draft = &import->draft;
    const struct ka_statement *recipients = statement_find_global(root, "notification_email");
    const char *sender = statement_get_word(statement_find_global(root, "notification_email_from"), 1);

    if (recipients == NULL) {
        return;
    }
    if (!has_smtp_alert) {
        import_add_note(import, IMPORT_NOTE, recipients->at, "notification_email",
                        "keepalived sends no mail to these addresses without smtp_alert, so the import adds "
                        "no notification. To get mail, run `vipctl notify add ops --mail ADDRESS`");
        return;
    }
    FOR_LINES(line, recipients) {
        FOR_FIRST(word, line->words, line->n_words) {
            add_mail_recipient(import, line->at, *word);
        }
    }
    if (draft->mails_at.line == 0) {
        draft->mails_at = recipients->at;
    }
    if (draft->mail_from == NULL && is_mail_address(sender)) {
        draft->mail_from = sender;
    }
    if (draft->mail_relay == NULL) {
        draft->mail_relay = format_smtp_relay_url(import, statement_find_global(root, "smtp_server"));
    }
}

/* ------------------------------------------------------------------ the cluster as a whole */

/* Returns the number of machines that run a VRRP instance: this one, and the others in its unicast_peer
 * block. */
static size_t count_unicast_machines(const struct ka_statement *instance)
{
    const struct ka_statement *peers = statement_find_last(instance, "unicast_peer");
    const char *own_address = statement_get_value(instance, "unicast_src_ip");
    size_t n_machines = 1;

    if (peers == NULL) {
        return n_machines;
    }
    FOR_LINES(line, peers) {
        if (!streq(line->words[0], own_address)) {
            n_machines++;
        }
    }
    return n_machines;
}

/* Adds the notes that depend on how many machines run keepalived, and on how many of their files were
 * imported. */
static void report_cluster_size(struct import *import, const struct ka_config *configs, size_t n_configs)
{
    struct place at = import->draft.nodes[configs[0].node].at;
    size_t n_machines = n_configs;
    bool has_priority = false;

    FOR_FIRST(config, configs, n_configs) {
        FOR_FIRST(instance, config->instances, config->n_instances) {
            size_t n_unicast = count_unicast_machines(instance->block);

            n_machines = MAX(n_machines, n_unicast);
            if (statement_find_last(instance->block, "priority") != NULL) {
                has_priority = true;
            }
        }
    }
    if (n_configs == 1 && has_priority) {
        import_add_note(
            import, IMPORT_NOTE, at, "priority",
            "a single file does not show which node is preferred, so the VIPs have no preferred node and do "
            "not fail back. To keep the priorities, import the files of all nodes (a=FILE b=FILE)");
    } else if (n_configs > 1 && n_machines > n_configs) {
        import_add_note(import, IMPORT_WARNING, at, "unicast_peer",
                        "the configuration mentions %zu machines, but only the %zu whose files were imported "
                        "can hold the VIPs (see `nodes` in the document)",
                        n_machines, n_configs);
    }
    if (n_machines == 2) {
        import->has_pair_note = true;
    }
    if (n_machines == 2 && !import->draft.prefers_stateless) {
        import_add_note(import, IMPORT_NOTE, at, "",
                        "a cluster of two machines needs a witness or an arbiter to fail exclusive VIPs "
                        "over, and refuses "
                        "them until you have chosen (see docs/start/two-machines.md)");
    }
}

void keepalived_read_settings(struct import *import, const struct ka_config *configs, size_t n_configs)
{
    bool has_smtp_alert = false;

    FOR_FIRST(config, configs, n_configs) {
        if (block_enables_smtp_alert(config->root)) {
            has_smtp_alert = true;
        }
        FOR_STATEMENTS(instance, config->root, "vrrp_instance") {
            read_node_addresses(import, config, instance);
        }
    }
    read_gratuitous_arp_settings(import, configs, n_configs);
    FOR_FIRST(config, configs, n_configs) {
        read_mail_settings(import, config->root, has_smtp_alert);
    }
    report_cluster_size(import, configs, n_configs);
}
