/* What keepalived's files say of a node's own address and its peers, of announcements, and of mails: in vipd the nodes' files, and settings of the cluster. */

#include "import/keepalived_unit.h"

#define COUNT_MAX 100
#define REFRESH_MAX_S 86400
#define REPEAT_DEFAULT 5
#define INTERVAL_MIN_MS 10
#define INTERVAL_MAX_MS 1000 /* a neighbour that misses one waits no longer for the next */

/* ------------------------------------------------------------------ nodes */

static void read_node(struct import *import, const struct ka_config *config, const struct statement *instance)
{
    struct draft *draft = &import->draft;
    const struct statement *peers = statement_last(instance, "unicast_peer"), *own = statement_last(instance, "unicast_src_ip");
    struct prefix prefix;

    own = own != NULL ? own : statement_last(instance, "mcast_src_ip");
    if (draft->nodes[config->node].addr.family == 0 && prefix_parse(statement_word(own, 1), &prefix, NULL) == 0) {
        draft->nodes[config->node].addr = prefix.addr;
    }
    for (const struct statement *line = peers != NULL ? peers->first : NULL; line != NULL; line = line->next) {
        bool known = prefix_parse(line->words[0], &prefix, NULL) != 0;

        for (size_t i = 0; i < draft->n_peers && !known; i++) {
            known = addr_equal(&draft->peers[i], &prefix.addr);
        }
        if (!known) {
            APPEND(import, draft->peers, draft->n_peers, prefix.addr);
        }
    }
}

/* ------------------------------------------------------------------ announcements */

/* The first value that is said, of all nodes and instances: vipd has one for the cluster. */
static uint32_t read_announce(struct import *import, const struct ka_config *configs, size_t n, const char *name, unsigned least, unsigned most)
{
    const char *global = IMPORT_PRINT(import, "vrrp_%s", name);
    uint32_t value = 0;

    FOR_FIRST(config, configs, n) {
        FOR_LINES(block, config->root)
        {
            FOR_LINES(at, block)
            {
                if (!streq(at->words[0], name) && !streq(at->words[0], global)) {
                    continue;
                }
                unsigned own = value_number(import, at, 1, 0, INT32_MAX, 0);
                own = own < least ? least : MIN(own, most);
                if (value != 0 && value != own) {
                    NOTE_STATEMENT(import, IMPORT_LOST, at, "announcements are the same for all VIPs: %u, which is said first, counts", value);
                }
                value = value != 0 ? value : own;
            }
        }
    }
    return value;
}

static void read_announcements(struct import *import, const struct ka_config *configs, size_t n)
{
    struct draft *draft = &import->draft;
    uint32_t delay_ms = 1000 * read_announce(import, configs, n, "garp_master_delay", 0, REFRESH_MAX_S);

    draft->announce_count = read_announce(import, configs, n, "garp_master_repeat", 1, COUNT_MAX);
    draft->announce_refresh_s = read_announce(import, configs, n, "garp_master_refresh", 0, REFRESH_MAX_S);
    if (delay_ms != 0) { /* the second series, after that time: there is one, with as many announcements, that lasts as long */
        uint32_t count = 2 * (draft->announce_count != 0 ? draft->announce_count : REPEAT_DEFAULT) - 1, interval_ms = delay_ms / count / INTERVAL_MIN_MS * INTERVAL_MIN_MS;

        interval_ms = interval_ms < INTERVAL_MIN_MS ? INTERVAL_MIN_MS : MIN(interval_ms, INTERVAL_MAX_MS);
        draft->announce_interval_ms = interval_ms;
        draft->announce_count = delay_ms / interval_ms < COUNT_MAX ? delay_ms / interval_ms + 1 : COUNT_MAX;
    }
}

/* ------------------------------------------------------------------ mails */

/* A smtp_alert at any depth: without one keepalived sends nothing, whatever addresses it has. */
static bool alerts(const struct statement *block)
{
    FOR_LINES(at, block)
    {
        if ((strncmp(at->words[0], "smtp_alert", 10) == 0 && !text_lists("off no false", statement_word(at, 1))) || alerts(at)) {
            return true;
        }
    }
    return false;
}

static bool is_mail(const char *word)
{
    return strchr(word, '@') != NULL && word[strcspn(word, ",<>\"' ")] == '\0';
}

static void add_mail(struct import *import, struct place at, const char *word)
{
    struct draft *draft = &import->draft;

    FOR_FIRST(mail, draft->mails, draft->n_mails) {
        if (streq(*mail, word)) {
            return;
        }
    }
    if (is_mail(word)) {
        APPEND(import, draft->mails, draft->n_mails, word);
    } else {
        note(import, IMPORT_WARNING, at, "notification_email", "'%.60s' is no mail address", word);
    }
}

static void read_mails(struct import *import, const struct statement *root, bool any)
{
    struct draft *draft = &import->draft;
    const struct statement *list = global_last(root, "notification_email"), *server = global_last(root, "smtp_server");
    const char *from = statement_word(global_last(root, "notification_email_from"), 1), *host = statement_word(server, 1);

    if (list == NULL) {
        return;
    }
    if (!any) {
        note(import, IMPORT_NOTE, list->at, "notification_email", "keepalived sends nothing there without smtp_alert, and so it stays: `vipctl notify add ops --mail ADDRESS` changes that");
        return;
    }
    FOR_LINES(line, list)
    {
        FOR_FIRST(word, line->words, line->n_words) {
            add_mail(import, line->at, *word);
        }
    }
    draft->mails_at = draft->mails_at.line == 0 ? list->at : draft->mails_at;
    draft->mail_from = draft->mail_from == NULL && is_mail(from) ? from : draft->mail_from;
    if (draft->mail_relay == NULL && host[0] != '\0') {
        draft->mail_relay = IMPORT_PRINT(import, strchr(host, ':') != NULL ? "smtp://[%s]:%s" : "smtp://%s:%s", host, server->n_words > 2 ? server->words[2] : "25");
    }
}

void keepalived_settings(struct import *import, const struct ka_config *configs, size_t n)
{
    bool any = false;

    FOR_FIRST(config, configs, n) {
        any |= alerts(config->root);
        FOR_STATEMENTS(at, config->root, "vrrp_instance")
        {
            read_node(import, config, at);
        }
    }
    read_announcements(import, configs, n);
    for (size_t i = 0; i < n; i++) {
        read_mails(import, configs[i].root, any);
    }
}
