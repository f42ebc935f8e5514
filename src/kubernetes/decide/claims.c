/* Finds the uses of addresses. See claims.h. */

#include "kubernetes/decide/claims.h"

static void reserve_address(struct planner *planner, const struct addr *addr, const char *use)
{
    if (addr->family == 0 || pools_find_by_address(planner->input->pools, addr) == NULL) {
        return;
    }
    struct claim *claim = planner_get_claim(planner, addr);
    /* A former holder may still list the address of a VIP among its own. */
    if (claim->vip == NULL && claim->other_use == NULL) {
        claim->other_use = use;
    }
}

void claims_record_cluster(struct planner *planner)
{
    static const char NODE_ADDRESS[] = "the address of a node";
    const struct cluster *cluster = planner->input->cluster;

    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        struct claim *claim = planner_get_claim(planner, &vip->addr);

        claim->vip = vip;
        claim->other_use = vip->is_managed ? NULL : "a VIP that Kubernetes does not manage";
        map_put(&planner->vips_by_name, vip->name, claim);
    }
    FOR_FIRST(balancer, cluster->balancers, cluster->n_balancers) {
        if (!balancer->is_managed) {
            planner_get_claim(planner, &balancer->vip)->is_left_alone = true;
        }
    }
    FOR_FIRST(member, cluster->members, cluster->n_members) {
        reserve_address(planner, &member->endpoint.addr, NODE_ADDRESS);
    }
    FOR_FIRST(prefix, cluster->networks.prefixes, cluster->networks.n_prefixes) {
        reserve_address(planner, &prefix->addr, NODE_ADDRESS);
    }
    for (size_t i = 0; i < planner->input->n_pods; i++) {
        FOR_ALL(addr, planner->input->pods[i]->addresses) {
            reserve_address(planner, addr, NODE_ADDRESS);
        }
    }
    FOR_FIRST(gateway, cluster->networks.gateways, cluster->networks.n_gateways) {
        reserve_address(planner, gateway, "the gateway of a node");
    }
}

bool claims_is_address_of_node(const struct planner *planner, const struct addr *addr)
{
    const struct claim *claim = planner_find_claim(planner, addr);

    if (claim == NULL || claim->vip != NULL) {
        return false;
    }
    FOR_FIRST(member, planner->input->cluster->members, planner->input->cluster->n_members) {
        if (addr_equal(&member->endpoint.addr, addr)) {
            return true;
        }
    }
    for (size_t i = 0; i < planner->input->n_pods; i++) {
        if (addr_equal(&planner->input->pods[i]->addresses[family_of(addr)], addr)) {
            return true;
        }
    }
    return false;
}

bool claims_is_in_subnet_of_member(const struct planner *planner, const struct addr *addr)
{
    const struct networks *networks = &planner->input->cluster->networks;

    FOR_FIRST(prefix, networks->prefixes, networks->n_prefixes) {
        if (!prefix_is_subnet(prefix) || !prefix_contains(prefix, addr)) {
            continue;
        }
        const struct claim *claim = planner_find_claim(planner, &prefix->addr);
        if (claim == NULL || claim->vip == NULL) {
            return true;
        }
    }
    return false;
}

struct prefix claims_get_prefix(const struct planner *planner, const struct pool *pool,
                                const struct addr *addr)
{
    const struct networks *networks = &planner->input->cluster->networks;
    struct prefix result = {.addr = *addr};

    /* In a pool with both families, a length above 32 is for IPv6, and any other is for IPv4. */
    if (pool->prefix_len != 0 && (pool->prefix_len > 32) == (addr->family == 6)) {
        result.len = pool->prefix_len;
        return result;
    }
    FOR_FIRST(prefix, networks->prefixes, networks->n_prefixes) {
        if (prefix_is_subnet(prefix) && prefix_contains(prefix, addr)) {
            result.len = MAX(result.len, prefix->len);
        }
    }
    if (result.len == 0) {
        result.len = addr_bits(addr);
    }
    return result;
}

const char *claims_find_other_use(const struct planner *planner, const struct addr *addr)
{
    const struct claim *claim = planner_find_claim(planner, addr);
    const struct pool *pool = pools_find_by_address(planner->input->pools, addr);

    if (claim != NULL && (claim->other_use != NULL || claim->vip != NULL)) {
        return claim->other_use;
    }
    if (pool == NULL) {
        return NULL;
    }
    struct prefix prefix = claims_get_prefix(planner, pool, addr);
    return prefix_is_host(&prefix) ? NULL : "the network or broadcast address of its subnet";
}

static bool have_common_port(const struct kube_service *a, const struct kube_service *b)
{
    size_t in_a = 0;
    size_t in_b = 0;

    while (in_a < a->n_ports && in_b < b->n_ports) {
        int order = kube_port_compare(&a->ports[in_a], &b->ports[in_b]);
        if (order == 0) {
            return true;
        }
        if (order < 0) {
            in_a++;
        } else {
            in_b++;
        }
    }
    return false;
}

const struct kube_service *claims_find_rival(const struct claim *claim, const struct kube_service *service)
{
    for (size_t i = 0; i < claim->n_holders; i++) {
        const struct kube_service *holder = claim->holders[i];
        bool has_same_key = service->share_digest != 0 && service->share_digest == holder->share_digest;

        if (holder != service && (!has_same_key || have_common_port(service, holder))) {
            return holder;
        }
    }
    return NULL;
}
