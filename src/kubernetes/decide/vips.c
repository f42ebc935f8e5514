/* Compares each managed VIP with what its Services and its pool demand. See vips.h. */

#include "kubernetes/decide/vips.h"

#include "kubernetes/decide/balancers.h"
#include "kubernetes/decide/claims.h"
#include "kubernetes/decide/endpoints.h"
#include "kubernetes/decide/names.h"
#include "kubernetes/decide/nodes.h"
#include "kubernetes/decide/ports.h"
#include "kubernetes/support/memory.h"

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

static void warn_of_pool_without_nodes(struct planner *planner, const struct claim *claim)
{
    if (claim->vip == NULL) {
        warn_holders(planner, claim, "no member has the names and labels that its pool demands");
        return;
    }
    for (size_t i = 0; i < claim->n_holders; i++) {
        planner_warn(
            planner, claim->holders[i], REASON_NO_ELIGIBLE_NODE,
            "%s stays on its former nodes, because no member has the names and labels that its pool demands",
            ADDR_TEXT(&claim->addr));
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
    uint64_t permitted = nodes_get_members_of_pool(planner, claim->pool);
    uint64_t current = claim->vip != NULL ? claim->vip->nodes & permitted : 0;

    if (permitted == 0) {
        warn_of_pool_without_nodes(planner, claim);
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

static bool has_pool_attributes(const struct vip_change *wanted)
{
    const struct cluster_vip *vip = wanted->vip;
    const json_t *stateless = json_object_get(wanted->pool->attributes, "stateless");

    if (json_is_boolean(stateless) && json_is_true(stateless) != vip->is_stateless) {
        return false;
    }
    return vip->pool_digest == wanted->pool_digest;
}

static bool is_as_wanted(const struct planner *planner, const struct vip_change *wanted)
{
    const struct cluster_vip *vip = wanted->vip;

    return streq(vip->name, wanted->name) && vip->nodes == wanted->nodes &&
           vip->checks_digest == digest_checks(wanted->pool, planner->input->has_kube_proxy) &&
           (wanted->ports == NULL || streq(vip->ports, wanted->ports));
}

static void report_holder_or_trouble(struct planner *planner, const struct claim *claim)
{
    const struct cluster_vip *vip = claim->vip;

    for (size_t i = 0; i < claim->n_holders && vip->owner != 0; i++) {
        *MUST_APPEND(planner->plan->holdings, planner->plan->n_holdings) =
            (struct holding){claim->holders[i], vip};
    }
    for (size_t i = 0; i < claim->n_holders && vip->trouble != NULL; i++) {
        struct warning *warning =
            planner_warn(planner, claim->holders[i], REASON_ADDRESS_NOT_HELD, "%s is not served: %s (%s)",
                         ADDR_TEXT(&vip->addr), vip->trouble, vip->trouble_cause);
        /* vipd's sentence may contain a duration. */
        warning->digest = cluster_digest_text(vip->trouble_cause) + vip->addr.family;
    }
}

/* Returns the interface for an address that would otherwise have none, or NULL. */
static const char *choose_interface(const struct planner *planner, const struct claim *claim)
{
    static const char *const PLACING_KEYS[] = {"dev", "bgp", "attach"};
    const char *interface = planner->input->cluster->networks.interface;

    FOR_ALL(key, PLACING_KEYS) {
        const json_t *value = json_object_get(claim->pool->attributes, *key);

        if (!json_is_absent(value) && !json_is_false(value)) {
            return NULL;
        }
    }
    if (interface[0] == '\0' || claims_is_in_subnet_of_member(planner, &claim->addr)) {
        return NULL;
    }
    return interface;
}

/* Returns a set of members as the attribute `nodes` has it. */
static uint64_t convert_to_attribute(const struct planner *planner, uint64_t members)
{
    size_t n_members = planner->input->cluster->n_members;
    uint64_t existing = n_members == NODES_MAX ? ALL_MEMBERS : (UINT64_C(1) << n_members) - 1;

    return members == ALL_MEMBERS ? 0 : members & existing;
}

/*
 * A VIP is confined to its preferred members only until one of them holds it. So it leaves an avoided member,
 * but can fail over to one, also without the controller.
 */
static void prefer_fit_members(struct planner *planner, struct vip_change *wanted, uint64_t allowed)
{
    /* The daemon would accept a member that fails a check, as the last resort of a stateless VIP. */
    uint64_t failing = wanted->vip != NULL ? wanted->vip->failing_members & ~wanted->vip->owner : 0;
    uint64_t preferred = nodes_get_preferred_members(planner, allowed & ~failing);
    struct vip_change confined = *wanted;

    confined.nodes = convert_to_attribute(planner, preferred);
    if (wanted->vip == NULL) {
        wanted->nodes = confined.nodes;
        return;
    }
    if ((wanted->vip->owner & allowed & ~preferred) == 0) {
        return;
    }
    if (wanted->vip->nodes == confined.nodes) {
        wanted->nodes = confined.nodes;
        return;
    }
    confined.pool = NULL;
    *MUST_APPEND(planner->plan->evacuated_vips, planner->plan->n_evacuated_vips) = confined;
}

static bool is_in_status(const struct kube_service *service, const struct addr *addr)
{
    FOR_FIRST(listed, service->status, service->n_status) {
        if (addr_equal(listed, addr)) {
            return true;
        }
    }
    return false;
}

/* Returns whether a VIP must not be added or made exclusive now, because another branch could do the same. */
static bool refuse_exclusive_vip(struct planner *planner, const struct claim *claim)
{
    if (!planner->input->may_have_other_branch || pool_is_stateless(claim->pool)) {
        return false;
    }
    if (claim->vip != NULL && !claim->vip->is_stateless) {
        return false;
    }
    planner_warn(
        planner, claim->holders[0], REASON_ADDRESS_NOT_HELD,
        "%s cannot become an exclusive VIP until all members of vipd run again, or their Nodes are deleted",
        ADDR_TEXT(&claim->addr));
    return true;
}

static struct vip_change describe_wanted_vip(struct planner *planner, const struct claim *claim,
                                             uint64_t nodes)
{
    struct vip_change wanted = {.vip = claim->vip,
                                .service = claim->holders[0],
                                .pool = claim->pool,
                                .address = claims_get_prefix(planner, claim->pool, &claim->addr),
                                .interface = choose_interface(planner, claim),
                                .pool_digest = claim->pool->digest};

    if (wanted.interface != NULL) {
        wanted.pool_digest += cluster_digest_text(wanted.interface);
    }
    choose_name(planner, claim, wanted.name);
    if (nodes == 0) {
        wanted.nodes = claim->vip->nodes;
        return wanted;
    }
    wanted.nodes = convert_to_attribute(planner, nodes);
    prefer_fit_members(planner, &wanted, nodes);
    return wanted;
}

static void plan_served_address(struct planner *planner, struct balancers *balancers,
                                const struct claim *claim)
{
    struct plan *plan = planner->plan;
    uint64_t nodes = choose_nodes(planner, balancers, claim);
    bool is_refused = refuse_exclusive_vip(planner, claim);
    /* The former load balancer serves the address meanwhile. The first member alone would get all addresses.
     */
    bool is_postponed = planner->input->awaits_members && is_in_status(claim->holders[0], &claim->addr);

    if (claim->vip == NULL && (nodes == 0 || is_refused || is_postponed)) {
        return;
    }
    struct vip_change wanted = describe_wanted_vip(planner, claim, nodes);
    if (claim->vip != NULL && !is_refused && !has_pool_attributes(&wanted)) {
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
    report_holder_or_trouble(planner, claim);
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

    report_holder_or_trouble(planner, claim);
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
