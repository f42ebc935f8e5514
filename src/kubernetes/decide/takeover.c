/* Decides about a takeover. See takeover.h. */

#include "kubernetes/decide/takeover.h"

#include "kubernetes/decide/membership.h"

bool takeover_has_exclusive_vips(const struct cluster *cluster, const struct pools *pools)
{
    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        if (!vip->is_stateless) {
            return true;
        }
    }
    for (size_t i = 0; pools != NULL && i < pools->n_items; i++) {
        if (!pool_is_stateless(&pools->items[i])) {
            return true;
        }
    }
    return false;
}

static bool has_unmanaged_vips(const struct cluster *cluster)
{
    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        if (!vip->is_managed) {
            return true;
        }
    }
    return false;
}

/* Another key at the same address proves that the member's disk is gone. A deleted Node may still run. */
static bool has_lost_its_disk(const struct takeover_input *input, const struct member *member)
{
    const struct kube_pod *pod = membership_find_pod(input->pods, input->n_pods, member->name);

    return membership_has_other_key(member, pod) && addr_equal(&pod->address, &member->endpoint.addr);
}

enum takeover_verdict takeover_decide(const struct takeover_input *input)
{
    const struct cluster *cluster = input->cluster;
    size_t n_silent = 0;
    size_t n_lost = 0;

    FOR_FIRST(member, cluster->members, cluster->n_members) {
        n_silent += member->is_silent;
        n_lost += member->is_silent && has_lost_its_disk(input, member);
    }
    if (n_silent == 0) {
        return TAKEOVER_NEEDLESS;
    }
    if (n_lost == n_silent) {
        return TAKEOVER_CONFIRMED;
    }
    if (!input->is_recorded_as_stateless || takeover_has_exclusive_vips(cluster, NULL)) {
        return TAKEOVER_UNSAFE;
    }
    /* The hosts' own cluster belongs to its administrator, unless it has only the Services' addresses. */
    if (input->uses_host_daemon && has_unmanaged_vips(cluster)) {
        return TAKEOVER_UNSAFE;
    }
    return TAKEOVER_UNCONFIRMED;
}
