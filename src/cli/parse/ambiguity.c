/* Rejects command lines that are well-formed, but have more than one plausible meaning.
 *
 * The daemon validates each value. It cannot see what only the typed line shows: an option that is repeated,
 * or a list that is empty because a shell variable was not set. */

#include "cli/parse/ambiguity.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define ITEM_SIZE 128

enum empty_value
{
    EMPTY_IS_REJECTED,
    EMPTY_IS_ACCEPTED,
    EMPTY_DEPENDS_ON_VIP, /* It is rejected if the VIP has the restriction. */
};

/* Each row describes an option for which an empty list would lift a restriction. The user must type `keyword`
 * to lift it, because an empty value is usually an unset shell variable. Where the keyword is "all", the
 * value "none" is rejected too: it could mean either an empty list or no restriction. */
static const struct restriction
{
    const char *command;
    const char *option;
    enum empty_value empty;
    const char *keyword;
    const char *effect; /* what the keyword does */
} RESTRICTIONS[] = {
    {"vip add", "nodes", EMPTY_IS_ACCEPTED, "all",
     "lets every node hold the VIP; --disabled lets no node hold it"},
    {"vip set", "nodes", EMPTY_DEPENDS_ON_VIP, "all",
     "lets every node hold the VIP; vipctl vip disable lets no node hold it"},
    {"vip set", "require", EMPTY_DEPENDS_ON_VIP, "none",
     "lets nodes hold the VIP without passing its checks"},
    {"vip set", "track", EMPTY_DEPENDS_ON_VIP, "none",
     "lets nodes hold the VIP without its tracked interfaces"},
    {"vip set", "apart-from", EMPTY_DEPENDS_ON_VIP, "none", "lets the VIP share a node with any other VIP"},
    {"vip set", "group", EMPTY_DEPENDS_ON_VIP, "none", "takes the VIP out of its group"},
    {"vip add", "ports", EMPTY_IS_REJECTED, "all", "leaves every port open"},
    {"vip set", "ports", EMPTY_IS_REJECTED, "all", "opens every port"},
    {"service add", "allow", EMPTY_IS_REJECTED, "all", "admits every client"},
    {"service set", "allow", EMPTY_IS_REJECTED, "all",
     "admits every client; vipctl service del deletes the service"},
    {"import", "allow", EMPTY_IS_REJECTED, "all", "admits every client"},
    {"service set", "ca", EMPTY_IS_REJECTED, "none", "trusts the system's certificate authorities"},
    {"check set", "ca", EMPTY_IS_REJECTED, "none", "trusts the system's certificate authorities"},
    {"check add", "expect", EMPTY_IS_REJECTED, "none", "accepts any body"},
    {"check set", "expect", EMPTY_IS_REJECTED, "none", "accepts any body"},
    {"service add", "expect", EMPTY_IS_REJECTED, "none", "accepts any body"},
    {"service set", "expect", EMPTY_IS_REJECTED, "none", "accepts any body"},
    {"notify add", "vip", EMPTY_IS_REJECTED, "all", "reports on every VIP"},
    {"notify set", "vip", EMPTY_IS_REJECTED, "all", "reports on every VIP"},
    {"notify add", "group", EMPTY_IS_REJECTED, "all", "reports on every group"},
    {"notify set", "group", EMPTY_IS_REJECTED, "all", "reports on every group"},
    {"notify add", "node", EMPTY_IS_REJECTED, "all", "reports on every node"},
    {"notify set", "node", EMPTY_IS_REJECTED, "all", "reports on every node"},
};

/* These options name the file or the target of a change. A user who gives two may expect both to be used, so
 * that is rejected. Of any other option with one value, the last counts: wrappers give defaults in this way.
 */
static const char *const TARGET_OPTIONS[] = {"file", "config", "data", "to",     "from",
                                             "http", "https",  "tcp",  "exec",   "process",
                                             "ping", "unit",   "dns",  "expect", "webhook"};

static bool is_target_option(const struct option_spec *option)
{
    FOR_ALL(name, TARGET_OPTIONS) {
        if (streq(*name, option->name)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the option's value is a list. Such an option may be repeated, with a part of the list each
 * time. */
static bool is_list_option(const struct option_spec *option)
{
    struct vipd_attribute attribute;

    /* The help shows a comma in the value of every list, except in those of routes and rules. */
    if (strchr(option->value, ',') != NULL) {
        return true;
    }
    for (unsigned i = 0; vipd_attribute(i, &attribute); i++) {
        if (attribute.value == option->value) {
            return attribute.kind == VIPD_ATTRIBUTE_NAMES;
        }
    }
    return false;
}

static bool is_keyword(const char *value, const char *keyword)
{
    return strcasecmp(value, keyword) == 0;
}

/* Returns whether a list has no item, like "" and ",". */
static bool is_empty_list(const char *value)
{
    char item[ITEM_SIZE];

    return !arguments_item(&value, item, sizeof item);
}

/* Returns whether every occurrence of the option has an empty list. */
static bool is_option_always_empty(const struct cli *cli, const struct option_spec *option)
{
    FOR_FIRST(given, cli->given, cli->n_given) {
        if (given->option == option && !is_empty_list(given->value)) {
            return false;
        }
    }
    return true;
}

static const struct restriction *find_restriction(const struct cli *cli, const struct option_spec *option)
{
    FOR_ALL(restriction, RESTRICTIONS) {
        if (streq(restriction->command, cli->command->words) && streq(restriction->option, option->name)) {
            return restriction;
        }
    }
    return NULL;
}

static int reject_value(struct cli *cli, const struct restriction *restriction, enum error_cause cause,
                        const char *reason)
{
    const char *name = restriction->option;

    return complain(cli, cause, FORMAT_TEMP("--%s %s %s", name, restriction->keyword, restriction->effect),
                    "--%s %s", name, reason);
}

static int check_restriction_is_not_lifted_by_mistake(struct cli *cli, const struct given *given)
{
    const struct restriction *restriction = find_restriction(cli, given->option);

    if (restriction == NULL) {
        return 0;
    }
    if (restriction->empty == EMPTY_IS_REJECTED && is_option_always_empty(cli, given->option)) {
        return reject_value(cli, restriction, ERROR_INVALID_ARGUMENT, "has an empty value");
    }
    if (streq(restriction->keyword, "all") && is_keyword(given->value, "none")) {
        return reject_value(cli, restriction, ERROR_AMBIGUOUS,
                            "none is ambiguous: it could mean an empty list or no restriction");
    }
    return 0;
}

/* Returns whether the reply to "vip.show" has the attribute that `option` sets. */
static bool vip_has_attribute(const struct vipd_value *vip, const char *option)
{
    struct vipd_attribute attribute;

    for (unsigned i = 0; vipd_attribute(i, &attribute); i++) {
        if (streq(attribute.option, option)) {
            return vipd_get(vip, attribute.key) != NULL;
        }
    }
    abort();
}

int ambiguity_check_empty_vip_options(struct cli *cli, const char *vip)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    FOR_FIRST(given, cli->given, cli->n_given) {
        const struct restriction *restriction = find_restriction(cli, given->option);

        if (restriction == NULL || restriction->empty != EMPTY_DEPENDS_ON_VIP ||
            !is_option_always_empty(cli, given->option)) {
            continue;
        }
        if (reply == NULL) {
            int err = cli_call(cli, "vip.show", args_texts("name", vip, NULL), &reply);
            if (err != 0) {
                return err;
            }
        }
        if (vip_has_attribute(vipd_reply_result(reply), restriction->option)) {
            return reject_value(cli, restriction, ERROR_INVALID_ARGUMENT, "has an empty value");
        }
    }
    return 0;
}

/* Returns whether two values of a repeated list option contradict each other, such as "all" and a name.
 * "none" followed by items is no contradiction, because it can only mean those items. */
static bool do_list_values_contradict(const char *earlier, const char *later)
{
    if (is_keyword(earlier, later)) {
        return false;
    }
    return is_keyword(earlier, "all") || is_keyword(later, "all") || is_keyword(later, "none");
}

static int check_repeated_option(struct cli *cli, const struct given *earlier, const struct given *later)
{
    const char *name = later->option->name;

    if (!is_list_option(later->option)) {
        if (streq(earlier->value, later->value) || !is_target_option(later->option)) {
            return 0;
        }
        /* The values are not printed, because the URL of a webhook is a password. */
        const char *hint = streq(name, "file") ? "a document describes the whole cluster: merge the files"
                                               : "omit one of them";
        return complain(cli, ERROR_CONFLICTING_OPTIONS, hint, "--%s takes one value, but is given twice",
                        name);
    }
    if (do_list_values_contradict(earlier->value, later->value)) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, "omit one of them", "--%s %s contradicts --%s %s",
                        name, later->value, name, earlier->value);
    }
    return 0;
}

/* Rejects a network like 10.0.0.1/0 in the list of --allow. It looks like a restriction, but matches every
 * address. */
static int check_allowed_networks(struct cli *cli, const char *list)
{
    char item[ITEM_SIZE];

    while (arguments_item(&list, item, sizeof item)) {
        const char *slash = strchr(item, '/');
        bool has_zero_address = item + strspn(item, "0.:") == slash;

        if (slash != NULL && streq(slash, "/0") && !has_zero_address) {
            return complain(cli, ERROR_INVALID_ARGUMENT, "--allow all admits every client",
                            "--allow %s has the prefix length 0, which matches every address", item);
        }
    }
    return 0;
}

/* Returns whether a list has an item with this key. The key of an item is its text before any "=". */
static bool list_has_key(const char *list, const char *key)
{
    char item[ITEM_SIZE];

    while (arguments_item(&list, item, sizeof item)) {
        item[strcspn(item, "=")] = '\0';
        if (streq(item, key)) {
            return true;
        }
    }
    return false;
}

/* Rejects "--add X --remove X". The daemon removes first, so X would stay. */
static int check_no_backend_is_added_and_removed(struct cli *cli, const struct given *removal)
{
    const char *list = removal->value;
    char backend[ITEM_SIZE];

    while (arguments_item(&list, backend, sizeof backend)) {
        for (const struct given *earlier = cli->given; earlier < removal; earlier++) {
            if (streq(earlier->option->name, "add") && list_has_key(earlier->value, backend)) {
                return complain(cli, ERROR_CONFLICTING_OPTIONS, "omit one of them",
                                "backend %s is both added and removed", backend);
            }
        }
    }
    return 0;
}

/* Rejects --hook options that give one hook two programs or two timeouts. Only the last of the two would take
 * effect. */
static int check_no_hook_is_defined_twice(struct cli *cli, const struct given *given)
{
    const char *list = given->value;
    char item[ITEM_SIZE];
    bool follows_timeout = false;

    while (arguments_item(&list, item, sizeof item)) {
        if (strchr(item, '=') == NULL) {
            continue;
        }
        item[strcspn(item, "=")] = '\0';
        bool is_timeout = streq(item, "timeout");
        bool is_repeated = is_timeout ? follows_timeout : list_has_key(list, item);

        for (const struct given *earlier = cli->given; earlier < given && !is_timeout; earlier++) {
            if (earlier->option == given->option && !streq(earlier->value, given->value)) {
                is_repeated |= list_has_key(earlier->value, item);
            }
        }
        if (is_repeated) {
            return complain(cli, ERROR_CONFLICTING_OPTIONS, "a hook has one program and one timeout",
                            "--hook defines %s twice", item);
        }
        follows_timeout = is_timeout;
    }
    return 0;
}

static int check_list_items(struct cli *cli, const struct given *given)
{
    if (streq(given->option->name, "allow")) {
        return check_allowed_networks(cli, given->value);
    }
    if (streq(given->option->name, "remove")) {
        return check_no_backend_is_added_and_removed(cli, given);
    }
    if (streq(given->option->name, "hook")) {
        return check_no_hook_is_defined_twice(cli, given);
    }
    return 0;
}

static int check_option_is_unambiguous(struct cli *cli, const struct given *given)
{
    int err = check_restriction_is_not_lifted_by_mistake(cli, given);

    if (err != 0) {
        return err;
    }
    for (const struct given *earlier = cli->given; earlier < given; earlier++) {
        if (earlier->option != given->option) {
            continue;
        }
        err = check_repeated_option(cli, earlier, given);
        if (err != 0) {
            return err;
        }
    }
    return check_list_items(cli, given);
}

static int check_probe_options_agree(struct cli *cli)
{
    const char *probe = arguments_option(cli, "probe");
    bool denies_probe = false;

    if (probe != NULL) {
        denies_probe = is_keyword(probe, "no") || is_keyword(probe, "false") || is_keyword(probe, "off");
    }
    if (probe != NULL && !denies_probe && has_option(cli, "no-probe")) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, "omit one of them",
                        "--no-probe contradicts --probe %s", probe);
    }
    if (has_option(cli, "when-free") && (denies_probe || has_option(cli, "no-probe"))) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, "omit one of them",
                        "--when-free needs the probe, which shows that the address is free");
    }
    return 0;
}

/* These values clear an option of an HTTP check. Released versions accepted them, so they get only a warning.
 */
static void warn_if_http_option_is_cleared(const struct cli *cli, const struct given *given)
{
    const char *name = given->option->name;
    bool is_cleared = given->value[0] == '\0' || is_keyword(given->value, "none");
    bool is_http_option = streq(name, "expect") || streq(name, "host");

    if (is_http_option && is_cleared && !streq(given->value, "none") && !cli->quiet) {
        fprintf(stderr, "vipctl: warning: --%s '%s' clears the option, like --%s none\n", name, given->value,
                name);
    }
}

int ambiguity_check_options(struct cli *cli)
{
    FOR_FIRST(given, cli->given, cli->n_given) {
        if (given->value == NULL) {
            continue;
        }
        int err = check_option_is_unambiguous(cli, given);
        if (err != 0) {
            return err;
        }
        warn_if_http_option_is_cleared(cli, given);
    }
    return check_probe_options_agree(cli);
}
