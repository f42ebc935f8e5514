/* Derives the response of /healthz from the results of the checks of `vipctl doctor`. */

#include "web/health.h"

/*
 * If one of these doctor checks fails, VIPs are not held or are at risk, or this node serves no clients.
 * Other problems that doctor reports, such as a drained node, mixed versions or a lost standby node, do not
 * affect /healthz.
 */
static const char *const CRITICAL_CHECKS[] = {"founding", "address", "disk", "held", "foreign"};

/* These checks do not count while every VIP is served without a quorum. */
static const char *const QUORUM_CHECKS[] = {"quorum", "leader"};

/* An outage of a VIP has one of these causes. */
static const char *const OUTAGE_CAUSES[] = {"vip-not-serving", "vip-move-overdue", "vip-unreachable",
                                            "vip-unheld"};

static bool is_listed(const char *word, const char *const *words, size_t n_words)
{
    FOR_FIRST(listed, words, n_words) {
        if (streq(*listed, word)) {
            return true;
        }
    }
    return false;
}

static bool is_critical_finding(const struct vipd_value *doctor_result, const struct vipd_value *finding)
{
    const char *local_node = get_text(doctor_result, "node");
    const char *check = get_text(finding, "check");

    if (vipd_bool(vipd_get(finding, "ok"), true) ||
        !streq(get_text_or(finding, "node", local_node), local_node)) {
        return false;
    }
    if (is_listed(check, QUORUM_CHECKS, countof(QUORUM_CHECKS))) {
        return !get_bool(doctor_result, "served_without_quorum");
    }
    return is_listed(check, CRITICAL_CHECKS, countof(CRITICAL_CHECKS));
}

/* Returns the text of the first problem that explains an outage, or NULL if no outage counts. */
static const char *describe_outage(const struct vipd_value *doctor_result)
{
    if (get_uint(doctor_result, "outages") == 0) {
        return NULL;
    }
    FOR_EACH(finding, vipd_get(doctor_result, "rows")) {
        const char *cause = get_text(finding, "cause");

        if (is_listed(cause, OUTAGE_CAUSES, countof(OUTAGE_CAUSES))) {
            return get_text(finding, "text");
        }
    }
    return "a VIP is not served";
}

/* Returns why this node or the whole cluster is not healthy, or NULL if it is. */
static const char *describe_failure(const struct vipd_value *doctor_result)
{
    FOR_EACH(finding, vipd_get(doctor_result, "rows")) {
        if (is_critical_finding(doctor_result, finding)) {
            return get_text_or(finding, "text", "?");
        }
    }
    return describe_outage(doctor_result);
}

int health_print_summary(struct cli *cli)
{
    char error[TEXT_SIZE] = "the daemon is not responding";
    AUTO_REPLY struct vipd_reply *reply = NULL;

    /* An error is captured instead of printed, because the response must be one line of plain text. */
    cli->quiet = true;
    cli->said = error;
    int err = cli_call(cli, "doctor", NULL, &reply);
    cli->quiet = false;
    cli->said = NULL;
    if (err != 0) {
        say(cli, "%s\n", error);
        return VIPD_FAILED;
    }
    const char *failure = describe_failure(vipd_reply_result(reply));
    if (failure != NULL) {
        say(cli, "%s\n", CLEAN(failure));
        return VIPD_FAILED;
    }
    say(cli, "ok\n");
    return 0;
}
