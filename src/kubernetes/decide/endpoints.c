/* Maps Nodes to members, and EndpointSlices to sets of members. See endpoints.h. */

#include "kubernetes/decide/endpoints.h"

#include "kubernetes/decide/names.h"
#include "kubernetes/support/memory.h"

/* A host's own vipd may have another name than its Node, so the address identifies the member too. */
static int find_member_of_pod(const struct cluster *cluster, const struct kube_pod *pod)
{
    char name[NAME_SIZE];

    names_make_member_name(pod->node, name);
    int named = cluster_find_member(cluster, name);
    if (named >= 0) {
        return named;
    }
    for (size_t i = 0; i < cluster->n_members; i++) {
        const struct addr *addr = &cluster->members[i].endpoint.addr;

        if (addr_equal(addr, &pod->addresses[family_of(addr)])) {
            return (int)i;
        }
    }
    return -1;
}

static void index_members(struct planner *planner)
{
    const struct cluster *cluster = planner->input->cluster;

    for (size_t i = 0; i < cluster->n_members; i++) {
        const struct member *member = &cluster->members[i];

        map_put(&planner->members_by_node, member->name, member);
        planner->member_addresses[i][family_of(&member->endpoint.addr)] = member->endpoint.addr;
    }
    for (size_t i = 0; i < planner->input->n_pods; i++) {
        const struct kube_pod *pod = planner->input->pods[i];
        int member = find_member_of_pod(cluster, pod);

        if (member < 0) {
            continue;
        }
        map_put(&planner->members_by_node, pod->node, &cluster->members[member]);
        FOR_ALL(addr, pod->addresses) {
            if (addr->family != 0) {
                planner->member_addresses[member][family_of(addr)] = *addr;
            }
        }
    }
}

uint64_t endpoints_get_member_bit(const struct planner *planner, const char *node)
{
    const struct member *member = map_get(&planner->members_by_node, node);

    if (member == NULL || member->is_witness || member->is_removing) {
        return 0;
    }
    return UINT64_C(1) << (member - planner->input->cluster->members);
}

/* Returns the key of a Service in `endpoints`, which the caller frees. */
static char *make_key(const char *namespace, const char *service)
{
    return must_format("%s/%s", namespace, service);
}

static void add_slice(struct planner *planner, const struct kube_slice *slice)
{
    AUTO_FREE char *key = make_key(slice->object.namespace, slice->service);
    struct endpoints *of_families = map_get(&planner->endpoints, key);

    if (of_families == NULL) {
        return;
    }
    struct endpoints *endpoints = &of_families[slice->family];
    endpoints->has_pods = endpoints->has_pods || slice->has_endpoints;
    endpoints->has_unreadable_slice = endpoints->has_unreadable_slice || slice->object.is_unreadable;
    FOR_FIRST(node, slice->nodes, slice->n_nodes) {
        uint64_t bit = endpoints_get_member_bit(planner, node->name);

        endpoints->has_any = true;
        endpoints->serving |= bit;
        endpoints->ready |= node->is_ready ? bit : 0;
    }
}

void endpoints_index(struct planner *planner)
{
    const struct plan_input *input = planner->input;

    index_members(planner);
    for (size_t i = 0; i < input->n_services; i++) {
        const struct kube_service *service = input->services[i];

        if (service->is_local) {
            AUTO_FREE char *key = make_key(service->object.namespace, service->object.name);
            free(map_put(&planner->endpoints, key, MUST_NEW(struct endpoints, FAMILIES_N)));
        }
    }
    for (size_t i = 0; i < input->n_slices; i++) {
        if (input->slices[i]->service != NULL) {
            add_slice(planner, input->slices[i]);
        }
    }
}

struct endpoints endpoints_get(const struct planner *planner, const struct kube_service *service, int family)
{
    AUTO_FREE char *key = make_key(service->object.namespace, service->object.name);
    const struct endpoints *of_families = map_get(&planner->endpoints, key);

    return of_families != NULL ? of_families[family] : (struct endpoints){0};
}
