/* Extracts the VRRP instances and sync groups of one node from the statements of its keepalived.conf. */

#include "import/keepalived/keepalived_config.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define VIRTUAL_ROUTER_ID_MAX 255
#define PASSWORD_MAX_LEN 8 /* keepalived ignores the rest of a longer auth_pass. */

/* ------------------------------------------------------------------ addresses */

/* Returns the prefix of the names that keepalived gives to the interfaces of virtual MAC addresses. */
static const char *get_vmac_prefix(const struct ka_instance *instance)
{
    const struct ka_statement *prefix = statement_find_global(instance->block->parent, "vmac_prefix");

    return prefix != NULL ? statement_get_word(prefix, 1) : "vrrp";
}

/* Returns whether `dev` is the macvlan interface that keepalived creates for the virtual MAC address: either
 * "vrrp.51" and the like, or the argument of use_vmac. vipd gives that interface another name. */
static bool is_vmac_interface(const struct ka_instance *instance, const char *dev)
{
    if (!instance->has_vmac) {
        return false;
    }
    const char *prefix = get_vmac_prefix(instance);

    if (string_has_prefix(dev, prefix) && dev[strlen(prefix)] == '.') {
        return true;
    }
    return string_has_prefix(dev, "vrrp.") || streq(dev, statement_get_value(instance->block, "use_vmac"));
}

/* Returns whether the VIP behaves like an address with this option, although the option is not converted. */
static bool option_makes_no_difference(const struct prefix *address, const char *option, const char *argument)
{
    if (word_list_contains("brd broadcast", option)) {
        return streq(argument, "+") || draft_is_default_broadcast(address, argument);
    }
    if (streq(option, "noprefixroute")) {
        return address->len == addr_size(&address->addr) * CHAR_BIT;
    }
    /* The kernel ignores these flags of an IPv4 address. */
    return address->addr.family == 4 && word_list_contains("home -nodad mngtmpaddr", option);
}

/* Reports how the interface of a virtual MAC address differs in vipd. `statement` is a line "use_vmac [NAME]
 * [MAC]" of an instance, or NULL if only the address at `at` has the option. */
static void report_vmac_differences(struct import *import, const struct ka_statement *statement,
                                    struct place at)
{
    import_add_note(
        import, IMPORT_WARNING, at, "use_vmac",
        "the interface gets a different name: vipd creates `vipd.NUMBER.N` for each VIP, where "
        "NUMBER is the VIP's `vmac` and N can vary. Update any firewall rules, sysctls and scripts "
        "that use keepalived's name (in iptables, `vipd.+` matches all of these interfaces)");
    for (int i = 1; statement != NULL && i < statement->n_words; i++) {
        if (strchr(statement->words[i], ':') != NULL) {
            NOTE_STATEMENT(import, IMPORT_LOST, statement,
                           "vipd cannot use the MAC address %.20s: a virtual MAC address is always "
                           "00:00:5e:00:01:NUMBER (IPv6: 00:00:5e:00:02:NUMBER). Update any static ARP "
                           "entries and switch port filters",
                           statement->words[i]);
        }
    }
}

static bool is_on_other_interface(const struct ka_instance *instance, const char *dev)
{
    return dev != NULL && instance->interface != NULL && !streq(dev, instance->interface);
}

/* Adds a note if keepalived gives a virtual MAC address to an address that is not on its instance's
 * interface, because the import gives that VIP none. */
static void report_lost_vmac_on_other_interface(struct import *import, const struct ka_statement *line,
                                                const struct ka_instance *instance, const char *dev,
                                                bool has_option)
{
    if (is_on_other_interface(instance, dev) && (has_option || instance->has_vmac_on_other_interfaces)) {
        import_add_note(import, IMPORT_LOST, line->at, "use_vmac",
                        "this address is not on the instance's interface, so the import gives it no virtual "
                        "MAC address. To give it one, add `vmac: NUMBER` to the VIP");
    }
}

/* Parses the options after an address, as in "10.0.0.50/24 dev eth0 label eth0:1", and sets
 * instance->has_vmac if one is use_vmac. Returns the interface from the option `dev`, or NULL. */
static const char *parse_address_options(struct import *import, const struct ka_statement *line,
                                         const struct prefix *address, struct ka_instance *instance)
{
    const char *dev = NULL;
    bool had_vmac = instance->has_vmac;
    bool has_vmac_option = false;

    for (int i = 1; i < line->n_words; i++) {
        const char *option = line->words[i];
        const struct keyword_row *row = keyword_find(BLOCK_ADDRESS, option);

        if (row == NULL) {
            import_add_note(import, IMPORT_WARNING, line->at, option,
                            "this is not a known address option, so it is ignored");
        } else if (row->use == KEYWORD_LOST &&
                   !option_makes_no_difference(address, option, statement_get_word(line, i + 1))) {
            import_add_note(import, IMPORT_LOST, line->at, option, "%s", row->instead);
        }
        if (streq(option, "use_vmac")) {
            instance->has_vmac = true;
            has_vmac_option = true;
        }
        if (word_list_contains("dev brd broadcast scope label peer preferred_lft", option)) {
            i++; /* These options have an argument. */
            const char *argument = statement_get_word(line, i);

            if (streq(option, "scope") && argument[0] != '\0' &&
                !word_list_contains("global universe 0", argument) &&
                !string_has_prefix(line->words[0], "fe80:")) {
                import_add_note(import, IMPORT_LOST, line->at, option,
                                "a VIP always has global scope, so the scope %.20s is ignored", argument);
            }
            if (streq(option, "dev") && !is_vmac_interface(instance, argument)) {
                dev = argument;
            }
        }
    }
    report_lost_vmac_on_other_interface(import, line, instance, dev, has_vmac_option);
    if (has_vmac_option && !had_vmac && !is_on_other_interface(instance, dev)) {
        report_vmac_differences(import, NULL, line->at);
    }
    return dev;
}

/* Parses "ADDRESS[/LENGTH]". keepalived replaces a length that is no valid number, also a netmask, by that of
 * a single host. Returns false if there is no address. */
static bool parse_virtual_address(struct import *import, const struct ka_statement *line, struct prefix *ret)
{
    const char *word = line->words[0];
    const char *slash = strchr(word, '/');

    if (slash == NULL) {
        return prefix_parse(word, ret, NULL) == 0;
    }
    if (strchr(slash, '.') == NULL && prefix_parse(word, ret, NULL) == 0) {
        return true;
    }
    if (prefix_parse(IMPORT_COPY(import, word, (size_t)(slash - word)), ret, NULL) != 0) {
        return false;
    }
    NOTE_STATEMENT(
        import, IMPORT_WARNING, line,
        "the prefix length is not a valid number. keepalived uses /%u in this case, and so does the import",
        ret->len);
    return true;
}

/* Adds the address of a line to an instance. `family` is the family that it must have, or 0 for either. */
static void read_virtual_address(struct import *import, const struct ka_statement *line, uint8_t family,
                                 struct ka_instance *instance)
{
    struct ka_address address = {.at = line->at, .word = line->words[0]};

    if (import->failed) {
        return;
    }
    if (instance->n_addresses == VIPS_MAX) {
        import_add_note(import, IMPORT_ERROR, line->at, "",
                        "too many addresses: a cluster can have at most %d VIPs", VIPS_MAX);
        return;
    }
    if (!parse_virtual_address(import, line, &address.prefix)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line, "this is not a valid address, so it is ignored");
        return;
    }
    if (family != 0 && address.prefix.addr.family != family) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line,
                       "this is an IPv%u instance, so keepalived ignores this address, and so does the "
                       "import. To mix address families, list it in virtual_ipaddress_excluded",
                       family);
        return;
    }
    address.dev = parse_address_options(import, line, &address.prefix, instance);
    if (address.dev != NULL && streq(address.dev, "lo")) {
        import_add_note(import, IMPORT_LOST, line->at, "dev",
                        "a VIP cannot be on lo, because other hosts could not find it there. It uses the "
                        "interface of its instance instead");
        address.dev = NULL;
    }
    if (!name_index_add(&import->arena, &instance->address_set, "", ADDR_TEXT(&address.prefix.addr), 0)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line,
                       "this address is listed twice; only the first entry is used");
        return;
    }
    APPEND(import, instance->addresses, instance->n_addresses, address);
}

/* Returns the address family that a statement of an instance implies, or 0 if it implies none. */
static uint8_t find_implied_family(const struct ka_statement *statement)
{
    const char *keyword = statement->words[0];
    const char *address = "";
    struct prefix prefix;

    if (streq(keyword, "native_ipv6")) {
        return 6;
    }
    if (word_list_contains("unicast_src_ip mcast_src_ip mcast_dst_ip", keyword)) {
        address = statement_get_word(statement, 1);
    } else if (word_list_contains("unicast_peer virtual_ipaddress", keyword)) {
        address = statement_get_word(statement->first_child, 0);
    }
    return prefix_parse(address, &prefix, NULL) == 0 ? prefix.addr.family : 0;
}

/* Returns the address family of an instance, which its first statement with an address sets, or 0. */
static uint8_t find_instance_family(const struct ka_statement *block)
{
    FOR_LINES(statement, block) {
        uint8_t family = find_implied_family(statement);

        if (family != 0) {
            return family;
        }
    }
    return 0;
}

/* keepalived requires all addresses in virtual_ipaddress to have the family of the instance. Addresses in
 * virtual_ipaddress_excluded may have either family. */
static void read_instance_addresses(struct import *import, struct ka_instance *instance)
{
    uint8_t family = find_instance_family(instance->block);

    FOR_STATEMENTS(list, instance->block, "virtual_ipaddress") {
        FOR_LINES(line, list) {
            read_virtual_address(import, line, family, instance);
        }
    }
    FOR_STATEMENTS(list, instance->block, "virtual_ipaddress_excluded") {
        FOR_LINES(line, list) {
            read_virtual_address(import, line, 0, instance);
        }
    }
    if (instance->n_addresses == 0) {
        import_add_note(import, IMPORT_WARNING, instance->at, "vrrp_instance",
                        "%s has no address that can become a VIP%s", instance->name,
                        instance->tracks.n_notifies == 0
                            ? ""
                            : ". If its notify script moves an address, for example through a cloud API, add "
                              "that address as a VIP, and use the script as its `after-take` hook");
    }
}

/* ------------------------------------------------------------------ tracking and notify scripts */

/*
 * Parses word `i` of a statement as a signed VRRP weight, which `reverse` or `noreverse` may follow. Without
 * either, tracked->is_reversed keeps its value. Returns false if the weight is invalid.
 *
 * With `reverse`, keepalived subtracts the weight instead of adding it, and a weight of 0 means a fault while
 * the test succeeds. That equals the negated test with the opposite weight.
 */
static bool parse_tracking_weight(const struct ka_statement *statement, int i, struct ka_tracked *tracked)
{
    const char *direction = statement_get_word(statement, i + 1);
    bool has_direction = streq(direction, "reverse") || streq(direction, "noreverse");

    if (statement->n_words != (has_direction ? i + 2 : i + 1) || !streq(statement->words[i - 1], "weight")) {
        return false;
    }
    char *end;
    long weight = strtol(statement->words[i], &end, 10);
    if (*end != '\0') {
        return false;
    }
    if (labs(weight) > PRIORITY_MAX) {
        return false;
    }
    if (has_direction) {
        tracked->is_reversed = streq(direction, "reverse");
    }
    tracked->weight = (int)(tracked->is_reversed ? -weight : weight);
    return true;
}

const struct ka_statement *keepalived_find_definition(const struct ka_statement *root, enum tracked_kind kind,
                                                      const char *name)
{
    switch (kind) {
    case TRACKED_SCRIPT:
        return statement_find_named(root, "vrrp_script", name);
    case TRACKED_PROCESS:
        return statement_find_named(root, "vrrp_track_process", name);
    case TRACKED_FILE:
        if (statement_find_named(root, "track_file", name) != NULL) {
            return statement_find_named(root, "track_file", name);
        }
        return statement_find_named(root, "vrrp_track_file", name);
    case TRACKED_INTERFACE:
        break;
    }
    return NULL;
}

/* Reads a line "NAME [weight N]" of a track_script, track_process or track_file block. If the line has no
 * weight, the weight in the definition of NAME applies. */
static void read_tracked_definition(struct import *import, const struct ka_statement *root,
                                    const struct ka_statement *line, enum tracked_kind kind,
                                    struct ka_tracks *tracks)
{
    const struct ka_statement *definition = keepalived_find_definition(root, kind, line->words[0]);

    if (definition == NULL) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line,
                       "this name is not defined, so keepalived ignores it, and so does the import");
        return;
    }
    if (definition->at.line > line->at.line && streq(definition->at.file, line->at.file)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line,
                       "its %s is defined later in the file, so keepalived ignores this line, and so does "
                       "the import. To use the check, move the definition up and import again",
                       definition->words[0]);
        return;
    }
    struct ka_tracked tracked = {
        .kind = kind, .at = line->at, .name = line->words[0], .definition = definition};
    const struct ka_statement *weight = line;
    int weight_index = 2;

    if (line->n_words == 1) {
        weight = statement_find_last(definition, "weight");
        weight_index = 1;
    }
    tracked.is_reversed = streq(statement_get_word(statement_find_last(definition, "weight"), 2), "reverse");
    if (weight != NULL && !parse_tracking_weight(weight, weight_index, &tracked)) {
        import_add_note(
            import, IMPORT_LOST, weight->at, tracked.name,
            "only `weight` and a number from -253 to 253 can follow the name, so the check is omitted. To "
            "move the VIP when the check fails, define it and add `require: [%s]` to the VIP",
            draft_sanitize_name(import, tracked.name));
        return;
    }
    /* The default weight of a file is 1. */
    if (kind == TRACKED_FILE && (weight == NULL || tracked.weight != 0)) {
        NOTE_STATEMENT(import, IMPORT_LOST, line,
                       "the number in this file changes the priority, but a vipd check can only pass or "
                       "fail. Write an `exec` check that reads the file, and give the check a weight");
        return;
    }
    APPEND(import, tracks->tracked, tracks->n_tracked, tracked);
}

/*
 * Reads a line of a track_interface block. `own_interface` is the VRRP instance's interface, or NULL. A line
 * that names that interface is skipped, because vipd always monitors the interface of a VIP.
 */
static void read_tracked_interface(struct import *import, const struct ka_statement *line,
                                   const char *own_interface, struct ka_tracks *tracks)
{
    const char *name = line->words[0];
    struct ka_tracked tracked = {.kind = TRACKED_INTERFACE, .at = line->at, .name = name, .definition = line};

    if (own_interface != NULL && streq(name, own_interface)) {
        return;
    }
    if (strlen(name) >= DEV_SIZE || strchr(name, '/') != NULL) {
        NOTE_STATEMENT(import, IMPORT_WARNING, line, "this is not a valid interface name, so it is ignored");
        return;
    }
    if (line->n_words > 1 && !parse_tracking_weight(line, 2, &tracked)) {
        import_add_note(import, IMPORT_LOST, line->at, "track_interface",
                        "only `weight` and a number can follow the interface name, so this line is ignored. "
                        "To move the VIP when the interface goes down, add `track: [%s]` to the VIP",
                        name);
        return;
    }
    if (tracked.weight != 0 || tracked.is_reversed) {
        APPEND(import, tracks->tracked, tracks->n_tracked, tracked);
    } else {
        APPEND(import, tracks->interfaces, tracks->n_interfaces, name);
    }
}

/* Reads a statement of the form "notify_master COMMAND [USER]". */
static void read_notify_script(struct import *import, const struct ka_statement *root,
                               const struct ka_statement *statement, struct ka_tracks *tracks)
{
    if (statement->n_words < 2) {
        return;
    }
    FOR_FIRST(earlier, tracks->notifies, tracks->n_notifies) {
        if (streq(earlier->event, statement->words[0])) {
            NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                           "keepalived runs only the first script of this kind, so this script is omitted");
            return;
        }
    }
    struct ka_notify notify = {
        .at = statement->at,
        .event = statement->words[0],
        .command = statement_parse_command(import, statement),
        .user = statement_parse_command_user(import, statement),
    };

    if (notify.user == NULL) {
        notify.user = script_find_user(root, statement);
    } else if (strpbrk(statement->raw, "\"'") == NULL && is_valid_user_name(notify.user)) {
        NOTE_STATEMENT(import, IMPORT_NOTE, statement,
                       "keepalived treats '%.40s' as the user that runs the script, and so does the import. "
                       "If it is an argument, put the whole command in quotes",
                       notify.user);
    }
    if (notify.user != NULL && !is_valid_user_name(notify.user)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "'%.40s' is not a valid user name, so keepalived does not run this script, and the "
                       "import omits it. If it is an argument, put the whole command in straight quotes (\")",
                       notify.user);
        return;
    }
    APPEND(import, tracks->notifies, tracks->n_notifies, notify);
}

static void read_tracking_and_notify_scripts(struct import *import, const struct ka_statement *root,
                                             const struct ka_statement *block, const char *own_interface,
                                             struct ka_tracks *tracks)
{
    FOR_LINES(statement, block) {
        const char *keyword = statement->words[0];

        if (word_list_contains("notify_master notify_backup notify_fault notify_stop notify", keyword)) {
            read_notify_script(import, root, statement, tracks);
        } else if (streq(keyword, "track_script")) {
            FOR_LINES(line, statement) {
                read_tracked_definition(import, root, line, TRACKED_SCRIPT, tracks);
            }
        } else if (streq(keyword, "track_process")) {
            FOR_LINES(line, statement) {
                read_tracked_definition(import, root, line, TRACKED_PROCESS, tracks);
            }
        } else if (streq(keyword, "track_file")) {
            FOR_LINES(line, statement) {
                read_tracked_definition(import, root, line, TRACKED_FILE, tracks);
            }
        } else if (streq(keyword, "track_interface")) {
            FOR_LINES(line, statement) {
                read_tracked_interface(import, line, own_interface, tracks);
            }
        }
    }
}

/* ------------------------------------------------------------------ instances */

/* Returns an instance's `nopreempt` statement, or NULL if it has none or a later `preempt` overrides it. */
static const struct ka_statement *find_effective_nopreempt(const struct ka_statement *block)
{
    const struct ka_statement *nopreempt = NULL;

    FOR_LINES(line, block) {
        if (streq(line->words[0], "nopreempt")) {
            nopreempt = line;
        } else if (streq(line->words[0], "preempt")) {
            nopreempt = NULL;
        }
    }
    return nopreempt;
}

static bool is_in_strict_mode(const struct ka_statement *root, const struct ka_statement *instance)
{
    const struct ka_statement *own = statement_find_last(instance, "strict_mode");

    if (own != NULL) {
        return !word_list_contains("off no false", statement_get_word(own, 1));
    }
    return statement_find_global(root, "vrrp_strict") != NULL;
}

static void read_priority_and_preemption(struct import *import, struct ka_instance *instance)
{
    const struct ka_statement *block = instance->block;
    const struct ka_statement *priority = statement_find_last(block, "priority");
    const struct ka_statement *nopreempt = find_effective_nopreempt(block);
    bool is_master = streq(statement_get_value(block, "state"), "MASTER");

    bool uses_ah =
        streq(statement_get_value(statement_find_last(block, "authentication"), "auth_type"), "AH");

    if (priority == NULL && is_master) {
        instance->priority = PRIORITY_OWNER;
    } else {
        instance->priority = statement_parse_number(import, priority, 1, PRIORITY_OWNER, PRIORITY_DEFAULT);
    }
    /* With IPsec AH authentication, keepalived starts as backup whatever the keyword `state` says. */
    if (uses_ah && instance->priority != PRIORITY_OWNER) {
        is_master = false;
    }
    instance->nopreempt = nopreempt != NULL && !is_master && instance->priority != PRIORITY_OWNER;
    if (nopreempt != NULL && !instance->nopreempt) {
        import_add_note(
            import, IMPORT_WARNING, nopreempt->at, "nopreempt",
            "keepalived ignores nopreempt with state MASTER or priority 255, and so does the import. "
            "To keep the VIP from returning to a preferred node, set `failback: never`");
    }
    const struct ka_statement *delay = statement_find_last(block, "preempt_delay");
    if (delay == NULL || nopreempt != NULL) {
        return;
    }
    if (is_master || is_in_strict_mode(block->parent, block)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, delay,
                       "keepalived ignores preempt_delay with state MASTER or in strict mode, and so does "
                       "the import. To delay failback, set `failback: after TIME`");
        return;
    }
    instance->preempt_delay_ms = statement_parse_duration_ms(import, delay, 0);
}

/* Reads the settings that VRRP version 2 requires to be equal on all nodes. Version 3 has no such settings.
 */
static void read_advert_settings(struct import *import, struct ka_instance *instance)
{
    const struct ka_statement *block = instance->block;
    const struct ka_statement *version = statement_find_last(block, "version");
    const struct ka_statement *authentication = statement_find_last(block, "authentication");

    if (version == NULL) {
        version = statement_find_global(block->parent, "vrrp_version");
    }
    instance->password = "";
    if (streq(statement_get_word(version, 1), "3") || find_instance_family(block) == 6) {
        return;
    }
    instance->advert_interval_ms = statement_parse_duration_ms(
        import, statement_find_last(block, "advert_int"), ADVERT_INTERVAL_DEFAULT_MS);
    if (statement_find_last(authentication, "auth_type") != NULL &&
        !is_in_strict_mode(block->parent, block)) {
        instance->password =
            IMPORT_PRINT(import, "%.*s", PASSWORD_MAX_LEN, statement_get_value(authentication, "auth_pass"));
    }
}

/* Returns whether keepalived reads a vrrp_instance or vrrp_sync_group. If it does not, adds a warning. */
static bool validate_block_name(struct import *import, const struct ka_statement *root,
                                const struct ka_statement *block)
{
    if (block->n_words != 2) {
        NOTE_STATEMENT(import, IMPORT_WARNING, block,
                       "the name must be one word. keepalived skips this block, and so does the import");
        return false;
    }
    if (statement_find_named(root, block->words[0], block->words[1]) != block) {
        NOTE_STATEMENT(
            import, IMPORT_WARNING, block,
            "an earlier block is also named %.60s. keepalived skips this block, and so does the import",
            block->words[1]);
        return false;
    }
    return true;
}

/* Adds a vrrp_sync_group to `config`. An instance belongs to the first group that lists it. */
static void read_sync_group(struct import *import, const struct ka_statement *block, struct ka_config *config)
{
    const struct ka_statement *list = statement_find(block, "group", NULL);
    struct ka_sync_group sync = {
        .block = block,
        .name = statement_get_word(block, 1),
        .has_weights = statement_find_last(block, "sync_group_tracking_weight") != NULL ||
                       statement_find_last(block, "global_tracking") != NULL,
    };

    if (list == NULL) {
        return;
    }
    FOR_LINES(line, list) {
        FOR_FIRST(word, line->words, line->n_words) {
            name_index_add(&import->arena, &config->sync_positions, "", *word, config->n_sync_groups);
        }
    }
    read_tracking_and_notify_scripts(import, config->root, block, NULL, &sync.tracks);
    APPEND(import, config->sync_groups, config->n_sync_groups, sync);
}

static void read_vrrp_instance(struct import *import, const struct ka_statement *block,
                               struct ka_config *config)
{
    const struct ka_statement *interface = statement_find_last(block, "interface");
    const struct ka_statement *vmac = statement_find_last(block, "use_vmac");
    struct ka_instance instance = {
        .at = block->at,
        .block = block,
        .name = statement_get_word(block, 1),
        .has_vmac = vmac != NULL,
        .has_vmac_on_other_interfaces = statement_find_last(block, "use_vmac_addr") != NULL,
        .ignores_own_interface = statement_find_last(block, "dont_track_primary") != NULL,
    };

    if (interface == NULL) {
        interface = statement_find_global(config->root, "default_interface");
    }
    if (interface != NULL && interface->n_words > 1) {
        instance.interface = interface->words[1];
    }
    instance.virtual_router_id = statement_parse_number(
        import, statement_find_last(block, "virtual_router_id"), 1, VIRTUAL_ROUTER_ID_MAX, 0);
    size_t sync_position = name_index_find(&config->sync_positions, "", instance.name);
    if (sync_position != NAME_INDEX_NONE) {
        instance.sync = &config->sync_groups[sync_position];
    }
    if (vmac != NULL) {
        report_vmac_differences(import, vmac, vmac->at);
    }
    read_priority_and_preemption(import, &instance);
    read_advert_settings(import, &instance);
    read_tracking_and_notify_scripts(import, config->root, block, instance.interface, &instance.tracks);
    read_instance_addresses(import, &instance);
    if (instance.n_addresses > 0) {
        APPEND(import, config->instances, config->n_instances, instance);
    }
}

const char *virtual_server_format_key(struct import *import, const struct ka_statement *server)
{
    char *key = IMPORT_PRINT(import, "%s %s %s", statement_get_word(server, 1), statement_get_word(server, 2),
                             statement_get_value(server, "protocol"));

    for (char *c = strrchr(key, ' '); *c != '\0'; c++) {
        *c = (char)toupper((unsigned char)*c);
    }
    return key;
}

void keepalived_read_config(struct import *import, const struct ka_statement *root, struct ka_config *config)
{
    unsigned n_instances = 0;

    config->root = root;
    keywords_validate_block(import, root, BLOCK_TOP);
    FOR_STATEMENTS(block, root, "vrrp_instance") {
        n_instances++;
        if (n_instances > VIPS_MAX) {
            import_add_note(import, IMPORT_ERROR, block->at, "",
                            "too many instances: a cluster can have at most %d VIPs", VIPS_MAX);
            return;
        }
    }
    FOR_STATEMENTS(server, root, "virtual_server") {
        name_index_add(&import->arena, &config->server_positions, "",
                       virtual_server_format_key(import, server), config->n_servers);
        APPEND(import, config->servers, config->n_servers, server);
    }
    FOR_STATEMENTS(block, root, "vrrp_sync_group") {
        if (validate_block_name(import, root, block)) {
            read_sync_group(import, block, config);
        }
    }
    FOR_STATEMENTS(block, root, "vrrp_instance") {
        if (!import->failed && validate_block_name(import, root, block)) {
            read_vrrp_instance(import, block, config);
        }
    }
}
