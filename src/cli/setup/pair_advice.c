#include "cli/setup/pair_advice.h"

#include <poll.h>

#define DECISION_TIMEOUT_MS 20000 /* The nodes try the gateway in turn, and repeat a trial that fails. */
#define POLL_INTERVAL_MS 100

static bool is_arbiter_decided(const struct vipd_value *status)
{
    const struct vipd_value *pair = vipd_get(status, "pair");

    if (vipd_count(vipd_get(status, "nodes")) > 2) {
        return true; /* Another host has joined meanwhile. */
    }
    return pair != NULL && !get_bool(pair, "trying_gateway");
}

static bool has_automatic_arbiter(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    if (cli_ask(cli, "settings", NULL, &reply) != 0 || vipd_reply_code(reply) != VIPD_DONE) {
        return true; /* That is the default. */
    }
    const struct vipd_value *settings = vipd_reply_result(reply);
    return has_text(settings, "arbiter", "auto") && has_text(settings, "pair_voters", "both");
}

struct vipd_reply *pair_advice_wait_for_arbiter(struct cli *cli)
{
    uint64_t deadline_ms = now_ms() + (has_automatic_arbiter(cli) ? DECISION_TIMEOUT_MS : 0);

    for (;;) {
        struct vipd_reply *reply = NULL;
        bool is_decided =
            cli_ask(cli, "status", NULL, &reply) == 0 && is_arbiter_decided(vipd_reply_result(reply));

        if (is_decided || now_ms() >= deadline_ms) {
            return reply;
        }
        vipd_reply_free(reply);
        (void)poll(NULL, 0, POLL_INTERVAL_MS);
    }
}

void pair_advice_print(struct cli *cli, const struct vipd_reply *status)
{
    const struct vipd_value *pair = status != NULL ? vipd_get(vipd_reply_result(status), "pair") : NULL;
    const char *gateway = get_text_or(pair, "gateway", NULL);
    const char *failure = get_text_or(pair, "gateway_failure", NULL);

    if (gateway != NULL) {
        say(cli,
            "The pair fails over automatically, with the gateway %s as its arbiter.\n"
            "This assumes that two nodes that reach the gateway also receive each other's ARP packets,\n"
            "and that the gateway does not fail together with a node.\n"
            "A witness is safer: join a third host with --witness (docs/start/two-machines.md).\n",
            gateway);
        if (get_bool(pair, "heartbeats_off_gateway_link")) {
            say(cli,
                "The heartbeats do not use the gateway's link. If their link gets VIPs, put `listen` on the\n"
                "gateway's link, or those VIPs do not fail over when their owner's cable fails.\n");
        }
        return;
    }
    if (pair == NULL || get_bool(pair, "trying_gateway") || !has_text(pair, "arbiter", "")) {
        say(cli, "vipctl status shows whether the two nodes fail over automatically. They need an arbiter\n"
                 "for that, or a third host that joins with --witness (docs/start/two-machines.md).\n");
        return;
    }
    say(cli,
        "The pair has no automatic failover for exclusive VIPs, because %s.\n"
        "If a node crashes, the other keeps its own VIPs, and vipctl takeover gives it the rest.\n"
        "For automatic failover, do one of these:\n"
        "  join a third host that only votes (a witness): add --witness to its vipctl join command\n"
        "  set an arbiter, such as a shared directory (docs/start/two-machines.md)\n"
        "  add VIPs with --stateless yes, if their servers may run on both nodes at once, as proxies\n"
        "  and routers do (docs/configure/stateless.md)\n",
        failure != NULL ? CLEAN(failure) : "it has no arbiter");
}
