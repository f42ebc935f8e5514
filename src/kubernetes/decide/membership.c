/* Compares the public keys and addresses of pods with those of the members. See membership.h. */

#include "kubernetes/decide/membership.h"

#include "kubernetes/decide/names.h"
#include "kubernetes/support/map.h"
#include "kubernetes/support/memory.h"

static bool is_silent(const struct kube_pod *pod)
{
    return pod->public_key[0] == '\0';
}

static bool speaks_before(const struct kube_pod *pod, const struct kube_pod *other)
{
    if (other == NULL || is_silent(pod) != is_silent(other)) {
        return other == NULL || is_silent(other);
    }
    return object_compare_age(&pod->object, &other->object) > 0;
}

const struct kube_pod *membership_find_pod(const struct kube_pod *const *pods, size_t n_pods,
                                           const char *member)
{
    const struct kube_pod *best = NULL;

    for (size_t i = 0; i < n_pods; i++) {
        char name[NAME_SIZE];

        names_make_member_name(pods[i]->node, name);
        if (streq(name, member) && speaks_before(pods[i], best)) {
            best = pods[i];
        }
    }
    return best;
}

static void add_change(struct membership_plan *plan, enum membership_verb verb, const char *name,
                       const struct kube_pod *pod)
{
    struct membership_change *change = &plan->changes[plan->n_changes++];

    *change = (struct membership_change){.verb = verb, .pod = pod};
    TEXT_COPY(change->name, name);
}

bool membership_has_other_key(const struct member *member, const struct kube_pod *pod)
{
    return pod != NULL && !is_silent(pod) && member->public_key[0] != '\0' &&
           !streq(member->public_key, pod->public_key);
}

bool membership_awaits_pods(const struct kube_pod *const *pods, size_t n_pods, const struct cluster *cluster)
{
    for (size_t i = 0; i < n_pods && cluster->n_members < NODES_MAX; i++) {
        char name[NAME_SIZE];

        names_make_member_name(pods[i]->node, name);
        int member = cluster_find_member(cluster, name);
        if (!pods[i]->object.is_deleting && (member < 0 || !cluster->members[member].is_running)) {
            return true;
        }
    }
    return false;
}

static void plan_member(const struct membership_input *input, const struct member *member,
                        struct membership_plan *plan)
{
    const struct kube_pod *pod = membership_find_pod(input->pods, input->n_pods, member->name);
    bool is_gone = pod == NULL && !member->is_running && member->podless_ms >= MEMBERSHIP_PODLESS_MS;

    if (member->is_removing) {
        return;
    }
    if (is_gone || (!member->is_running && membership_has_other_key(member, pod))) {
        add_change(plan, MEMBERSHIP_REMOVE, member->name, pod);
        return;
    }
    if (pod != NULL && !is_silent(pod) && streq(pod->public_key, member->public_key) &&
        pod->address.family != 0 && !addr_equal(&pod->address, &member->endpoint.addr)) {
        add_change(plan, MEMBERSHIP_SET_ADDRESS, member->name, pod);
    }
}

static int compare_pods(const void *a, const void *b)
{
    return object_compare_age(&(*(const struct kube_pod *const *)a)->object,
                              &(*(const struct kube_pod *const *)b)->object);
}

static bool may_join(const struct membership_input *input, const struct kube_pod *pod)
{
    bool is_of_other_cluster = pod->founder[0] != '\0' && !streq(pod->founder, input->founder);

    return !is_silent(pod) && !is_of_other_cluster && !pod->object.is_deleting && pod->address.family != 0;
}

static void plan_additions(const struct membership_input *input, struct membership_plan *plan)
{
    struct map pods_by_node = {0};
    size_t n_members = input->cluster->n_members;

    for (size_t i = 0; i < input->n_pods; i++) {
        const struct kube_pod *pod = input->pods[i];

        if (pod->node[0] != '\0' && speaks_before(pod, map_get(&pods_by_node, pod->node))) {
            map_put(&pods_by_node, pod->node, pod);
        }
    }
    AUTO_FREE const struct kube_pod **pods = map_list_values(&pods_by_node);
    qsort(pods, pods_by_node.n_entries, sizeof *pods, compare_pods);
    for (size_t i = 0; i < pods_by_node.n_entries; i++) {
        char name[NAME_SIZE];

        names_make_member_name(pods[i]->node, name);
        if (!may_join(input, pods[i]) || cluster_find_member(input->cluster, name) >= 0) {
            continue;
        }
        if (n_members == NODES_MAX) {
            plan->n_idle_pods++;
            continue;
        }
        add_change(plan, MEMBERSHIP_ADD, name, pods[i]);
        n_members++;
    }
    map_clear(&pods_by_node, NULL);
}

void membership_plan(const struct membership_input *input, struct membership_plan *ret)
{
    const struct cluster *cluster = input->cluster;

    *ret = (struct membership_plan){0};
    FOR_FIRST(member, cluster->members, cluster->n_members) {
        plan_member(input, member, ret);
    }
    plan_additions(input, ret);
    if (cluster->n_members >= MEMBERSHIP_VOTERS && input->n_voters < MEMBERSHIP_VOTERS &&
        !input->document_sets_voters) {
        add_change(ret, MEMBERSHIP_RAISE_VOTERS, "", NULL);
    }
}
