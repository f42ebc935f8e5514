/* Compares each managed VIP with what its Services and its pool demand. See vips.h. */

#include "kubernetes/decide/vips.h"

#include "kubernetes/decide/balancers.h"
#include "kubernetes/decide/claims.h"
#include "kubernetes/decide/endpoints.h"
#include "kubernetes/decide/names.h"
#include "kubernetes/decide/ports.h"
#include "kubernetes/support/memory.h"

#define ALL_MEMBERS UINT64_MAX

json_t *vips_list_checks(const struct pool *pool, bool has_kube_proxy)
{
    json_t *names = must_exist(json_array());

    if (has_kube_proxy) {
        json_array_append_new(names, json_string(PROXY_CHECK_NAME));
    }
    FOR_JSON(name, pool->checks) {
        if (!has_kube_proxy || !streq(json_string_value(name), PROXY_CHECK_NAME)) {
            json_array_append_new(names, json_copy((json_t *)name));
        }
    }
    return names;
}

static uint64_t digest_checks(const struct pool *pool, bool has_kube_proxy)
{
    AUTO_JSON json_t *names = vips_list_checks(pool, has_kube_proxy);
    uint64_t digest = 0;

    FOR_JSON(name, names) {
        digest += cluster_digest_text(json_string_value(name));
    }
    return digest;
}

/* ---------------------------------------------------------------- Names */

static bool is_named_after_holder(const struct claim *claim)
{
    for (size_t i = 0; i < claim->n_holders; i++) {
        char name[NAME_SIZE];

        names_make_vip_name(claim->holders[i], family_of(&claim->addr), 0, name);
        if (streq(name, claim->vip->name)) {
            return true;
        }
    }
    return false;
}

/* A VIP gets the first free candidate of its first Service, also when a better one becomes free later. */
static void choose_name(struct planner *planner, const struct claim *claim, char ret[NAME_SIZE])
{
    if (claim->vip != NULL && is_named_after_holder(claim)) {
        text_copy(ret, NAME_SIZE, claim->vip->name);
        return;
    }
    for (unsigned attempt = 0;; attempt++) {
        names_make_vip_name(claim->holders[0], family_of(&claim->addr), attempt, ret);
        const struct claim *named = map_get(&planner->vips_by_name, ret);
        if (named == NULL || named == claim) {
            map_put(&planner->vips_by_name, ret, claim);
            return;
        }
    }
}

/* ---------------------------------------------------------------- Nodes */

static uint64_t get_members_of_pool(const struct planner *planner, const struct pool *pool)
{
    uint64_t members = 0;

    FOR_JSON(name, pool->nodes) {
        members |= endpoints_get_member_bit(planner, json_string_value(name));
    }
    return json_array_size(pool->nodes) > 0 ? members : ALL_MEMBERS;
}

/* The members that can hold a VIP, as its `Local` Services narrow them down. */
struct eligibility
{
    uint64_t ready;   /* Each Service that has ready pods has one there. */
    uint64_t serving; /* Each Service that has pods has one there. */
    bool follows_pods;
    bool has_pods;
};

static void narrow_to_pods(struct eligibility *eligible, struct endpoints endpoints)
{
    eligible->follows_pods = true;
    /* A Service without pods must not keep a shared address from following the pods of the others. */
    if (!endpoints.has_any) {
        return;
    }
    eligible->has_pods = true;
    eligible->ready &= endpoints.ready != 0 ? endpoints.ready : endpoints.serving;
    eligible->serving &= endpoints.serving;
}

static void warn_holders(struct planner *planner, const struct claim *claim, const char *why)
{
    for (size_t i = 0; i < claim->n_holders; i++) {
        planner_warn(planner, claim->holders[i], REASON_NO_ELIGIBLE_NODE, "No node can serve %s, because %s",
                     ADDR_TEXT(&claim->addr), why);
    }
}

static void warn_of_misplaced_pods(struct planner *planner, const struct claim *claim)
{
    if (claim->n_holders > 1) {
        warn_holders(planner, claim, "none that may hold it has pods of all Local Services that share it");
    } else {
        warn_holders(planner, claim, "the Service's pods run only on Nodes that may not hold it");
    }
}

/* Plans the balancers of the address's Services, and returns which of `permitted` the others leave. */
static struct eligibility follow_pods(struct planner *planner, struct balancers *balancers,
                                      const struct claim *claim, uint64_t permitted)
{
    struct eligibility eligible = {.ready = permitted, .serving = permitted};

    for (size_t i = 0; i < claim->n_holders; i++) {
        const struct kube_service *service = claim->holders[i];
        struct endpoints endpoints = endpoints_get(planner, service, family_of(&claim->addr));

        if (endpoints.has_unreadable_slice) {
            planner_warn(
                planner, service, REASON_UNREADABLE,
                "An EndpointSlice of the Service is too large or malformed, so its pods do not count");
        }
        if (!service->object.is_unreadable && balancers_plan_service(balancers, claim, service)) {
            if (endpoints.has_any && endpoints.serving == 0) {
                warn_of_misplaced_pods(planner, claim);
            }
        } else if (service->is_local) {
            narrow_to_pods(&eligible, endpoints);
        }
    }
    if (eligible.has_pods && eligible.serving == 0) {
        warn_of_misplaced_pods(planner, claim);
    }
    return eligible;
}

/* Returns the members with the best pods, or 0 if no member has any. */
static uint64_t get_members_with_pods(const struct eligibility *eligible)
{
    if (!eligible->has_pods) {
        return 0;
    }
    return eligible->ready != 0 ? eligible->ready : eligible->serving;
}

/* Returns the members that may hold the VIP, or ALL_MEMBERS. Returns 0 if the pool permits none. */
static uint64_t choose_nodes(struct planner *planner, struct balancers *balancers, const struct claim *claim)
{
    uint64_t permitted = get_members_of_pool(planner, claim->pool);
    uint64_t current = claim->vip != NULL ? claim->vip->nodes & permitted : 0;

    if (permitted == 0) {
        warn_holders(planner, claim, "none of its pool's nodes is a member");
        return 0;
    }
    const struct eligibility eligible = follow_pods(planner, balancers, claim, permitted);
    uint64_t with_pods = get_members_with_pods(&eligible);
    if (!eligible.follows_pods) {
        return permitted;
    }
    if (with_pods != 0) {
        return with_pods;
    }
    return current != 0 ? current : permitted;
}

/* ---------------------------------------------------------------- Changes */

static bool has_pool_attributes(const struct cluster_vip *vip, const struct pool *pool)
{
    const json_t *stateless = json_object_get(pool->attributes, "stateless");

    if (json_is_boolean(stateless) && json_is_true(stateless) != vip->is_stateless) {
        return false;
    }
    return vip->pool_digest == pool->digest;
}

static bool is_as_wanted(const struct planner *planner, const struct vip_change *wanted)
{
    const struct cluster_vip *vip = wanted->vip;

    return streq(vip->name, wanted->name) && vip->nodes == wanted->nodes &&
           vip->checks_digest == digest_checks(wanted->pool, planner->input->has_kube_proxy) &&
           (wanted->ports == NULL || streq(vip->ports, wanted->ports));
}

static void warn_if_not_held(struct planner *planner, const struct claim *claim)
{
    const struct cluster_vip *vip = claim->vip;

    for (size_t i = 0; i < claim->n_holders && vip->trouble != NULL; i++) {
        struct warning *warning =
            planner_warn(planner, claim->holders[i], REASON_ADDRESS_NOT_HELD, "%s is not served: %s (%s)",
                         ADDR_TEXT(&vip->addr), vip->trouble, vip->trouble_cause);
        /* vipd's sentence may contain a duration. */
        warning->digest = cluster_digest_text(vip->trouble_cause) + vip->addr.family;
    }
}

static void plan_served_address(struct planner *planner, struct balancers *balancers,
                                const struct claim *claim)
{
    struct plan *plan = planner->plan;
    uint64_t nodes = choose_nodes(planner, balancers, claim);

    if (nodes == 0 && claim->vip == NULL) {
        return;
    }
    struct vip_change wanted = {.vip = claim->vip,
                                .service = claim->holders[0],
                                .pool = claim->pool,
                                .address = claims_get_prefix(planner, claim->pool, &claim->addr),
                                .nodes = nodes != 0 ? nodes : claim->vip->nodes};
    if (wanted.nodes == ALL_MEMBERS) {
        wanted.nodes = 0;
    }
    choose_name(planner, claim, wanted.name);
    if (claim->vip != NULL && !has_pool_attributes(claim->vip, claim->pool)) {
        *MUST_APPEND(plan->outdated_vips, plan->n_outdated_vips) = wanted;
    }
    if (json_is_absent(json_object_get(claim->pool->attributes, "ports"))) {
        wanted.ports = ports_plan(planner, claim);
        /* A new VIP without the attribute would have all ports open. */
        if (wanted.ports == NULL && claim->vip == NULL) {
            return;
        }
    }
    if (claim->vip == NULL) {
        *MUST_APPEND(plan->new_vips, plan->n_new_vips) = wanted;
        return;
    }
    warn_if_not_held(planner, claim);
    if (is_as_wanted(planner, &wanted)) {
        free(wanted.ports);
        return;
    }
    *MUST_APPEND(plan->changed_vips, plan->n_changed_vips) = wanted;
}

/*
 * A VIP in no pool keeps its attributes, but must not stay on a node that its pods have left. The lost pool
 * may have excluded some nodes, so the VIP gets further ones only if none of its own has a pod.
 */
static void plan_orphaned_address(struct planner *planner, struct balancers *balancers,
                                  const struct claim *claim)
{
    const struct eligibility eligible = follow_pods(planner, balancers, claim, ALL_MEMBERS);
    uint64_t with_pods = get_members_with_pods(&eligible);
    uint64_t kept = with_pods & claim->vip->nodes;
    uint64_t nodes = kept != 0 ? kept : with_pods;

    warn_if_not_held(planner, claim);
    if (nodes == 0 || nodes == claim->vip->nodes) {
        return;
    }
    *MUST_APPEND(planner->plan->changed_vips, planner->plan->n_changed_vips) = (struct vip_change){
        .vip = claim->vip, .service = claim->holders[0], .address.addr = claim->addr, .nodes = nodes};
}

void vips_plan(struct planner *planner)
{
    struct balancers *balancers = balancers_new(planner);
    struct plan *plan = planner->plan;

    for (size_t i = 0; i < planner->n_claims; i++) {
        const struct claim *claim = planner->claims[i];

        if (planner_is_served(claim)) {
            plan_served_address(planner, balancers, claim);
        } else if (planner_is_orphaned(claim)) {
            plan_orphaned_address(planner, balancers, claim);
        } else if (planner_is_unused(claim) && planner->input->is_list_fresh) {
            *MUST_APPEND(plan->deleted_vips, plan->n_deleted_vips) = claim->vip;
        } else if (planner_is_unused(claim)) {
            plan->needs_fresh_list = true;
        }
    }
    balancers_finish(balancers);
}
