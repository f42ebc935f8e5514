
#include "web/health.h"

/* Findings that mean that VIPs are not held, or may soon not be, or that this node serves no clients. Others, such as a drained node, different
 * versions or a lost standby, are only in `vipctl doctor`. */
static const char *const grave[] = { "founding", "quorum", "leader", "address", "disk", "held", "foreign" };

/* The first finding of `vipctl doctor` that is grave, and not another node's; NULL: none is. */
static const struct vipd_value *find_grave(const struct vipd_value *result)
{
    const char *self = get_text(result, "node");

    FOR_EACH (row, vipd_get(result, "rows")) {
        const char *check = get_text(row, "check");
        if (!streq(vipd_text(vipd_get(row, "node"), self), self)) {
            continue;
        }
        for (size_t i = 0; i < LENGTH(grave) && !vipd_bool(vipd_get(row, "ok"), true); i++) {
            if (streq(grave[i], check)) {
                return row;
            }
        }
    }
    return NULL;
}

int health_run(struct cli *cli)
{
    char said[TEXT_SIZE] = "the daemon does not answer", clean[1024];
    AUTO_REPLY struct vipd_reply *reply = NULL;

    cli->quiet = true;
    cli->said = said;
    int r = cli_call(cli, "doctor", NULL, &reply);
    cli->quiet = false;
    cli->said = NULL;
    if (r != 0) {
        say(cli, "%s\n", said);
        return VIPD_FAILED;
    }
    const struct vipd_value *row = find_grave(vipd_reply_result(reply));
    say(cli, "%s\n", row == NULL ? "ok" : text_clean(vipd_text(vipd_get(row, "text"), "?"), clean, sizeof clean));
    return row == NULL ? 0 : VIPD_FAILED;
}
