/* Adds, changes and removes members. See members.h. */

#include "kubernetes/control/members.h"

#include "kubernetes/client/daemon.h"
#include "kubernetes/control/refusals.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

void members_track_pods(struct map *since, struct cluster *cluster, const struct kube_pod *const *pods,
                        size_t n_pods)
{
    struct map podless = {0};
    uint64_t now_ms = clock_boot_ms();

    FOR_FIRST(member, cluster->members, cluster->n_members) {
        if (membership_find_pod(pods, n_pods, member->name) != NULL) {
            continue;
        }
        uint64_t *since_ms = map_remove(since, member->name);
        if (since_ms == NULL) {
            since_ms = MUST_NEW(uint64_t, 1);
            *since_ms = now_ms;
        }
        member->podless_ms = now_ms - *since_ms;
        map_put(&podless, member->name, since_ms);
    }
    map_clear(since, free);
    *since = podless;
}

struct member_request
{
    const char *op;
    json_t *args;
    bool is_forced;
    const char *reason;
};

static struct member_request make_request(const struct membership_change *change)
{
    const struct kube_pod *pod = change->pod;
    struct endpoint endpoint = {.port = MEMBER_PORT};
    const char *name = change->name;

    if (pod != NULL) {
        endpoint.addr = pod->address;
    }
    const char *address = ENDPOINT_TEXT(&endpoint);
    const char *key = pod != NULL ? pod->public_key : "";
    switch (change->verb) {
    case MEMBERSHIP_ADD:
        return (struct member_request){
            "node.add", json_pack("{s:s, s:s, s:s}", "node", name, "address", address, "credential", key),
            false, "its Node has a pod"};
    case MEMBERSHIP_REMOVE:
        return (struct member_request){"node.remove", json_pack("{s:s}", "node", name), true,
                                       pod != NULL ? "its pod has another key" : "it is down and has no pod"};
    case MEMBERSHIP_SET_ADDRESS:
        return (struct member_request){"node.set", json_pack("{s:s, s:s}", "node", name, "address", address),
                                       true, "its pod has another address"};
    case MEMBERSHIP_RAISE_VOTERS:
        break;
    }
    return (struct member_request){"settings.set",
                                   json_pack("{s:{s:i}}", "voters", "count", MEMBERSHIP_VOTERS), false,
                                   "there are enough members for five voters"};
}

bool members_change(const struct membership_change *change, struct map *refusals)
{
    struct member_request request = make_request(change);
    AUTO_JSON json_t *args = must_exist(request.args);
    AUTO_FREE char *key = must_format("%s%s%s", request.op, change->name[0] != '\0' ? " " : "", change->name);
    char message[DAEMON_MESSAGE_SIZE];

    if (refusals_find_pending(refusals, key, 0) != NULL) {
        return false;
    }
    if (daemon_change(request.op, args, (struct vipd_options){.force = request.is_forced}, message) !=
        DAEMON_DONE) {
        say("%s has failed: %s", key, message);
        refusals_record(refusals, key, 0, message);
        return false;
    }
    refusals_forget(refusals, key);
    say("%s is done, because %s", key, request.reason);
    return true;
}
