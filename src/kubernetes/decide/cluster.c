/* Looks up and frees the state of vipd's cluster. See cluster.h. */

#include "kubernetes/decide/cluster.h"

#include "base/fnv.h"

uint64_t cluster_digest_text(const char *text)
{
    return fnv64_update(FNV64_OFFSET_BASIS, text, strlen(text));
}

int cluster_find_member(const struct cluster *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->n_members; i++) {
        if (streq(cluster->members[i].name, name)) {
            return (int)i;
        }
    }
    return -1;
}

static bool has_managed_vips(const struct cluster *cluster)
{
    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        if (vip->is_managed) {
            return true;
        }
    }
    return false;
}

bool cluster_wants_proxy_check(const struct cluster *cluster, bool is_port_open)
{
    switch (cluster->proxy_check) {
    case PROXY_CHECK_PRESENT:
        return true;
    case PROXY_CHECK_UNPASSED:
        return is_port_open;
    case PROXY_CHECK_ABSENT:
    case PROXY_CHECK_UNUSED:
        break;
    }
    /* The first VIP makes all members run the check, which shows whether any has kube-proxy. */
    return is_port_open || !has_managed_vips(cluster);
}

void cluster_clear_objects(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->n_vips; i++) {
        free(cluster->vips[i].ports);
        free(cluster->vips[i].trouble);
        free(cluster->vips[i].trouble_cause);
    }
    free(cluster->vips);
    free(cluster->balancers);
    cluster->vips = NULL;
    cluster->n_vips = 0;
    cluster->balancers = NULL;
    cluster->n_balancers = 0;
}

void cluster_clear_networks(struct cluster *cluster)
{
    free(cluster->networks.prefixes);
    free(cluster->networks.gateways);
    cluster->networks = (struct networks){0};
}
