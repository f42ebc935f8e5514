/* Refuses the unsafe changes that a leader with vipd 0.9 would make. See older_leader.h. */

#include "cli/commands/older_leader.h"

#include <string.h>

#include "yaml_stream/key_path.h"

#define SAFE_LEADER_FORMAT 10
#define KEY_SIZE 64

bool older_leader_is_possible(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    const struct vipd_options user_options = cli->options;

    cli->options = (struct vipd_options){.timeout_ms = user_options.timeout_ms};
    int err = cli_ask(cli, "version", NULL, &reply);
    cli->options = user_options;
    return err == 0 && get_uint(vipd_reply_result(reply), "format") < SAFE_LEADER_FORMAT;
}

/* Returns whether the document has the key `section.key.inner`. `inner` may be NULL. */
static bool has_key(const char *text, const char *section, const char *key, const char *inner)
{
    return yaml_has_key_path(text, strlen(text), (const char *const[]){section, key, inner, NULL});
}

/* Returns whether the document names a setting such as "failback" or "announce.count". */
static bool has_setting(const char *text, const char *section, const char *setting)
{
    const char *dot = strchr(setting, '.');
    char outer[KEY_SIZE];

    if (dot == NULL) {
        return has_key(text, section, setting, NULL);
    }
    TEXT_PRINT(outer, "%.*s", (int)(dot - setting), setting);
    return has_key(text, section, outer, dot + 1);
}

/* Returns the object or setting that a row of changes removes because the document omits it, or NULL. */
static const char *find_removal(const char *text, const struct vipd_value *row)
{
    const char *what = get_text(row, "what");
    const char *name = get_text(row, "name");

    if (has_text(row, "change", "delete")) {
        return name;
    }
    if (streq(what, "group") && !has_key(text, "groups", name, NULL)) {
        return name;
    }
    if (streq(what, "node") && !has_key(text, "nodes", name, "capacity")) {
        return "capacity";
    }
    if (!streq(what, "settings") && !streq(what, "voters")) {
        return NULL;
    }
    FOR_EACH(attribute, vipd_get(row, "attributes")) {
        if (!has_setting(text, what, get_text(attribute, "key"))) {
            return get_text(attribute, "key");
        }
    }
    return NULL;
}

/* Returns whether a row of changes makes a service public whose map in the document lacks `allow`. */
static bool exposes_service(const char *text, const struct vipd_value *row)
{
    bool becomes_public = has_text(row, "change", "add");

    if (!has_text(row, "what", "service")) {
        return false;
    }
    FOR_EACH(attribute, vipd_get(row, "attributes")) {
        if (has_text(attribute, "key", "allow")) {
            becomes_public = get_text_or(attribute, "to", NULL) == NULL;
        }
    }
    return becomes_public && !has_key(text, "services", get_text(row, "name"), "allow");
}

int older_leader_validate_preview(struct cli *cli, const char *text, const struct vipd_value *preview)
{
    static const char REMOVAL_HINT[] = "add it to the document (vipctl export shows it), or use --prune";
    bool prunes = has_option(cli, "prune");

    /* The rows of a large change do not list all deleted VIPs. */
    if (!prunes && get_uint(preview, "delete") > 0) {
        return complain(cli, ERROR_UNSAFE,
                        "add them to the document (vipctl export shows them), or use --prune",
                        "the document would delete the VIPs that it does not list");
    }
    FOR_EACH(row, vipd_get(preview, "changes")) {
        const char *removed = prunes ? NULL : find_removal(text, row);

        if (removed != NULL) {
            return complain(
                cli, ERROR_UNSAFE, REMOVAL_HINT,
                "the document omits '%s', which a leader with an earlier vipd would remove or reset",
                removed);
        }
        if (!cli->options.force && exposes_service(text, row)) {
            return complain(cli, ERROR_UNSAFE,
                            "list its clients' networks under 'allow', or write 'allow: all'",
                            "service %s does not name its clients", get_text(row, "name"));
        }
    }
    return 0;
}
