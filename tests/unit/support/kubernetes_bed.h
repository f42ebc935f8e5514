#ifndef VIPD_TESTS_UNIT_SUPPORT_KUBERNETES_BED_H
#define VIPD_TESTS_UNIT_SUPPORT_KUBERNETES_BED_H

/* A model of Kubernetes and of vipd's cluster, to which the tests apply the controller's plans. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "kubernetes/decide/plan.h"
#include "kubernetes/decide/vips.h"
#include "kubernetes/support/memory.h"

/* The members are a, b and c, in 10.0.0.0/16 and fd00::/64. Their gateway is 10.0.0.254. */
struct world
{
    struct kube_service **services;
    size_t n_services;
    struct kube_slice **slices;
    size_t n_slices;
    struct kube_node *nodes[3];
    size_t n_nodes;
    struct pools pools;
    struct cluster cluster;
    struct occupied occupied;
    const char *hosts; /* Other hosts answer for these addresses, each of which is followed by a space. */
    enum vip_probe other_probes; /* the state of the probes for all other addresses */
    uint64_t now_ms;
    bool is_class_only;
    bool lacks_kube_proxy;
    bool awaits_members;
    bool may_have_other_branch;
    const char *label; /* If it is set, the next Services have it, with an empty value. */
    unsigned n_created;
};

/* Parses JSON that has single quotes in place of double ones. */
static inline json_t *parse_json(const char *text)
{
    AUTO_FREE char *copy = must_copy(text);

    for (char *quote = strchr(copy, '\''); quote != NULL; quote = strchr(quote, '\'')) {
        *quote = '"';
    }
    json_t *json = json_loads(copy, 0, NULL);
    if (json == NULL) {
        fail_msg("not JSON: %s", copy);
    }
    return json;
}

static inline struct addr parse_addr(const char *text)
{
    struct addr addr = {0};

    assert_int_equal(addr_parse(text, &addr), 0);
    return addr;
}

static inline void set_pools(struct world *world, const char *pools)
{
    AUTO_JSON json_t *json = parse_json(pools);
    AUTO_FREE char *text = json_dumps(json, 0);

    pools_update(&world->pools, text, NULL, NULL);
}

static inline void add_member(struct cluster *cluster, const char *name)
{
    struct member *member = &cluster->members[cluster->n_members++];

    *member =
        (struct member){.endpoint = {parse_addr(FORMAT_TEMP("10.0.0.%zu", cluster->n_members)), MEMBER_PORT},
                        .is_running = true};
    TEXT_COPY(member->name, name);
}

static inline struct world *make_world(const char *pools)
{
    struct world *world = MUST_NEW(struct world, 1);
    struct networks *networks = &world->cluster.networks;

    add_member(&world->cluster, "a");
    add_member(&world->cluster, "b");
    add_member(&world->cluster, "c");
    *MUST_APPEND(networks->prefixes, networks->n_prefixes) = (struct prefix){parse_addr("10.0.0.1"), 16};
    *MUST_APPEND(networks->prefixes, networks->n_prefixes) = (struct prefix){parse_addr("fd00::1"), 64};
    *MUST_APPEND(networks->gateways, networks->n_gateways) = parse_addr("10.0.0.254");
    TEXT_COPY(networks->interface, "eth0");
    world->cluster.proxy_check = PROXY_CHECK_PRESENT;
    set_pools(world, pools);
    return world;
}

static inline void free_world(struct world **pointer)
{
    struct world *world = *pointer;

    for (size_t i = 0; i < world->n_services; i++) {
        object_free(world->services[i]);
    }
    for (size_t i = 0; i < world->n_slices; i++) {
        object_free(world->slices[i]);
    }
    for (size_t i = 0; i < world->n_nodes; i++) {
        object_free(world->nodes[i]);
    }
    free(world->services);
    free(world->slices);
    pools_clear(&world->pools);
    occupied_clear(&world->occupied);
    cluster_clear_objects(&world->cluster);
    cluster_clear_networks(&world->cluster);
    free(world);
}

#define AUTO_WORLD CLEANUP(free_world)

static inline struct kube_service **find_service(const struct world *world, const char *name)
{
    FOR_FIRST(service, world->services, world->n_services) {
        if (streq((*service)->object.name, name)) {
            return service;
        }
    }
    return NULL;
}

/* `annotations` and `spec` are the members of those objects. The Service has port 80, unless `spec` has
 * ports. */
static inline struct kube_service *make_service(struct world *world, const char *name,
                                                const char *annotations, const char *spec)
{
    AUTO_FREE char *text =
        must_format("{'metadata': {'uid': 'u%u', 'resourceVersion': '1', 'namespace': 'ns', 'name': '%s', "
                    "'creationTimestamp': "
                    "'%u', 'annotations': {%s}}, 'spec': {'type': 'LoadBalancer', 'ports': [{'port': 80, "
                    "'nodePort': 30080}]%s%s}}",
                    world->n_created, name, world->n_created, annotations, spec[0] != '\0' ? ", " : "", spec);
    AUTO_JSON json_t *json = parse_json(text);

    if (world->label != NULL) {
        json_object_set_new(json_object_get(json, "metadata"), "labels",
                            json_pack("{s:s}", world->label, ""));
    }
    struct kube_service *service = object_read(&KUBE_SERVICE, json);
    assert_non_null(service);
    world->n_created++;
    return service;
}

static inline void set_status(struct kube_service *service, const struct addr *addresses, size_t n_addresses)
{
    free(service->status);
    service->status = MUST_NEW(struct addr, n_addresses);
    service->n_status = n_addresses;
    memcpy(service->status, addresses, n_addresses * sizeof *addresses);
}

/* Creates a Service, or changes the one with that name, which keeps its age and its status. */
static inline struct kube_service *put_service(struct world *world, const char *name, const char *annotations,
                                               const char *spec)
{
    struct kube_service *service = make_service(world, name, annotations, spec);
    struct kube_service **former = find_service(world, name);

    if (former == NULL) {
        *MUST_APPEND(world->services, world->n_services) = service;
        return service;
    }
    service->object.created = (*former)->object.created;
    set_status(service, (*former)->status, (*former)->n_status);
    object_free(*former);
    *former = service;
    return service;
}

static inline void delete_service(struct world *world, const char *name)
{
    struct kube_service **service = find_service(world, name);

    if (service != NULL) {
        object_free(*service);
        *service = world->services[--world->n_services];
    }
}

/* Each letter is a Node with a pod of the Service. A capital letter stands for a terminating pod. */
static inline void set_pods(struct world *world, const char *service, const char *nodes)
{
    AUTO_JSON json_t *json = parse_json(FORMAT_TEMP(
        "{'metadata': {'uid': 's', 'resourceVersion': '1', 'namespace': 'ns', 'name': 's', 'labels': "
        "{'kubernetes.io/service-name': '%s'}}, 'addressType': 'IPv4', 'endpoints': []}",
        service));

    for (; *nodes != '\0'; nodes++) {
        const char name[] = {(char)(*nodes | 0x20), '\0'};

        json_array_append_new(json_object_get(json, "endpoints"),
                              json_pack("{s:s, s:{s:b, s:b}}", "nodeName", name, "conditions", "ready",
                                        *nodes == name[0], "serving", true));
    }
    FOR_FIRST(slice, world->slices, world->n_slices) {
        if (streq((*slice)->service, service)) {
            object_free(*slice);
            *slice = object_read(&KUBE_SLICE, json);
            return;
        }
    }
    *MUST_APPEND(world->slices, world->n_slices) = object_read(&KUBE_SLICE, json);
}

/* Each letter describes the Node a, b or c: plain (-), excluded (x), with "false" in that label (f), cordoned
 * (c), without a network (n), or labelled edge=yes (e). */
static inline void set_nodes(struct world *world, const char *marks)
{
    for (size_t i = 0; i < countof(world->nodes); i++) {
        bool has_exclusion = marks[i] == 'x' || marks[i] == 'f';
        const char *label =
            has_exclusion ? "node.kubernetes.io/exclude-from-external-load-balancers" : "edge";
        const char *other_value = marks[i] == 'f' ? "false" : "";
        AUTO_JSON json_t *json = parse_json(
            FORMAT_TEMP("{'metadata': {'uid': 'n', 'resourceVersion': '1', 'name': '%c', 'labels': {'%s': "
                        "'%s'}}, 'spec': {'unschedulable': %s}, "
                        "'status': {'conditions': [{'type': 'NetworkUnavailable', 'status': '%s'}]}}",
                        (int)('a' + i), label, marks[i] == 'e' ? "yes" : other_value,
                        marks[i] == 'c' ? "true" : "false", marks[i] == 'n' ? "True" : "False"));

        object_free(world->nodes[i]);
        world->nodes[i] = object_read(&KUBE_NODE, json);
    }
    world->n_nodes = countof(world->nodes);
}

static inline void make_plan(const struct world *world, bool is_list_fresh, struct plan *ret)
{
    plan_make(&(struct plan_input){.services = (const struct kube_service *const *)world->services,
                                   .n_services = world->n_services,
                                   .slices = (const struct kube_slice *const *)world->slices,
                                   .n_slices = world->n_slices,
                                   .nodes = (const struct kube_node *const *)world->nodes,
                                   .n_nodes = world->n_nodes,
                                   .awaits_members = world->awaits_members,
                                   .may_have_other_branch = world->may_have_other_branch,
                                   .pools = &world->pools,
                                   .cluster = &world->cluster,
                                   .occupied = &world->occupied,
                                   .is_class_only = world->is_class_only,
                                   .has_kube_proxy = !world->lacks_kube_proxy,
                                   .is_list_fresh = is_list_fresh},
              ret);
}

static inline size_t count_changes(const struct plan *plan)
{
    return plan->n_new_vips + plan->n_changed_vips + plan->n_outdated_vips + plan->n_deleted_vips +
           plan->n_balancers + plan->n_deleted_balancers + plan->n_statuses;
}

static inline void apply_vip_change(struct cluster_vip *vip, const struct vip_change *change,
                                    bool has_kube_proxy)
{
    vip->nodes = change->nodes;
    if (change->pool == NULL) {
        return;
    }
    AUTO_JSON json_t *checks = vips_list_checks(change->pool, has_kube_proxy);
    TEXT_COPY(vip->name, change->name);
    if (change->ports != NULL) {
        free(vip->ports);
        vip->ports = must_copy(change->ports);
    }
    vip->checks_digest = 0;
    FOR_JSON(check, checks) {
        vip->checks_digest += cluster_digest_text(json_string_value(check));
    }
}

static inline void apply_pool(struct cluster_vip *vip, const struct vip_change *change)
{
    vip->pool_digest = change->pool_digest;
    vip->is_stateless = pool_is_stateless(change->pool);
}

static inline void apply_to_vips(struct cluster *cluster, const struct plan *plan, bool has_kube_proxy)
{
    FOR_FIRST(change, plan->changed_vips, plan->n_changed_vips) {
        apply_vip_change((struct cluster_vip *)change->vip, change, has_kube_proxy);
    }
    FOR_FIRST(change, plan->outdated_vips, plan->n_outdated_vips) {
        apply_pool((struct cluster_vip *)change->vip, change);
    }
    for (size_t i = 0; i < plan->n_deleted_vips; i++) {
        ((struct cluster_vip *)plan->deleted_vips[i])->name[0] = '\0';
    }
    for (size_t i = cluster->n_vips; i > 0; i--) {
        if (cluster->vips[i - 1].name[0] == '\0') {
            free(cluster->vips[i - 1].ports);
            cluster->vips[i - 1] = cluster->vips[--cluster->n_vips];
        }
    }
    FOR_FIRST(change, plan->new_vips, plan->n_new_vips) {
        struct cluster_vip *vip = MUST_APPEND(cluster->vips, cluster->n_vips);

        *vip = (struct cluster_vip){.addr = change->address.addr, .is_managed = true, .ports = must_copy("")};
        apply_vip_change(vip, change, has_kube_proxy);
        apply_pool(vip, change);
    }
}

static inline void apply_to_balancers(struct cluster *cluster, const struct plan *plan)
{
    for (size_t i = 0; i < plan->n_deleted_balancers; i++) {
        ((struct balancer *)plan->deleted_balancers[i])->name[0] = '\0';
    }
    for (size_t i = cluster->n_balancers; i > 0; i--) {
        if (cluster->balancers[i - 1].name[0] == '\0') {
            cluster->balancers[i - 1] = cluster->balancers[--cluster->n_balancers];
        }
    }
    FOR_FIRST(change, plan->balancers, plan->n_balancers) {
        FOR_FIRST(balancer, cluster->balancers, cluster->n_balancers) {
            if (streq(balancer->name, change->balancer.name)) {
                assert_false(change->is_new);
                *balancer = change->balancer;
            }
        }
        if (change->is_new) {
            *MUST_APPEND(cluster->balancers, cluster->n_balancers) = change->balancer;
        }
    }
}

static inline void probe_vips(struct world *world)
{
    FOR_FIRST(vip, world->cluster.vips, world->cluster.n_vips) {
        const char *word = FORMAT_TEMP("%s ", ADDR_TEXT(&vip->addr));
        bool has_host = world->hosts != NULL && strstr(world->hosts, word) != NULL;

        vip->probe = has_host ? VIP_PROBE_MET_HOST : world->other_probes;
    }
    occupied_update(&world->occupied, &world->cluster, world->now_ms);
}

/* Makes one pass. Returns the number of its changes. */
static inline size_t run_pass(struct world *world, bool is_list_fresh, bool writes_statuses)
{
    CLEANUP(plan_clear) struct plan plan;

    probe_vips(world);
    make_plan(world, is_list_fresh, &plan);
    apply_to_vips(&world->cluster, &plan, !world->lacks_kube_proxy);
    apply_to_balancers(&world->cluster, &plan);
    FOR_FIRST(change, plan.statuses, writes_statuses ? plan.n_statuses : 0) {
        set_status((struct kube_service *)change->service, change->addresses, change->n_addresses);
    }
    return count_changes(&plan);
}

/* Makes passes until nothing changes. */
static inline void settle(struct world *world)
{
    for (int n_passes = 0; run_pass(world, true, true) > 0; n_passes++) {
        assert_true(n_passes < 30);
    }
}

#endif
