/* vipctl vip list, vipctl vip show: what VIPs are, and where. */

#include "cli/cli.h"
#include "cli/output/phrases.h"

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    const char *from = get_text(row, "from");

    *ret = (streq(key, "require") && vipd_get(row, "failing") != NULL) || (streq(key, "reached") && !get_bool(row, key)) ? COLOUR_BAD : COLOUR_NONE;
    if (streq(key, "reason")) {
        return phrase_for_move_reason(row);
    }
    if (streq(key, "pause_left_ms") && vipd_get(row, key) != NULL) {
        return text_format(buf, TEXT_SIZE, "%.60s left", TIME_LEFT(get_uint(row, key)));
    }
    if (!streq(key, "owner")) {
        return NULL;
    }
    return text_format(buf, TEXT_SIZE, "%s%s%s", from, from[0] != '\0' ? ">" : "", get_text_or(row, key, "-"));
}

int run_vip_list(struct cli *cli)
{
    static const char *const filters[] = { "node", "state", "group" };
    struct vipd_args *args = vipd_args_new();

    FOR_ALL(filter, filters) {
        args_text(args, *filter, arguments_option(cli, *filter));
    }
    return cli_rows(cli, "vip.list", args, cli->n_given > 0 ? "no VIPs match" : "no VIPs; to add one, see vipctl vip add --help",
                    "NAME:name ADDRESS:address DEV:dev OWNER:owner STATE:state >SINCE:state_since_ms REASON:reason +NODES:nodes +GROUP:group +PREFER:prefer "
                    "+APART:apart_from +PINNED:pinned +REQUIRE:require +HOOKS:hooks >+MOVED:moved +REACHABLE:reached ?PAUSED:pause_left_ms ?NOT-SERVING:serving_why ?WHY:why", cell);
}

static const char *field(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    const struct vipd_value *foreign = vipd_get(row, "foreign");
    int64_t since_ms = get_int(streq(key, "foreign") ? foreign : row, "since_ms");
    char ago[TEXT_SIZE];

    text_ago(since_ms, ago);
    *ret = streq(key, "reached") && !get_bool(row, key) ? COLOUR_BAD : COLOUR_NONE;
    if (streq(key, "since_ms")) {
        return text_format(buf, TEXT_SIZE, "%.60s (%.60s)", ago, TIME(since_ms));
    }
    if (streq(key, "paused_until_ms") && vipd_get(row, key) != NULL) {
        return text_format(buf, TEXT_SIZE, "%.60s left (until %.60s)", TIME_LEFT(get_uint(row, "pause_left_ms")), TIME(get_int(row, key)));
    }
    if (streq(key, "foreign") && foreign != NULL) {
        return text_format(buf, TEXT_SIZE, "%.63s %.63s%s%.60s", get_text(foreign, "mac"), phrase_for_conflict_outcome(foreign), since_ms != 0 ? "; first seen " : "",
                           since_ms != 0 ? ago : "");
    }
    if (streq(key, "reason")) {
        return phrase_for_move_reason(row);
    }
    if (streq(key, "clients") && vipd_get(row, key) != NULL) {
        char counts[TEXT_SIZE];

        if (phrase_for_clients(row, counts) == NULL) {
            return "none yet, not counting those of services";
        }
        return text_format(buf, TEXT_SIZE, "%s in the last minute", counts);
    }
    if (streq(key, "nodes") && vipd_get(row, key) == NULL) {
        return "all";
    }
    if (streq(key, "reset_connections") && vipd_type(vipd_get(row, key)) == VIPD_BOOL && !get_bool(row, key)) {
        return "not reset on a planned move";
    }
    if (streq(key, "becoming_exclusive") && get_bool(row, key)) {
        return "not exclusive on every node yet; vipctl status says why";
    }
    if (streq(key, "keeps_connections") && vipd_get(row, key) != NULL) {
        if (get_bool(row, key)) {
            return "open connections stay on their node if they can work there; its log tells";
        }
        return text_format(buf, TEXT_SIZE, "no connections are kept, because %s", get_text(row, "keeps_connections_why"));
    }
    return NULL;
}

/* The attributes that are not the default, but for those that have lines of their own. Scripts know some by other words than their names. */
static void show_attributes(struct cli *cli, const struct vipd_value *row)
{
    struct vipd_attribute attribute;

    for (unsigned i = 0; vipd_attribute(i, &attribute); i++) {
        const char *key = attribute.key;
        const char *label = attribute.name;
        if (streq(key, "apart_from")) {
            label = "apart_from";
        } else if (streq(key, "pinned")) {
            label = "pinned_to";
        } else if (streq(key, "reset_connections")) {
            label = "connections";
        }
        if (vipd_get(row, key) != NULL && !streq(key, "name") && !streq(key, "dev") && !streq(key, "enabled") && !streq(key, "hooks")) {
            fields_show(cli, FORMAT_TEMP("%s:%s", label, key), row, field);
        }
    }
}

/* The hooks, and what became of them on this very node. */
static void show_hooks(struct cli *cli, const struct vipd_value *row)
{
    const struct vipd_value *hooks = vipd_get(row, "hooks");
    AUTO_REPLY struct vipd_reply *own = NULL;

    if (vipd_first(hooks) == NULL) {
        return;
    }
    (void)cli_call(cli, "hook.own", args_texts("name", get_text(row, "name"), NULL), &own);
    const struct vipd_value *result = result_of(own);
    say(cli, "\n");
    FOR_EACH (hook, hooks) {
        const struct vipd_value *run = vipd_get(vipd_get(result, "hooks"), vipd_key(hook));
        const char *why = get_text(run, "detail");
        say(cli, "%s: %s, timeout %jd ms", vipd_key(hook), get_text(hook, "run"), get_int(hook, "timeout_ms"));
        if (run != NULL) {
            say(cli, "; on %s %s: ", get_text_or(result, "node", "this node"), AGO(get_int(run, "at_ms")));
        }
        if (get_bool(run, "failed")) {
            say(cli, "failed%s%s", why[0] != '\0' ? ": " : "", why);
        } else if (run != NULL) {
            say(cli, "done in %jd ms", get_int(run, "took_ms"));
        }
        say(cli, "\n");
    }
}

static const char *format_readiness_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    if (streq(key, "port")) {
        return text_format(buf, TEXT_SIZE, "%ju/%s", get_uint(row, "port"), get_text(row, "protocol"));
    }
    if (streq(key, "state") && !has_text(row, key, "unknown")) {
        *ret = has_text(row, key, "works") ? COLOUR_GOOD : COLOUR_BAD;
    }
    return NULL;
}

static void show(struct cli *cli, const struct vipd_value *row)
{
    fields_show(cli, "name:name address:address state:state paused:paused_until_ms reachable:reached clients:clients not_serving:serving_why why:why owner:owner:- from:from interface:dev since:since_ms reason:reason", row, field);
    if (vipd_get(row, "nodes") == NULL) {
        fields_show(cli, "nodes:nodes", row, field);
    }
    show_attributes(cli, row);
    fields_show(cli, "kind:becoming_exclusive at_a_move:keeps_connections unit_state:unit_state failing:failing other_host:foreign", row, field);
    if (cli->format == FORMAT_WIDE) {
        fields_show(cli, "moved_at:moved", row, field);
    }
    if (vipd_count(vipd_get(row, "readiness")) > 0) {
        say(cli, "\n");
        table_show(cli, "PORT:port NODE:node STATE:state WHY:why", vipd_get(row, "readiness"), format_readiness_cell);
    }
    show_hooks(cli, row);
    say(cli, "\n");
    show_history(cli, vipd_get(row, "history"), true);
}

int run_vip_show(struct cli *cli)
{
    return cli_show(cli, "vip.show", args_named(cli), show);
}
