/* Makes the takeover, or reports why there is none. See lost_quorum.h. */

#include "kubernetes/control/lost_quorum.h"

#include "base/buffer.h"
#include "kubernetes/client/daemon.h"
#include "kubernetes/decide/takeover.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

static bool do_all_members_run(const struct cluster *cluster)
{
    FOR_FIRST(member, cluster->members, cluster->n_members) {
        if (!member->is_running || member->is_silent) {
            return false;
        }
    }
    return true;
}

bool lost_quorum_record_facts(struct leadership *leadership, const struct cluster *cluster,
                              const struct pools *pools)
{
    if (do_all_members_run(cluster)) {
        leadership_set_fact(leadership, &leadership->unconfirmed_takeover, false);
    }
    bool has_exclusive_vips = takeover_has_exclusive_vips(cluster, pools);
    leadership_set_fact(leadership, &leadership->only_stateless, !has_exclusive_vips);
    return !has_exclusive_vips || !leadership->only_stateless.is_recorded;
}

static json_t *list_silent_members(const struct cluster *cluster)
{
    json_t *names = must_exist(json_array());

    FOR_FIRST(member, cluster->members, cluster->n_members) {
        if (member->is_silent) {
            json_array_append_new(names, json_string(member->name));
        }
    }
    return names;
}

/* A host that answers without its daemon must not prevent the takeover, so it is forced. */
static bool take_over(const struct cluster *cluster, bool is_confirmed, char ret_error[DAEMON_MESSAGE_SIZE])
{
    AUTO_JSON json_t *names = list_silent_members(cluster);
    AUTO_JSON json_t *args = must_exist(
        json_pack("{s:O, s:b}", "peer", json_array_get(names, 0), "only_stateless", !is_confirmed));

    /* A pair refuses a list. */
    if (json_array_size(names) > 1) {
        json_object_set(args, "peers", names);
    }
    if (daemon_change("takeover", args, (struct vipd_options){.force = true}, ret_error) != DAEMON_DONE) {
        say("the takeover has failed: %s", ret_error);
        return false;
    }
    say("took over from %zu silent member%s", json_array_size(names), plural(json_array_size(names)));
    return true;
}

static void warn_services(struct leadership *leadership, struct events *events,
                          const struct plan_input *input, const char *why)
{
    AUTO_FREE char *message = must_format(
        "vipd has no quorum, so no address is assigned or follows its pods. Start the nodes that are down. "
        "If "
        "they are off for good, run vipctl takeover in a pod of vipd. The controller has not taken over: %s",
        why);

    for (size_t i = 0; i < input->n_services && leadership_is_acting(leadership); i++) {
        const struct kube_service *service = input->services[i];

        if (service_is_for_vipd(service, input->is_class_only) &&
            !events_post_warning(events, &service->object, REASON_NO_QUORUM, 0, message)) {
            return;
        }
    }
}

void lost_quorum_handle(struct leadership *leadership, struct events *events, const struct plan_input *input,
                        bool uses_host_daemon)
{
    const struct takeover_input facts = {.cluster = input->cluster,
                                         .pods = input->pods,
                                         .n_pods = input->n_pods,
                                         .uses_host_daemon = uses_host_daemon,
                                         .is_recorded_as_stateless = leadership->only_stateless.is_recorded};
    char error[DAEMON_MESSAGE_SIZE];

    enum takeover_verdict verdict = takeover_decide(&facts);
    switch (verdict) {
    case TAKEOVER_NEEDLESS:
        warn_services(leadership, events, input, "all members respond");
        return;
    case TAKEOVER_UNSAFE:
        warn_services(leadership, events, input,
                      "the cluster may have VIPs that are exclusive, or not its own");
        return;
    case TAKEOVER_UNCONFIRMED:
        /* The controllers of both sides must know of the takeover before it happens. */
        leadership_set_fact(leadership, &leadership->unconfirmed_takeover, true);
        if (!leadership->unconfirmed_takeover.is_recorded) {
            return;
        }
        break;
    case TAKEOVER_CONFIRMED:
        break;
    }
    if (leadership_is_acting(leadership) &&
        !take_over(input->cluster, verdict == TAKEOVER_CONFIRMED, error)) {
        warn_services(leadership, events, input, error);
    }
}
