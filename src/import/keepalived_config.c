/* keepalived's statements as instances and sync groups. */

#include "import/keepalived_config.h"

/* ------------------------------------------------------------------ addresses */

/* The interface that keepalived makes for the virtual MAC address, which has another name here: "vrrp.51", or what stands behind use_vmac. */
static bool is_vmac_dev(const struct ka_instance *instance, const char *dev)
{
    return instance->has_vmac && (strncmp(dev, "vrrp.", 5) == 0 || streq(dev, statement_value(instance->block, "use_vmac")));
}

/* "10.0.0.50/24 dev eth0 label eth0:1" */
static void read_address(struct import *import, const struct statement *line, struct ka_instance *instance)
{
    struct ka_address address = {.at = line->at, .word = line->words[0]};

    if (import->failed) {
        return;
    }
    if (instance->n_addresses == VIPS_MAX) {
        note(import, IMPORT_ERROR, line->at, "", "more than %d addresses: a cluster has no room for them", VIPS_MAX);
        return;
    }
    if (prefix_parse(line->words[0], &address.prefix, NULL) < 0) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line, "this is no address, and left out");
        return;
    }
    for (int i = 1; i < line->n_words; i++) {
        const char *word = line->words[i];
        const struct keyword_row *row = keyword_find(BLOCK_ADDRESS, word);

        if (row == NULL || row->use == KEYWORD_LOST) {
            note(import, row == NULL ? IMPORT_WARNING : IMPORT_LOST, line->at, word, "%s", row == NULL ? "nothing that belongs to an address" : row->instead);
        }
        instance->has_vmac |= streq(word, "use_vmac");
        i += text_lists("dev brd broadcast scope label peer preferred_lft", word);
        address.dev = streq(word, "dev") && !is_vmac_dev(instance, statement_word(line, i)) ? statement_word(line, i) : address.dev;
    }
    if (address.dev != NULL && streq(address.dev, "lo")) {
        note(import, IMPORT_LOST, line->at, "dev", "a VIP cannot be on lo, where nobody would learn of it: it is on the interface of its instance");
        address.dev = NULL;
    }
    for (size_t i = 0; i < instance->n_addresses; i++) {
        if (addr_equal(&instance->addresses[i].prefix.addr, &address.prefix.addr)) {
            NOTE_STATEMENT(import, IMPORT_WARNING, line, "this address is there twice: the first one counts");
            return;
        }
    }
    APPEND(import, instance->addresses, instance->n_addresses, address);
}

/* The addresses of an instance are of one family, that of the first; the excluded ones may be of any. */
static void read_addresses(struct import *import, const struct statement *block, struct ka_instance *instance)
{
    FOR_STATEMENTS(at, block, "virtual_ipaddress")
    {
        FOR_LINES(line, at)
        {
            read_address(import, line, instance);
            if (instance->n_addresses > 1 && instance->addresses[instance->n_addresses - 1].prefix.addr.family != instance->addresses[0].prefix.addr.family) {
                NOTE_STATEMENT(import, IMPORT_WARNING, line, "is of another family than the first address, and left out by keepalived: virtual_ipaddress_excluded takes both");
                instance->n_addresses--;
            }
        }
    }
    FOR_STATEMENTS(at, block, "virtual_ipaddress_excluded")
    {
        FOR_LINES(line, at)
        {
            read_address(import, line, instance);
        }
    }
    if (instance->n_addresses == 0) {
        note(import, IMPORT_WARNING, instance->at, "vrrp_instance", "%s has no address that could be a VIP%s", instance->name,
             instance->tracks.n_notifies == 0 ? "" : ". If its notify script moves one, for example by a cloud's API, add that address as a VIP, with the script as its hook `after-take`");
    }
}

/* ------------------------------------------------------------------ what is tracked, and told */

/* "NAME [weight N]"; without a weight, that of the definition. */
static void read_tracked(struct import *import, const struct statement *root, const struct statement *line, const char *kind, struct ka_tracks *ret)
{
    const struct statement *definition = statement_find(root, kind, NULL), *said = line->n_words > 1 ? line : NULL;

    while (definition != NULL && !streq(statement_word(definition, 1), line->words[0])) {
        definition = statement_find(root, kind, definition);
    }
    if (definition == NULL || (definition->at.line > line->at.line && streq(definition->at.file, line->at.file))) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line, definition == NULL ? "there is no %s of that name" : "its %s stands below, and is unknown to keepalived here: it is left out, and can be added with `require`",
             kind);
        return;
    }
    struct tracked one = {.at = line->at, .name = line->words[0], .definition = definition};
    int at = said != NULL ? 2 : 1;
    said = said != NULL ? said : statement_last(definition, "weight");
    if (said != NULL) {
        char *end;
        long value = strtol(statement_word(said, at), &end, 10);

        if (said->n_words != at + 1 || *end != '\0' || labs(value) > PRIORITY_MAX) {
            note(import, IMPORT_LOST, said->at, one.name, "behind it can stand `weight` and a number from -253 to 253, and nothing else: the check is left out. `require: [%s]` makes the VIP leave where it fails", draft_name(import, one.name));
            return;
        }
        one.weight = (int)value;
    }
    APPEND(import, ret->tracked, ret->n_tracked, one);
}

/* Behind a notify script stands the user that runs it. */
static void read_notify(struct import *import, const struct statement *root, const struct statement *at, struct ka_tracks *ret)
{
    const char *command = value_command(import, at), *own = at->n_words > 2 ? at->words[2] : script_user(root, at);
    bool is_quoted = strpbrk(at->raw, "\"'") != NULL;

    if (at->n_words > 1) {
        APPEND(import, ret->notifies, ret->n_notifies, (struct notify){.at = at->at, .event = at->words[0], .command = is_quoted ? command : at->words[1], .user = own});
    }
}

static void read_tracks(struct import *import, const struct statement *root, const struct statement *block, const char *interface, struct ka_tracks *ret)
{
    FOR_LINES(at, block)
    {
        if (text_lists("notify_master notify_backup notify_fault notify_stop notify", at->words[0])) {
            read_notify(import, root, at, ret);
        }
        FOR_LINES(line, at)
        {
            if (streq(at->words[0], "track_script")) {
                read_tracked(import, root, line, "vrrp_script", ret);
            } else if (streq(at->words[0], "track_process")) {
                read_tracked(import, root, line, "vrrp_track_process", ret);
            } else if (!streq(at->words[0], "track_interface")) {
                break;
            } else if (line->n_words > 1 || strlen(line->words[0]) >= DEV_SIZE) {
                note(import, IMPORT_LOST, line->at, "track_interface", "an interface has no weight here: `track: [%.40s]` takes the VIP from a node where that is down", line->words[0]);
            } else if (interface == NULL || !streq(line->words[0], interface)) { /* that one is always watched */
                APPEND(import, ret->interfaces, ret->n_interfaces, line->words[0]);
            }
        }
    }
}

/* ------------------------------------------------------------------ instances */

/* Which node has the addresses first, and whether a better one takes them back. */
static void read_state(struct import *import, const struct statement *block, struct ka_instance *instance)
{
    const struct statement *priority = statement_last(block, "priority"), *no = NULL;
    bool is_master = streq(statement_value(block, "state"), "MASTER");

    FOR_LINES(at, block)
    {
        no = streq(at->words[0], "nopreempt") ? at : streq(at->words[0], "preempt") ? NULL : no; /* the last one counts */
    }
    instance->priority = is_master ? PRIORITY_OWNER : PRIORITY_DEFAULT;
    instance->priority = priority != NULL ? value_number(import, priority, 1, 1, PRIORITY_OWNER, PRIORITY_DEFAULT) : instance->priority;
    instance->nopreempt = no != NULL && !is_master && instance->priority != PRIORITY_OWNER;
    if (no != NULL && !instance->nopreempt) {
        note(import, IMPORT_WARNING, no->at, "nopreempt",
             "keepalived ignores it together with state MASTER or priority 255: the VIP comes back, and so it does here (`failback: auto`). Write `failback: never` if it is to stay");
    }
    if (no == NULL && !is_master) {
        instance->preempt_delay_ms = value_seconds(import, statement_last(block, "preempt_delay"), 0);
    }
}

/* The sync group that has the instance, or NULL. */
static const struct ka_sync *read_sync(struct import *import, const struct statement *root, const char *instance)
{
    FOR_STATEMENTS(at, root, "vrrp_sync_group")
    {
        const struct statement *group = statement_last(at, "group");

        for (const struct statement *line = group != NULL ? group->first : NULL; line != NULL; line = line->next) {
            FOR_FIRST(word, line->words, line->n_words) {
                if (!streq(*word, instance)) {
                    continue;
                }
                struct ka_sync *sync = arena_take(&import->arena, sizeof *sync);
                *sync = (struct ka_sync){.block = at, .name = statement_word(at, 1), .has_weights = statement_last(at, "sync_group_tracking_weight") != NULL};
                read_tracks(import, root, at, NULL, &sync->tracks);
                return sync;
            }
        }
    }
    return NULL;
}

static void read_instance(struct import *import, const struct statement *block, struct ka_config *config)
{
    const struct statement *interface = statement_last(block, "interface"), *id = statement_last(block, "virtual_router_id");
    struct ka_instance instance = {.at = block->at, .block = block, .name = statement_word(block, 1), .has_vmac = statement_last(block, "use_vmac") != NULL};

    interface = interface != NULL ? interface : global_last(config->root, "default_interface");
    instance.interface = interface != NULL && interface->n_words > 1 ? interface->words[1] : NULL;
    instance.virtual_router_id = id != NULL ? value_number(import, id, 1, 1, 255, 0) : 0;
    instance.sync = read_sync(import, config->root, instance.name);
    read_state(import, block, &instance);
    read_tracks(import, config->root, block, instance.interface, &instance.tracks);
    read_addresses(import, block, &instance);
    if (instance.n_addresses > 0) {
        APPEND(import, config->instances, config->n_instances, instance);
    }
}

void keepalived_config(struct import *import, const struct statement *root, struct ka_config *ret)
{
    unsigned n = 0;

    ret->root = root;
    keywords_judge(import, root, BLOCK_TOP);
    FOR_STATEMENTS(at, root, "vrrp_instance")
    {
        if (++n > VIPS_MAX) {
            note(import, IMPORT_ERROR, at->at, "", "more than %d instances: a cluster has no room for them", VIPS_MAX);
            return;
        }
    }
    for (const struct statement *at = statement_find(root, "vrrp_instance", NULL); at != NULL && !import->failed; at = statement_find(root, "vrrp_instance", at)) {
        read_instance(import, at, ret);
    }
}
