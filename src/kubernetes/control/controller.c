/* The controller's loop. A pass reads the cluster, makes the plans, and executes them. See controller.h. */

#include "kubernetes/control/controller.h"

#include <malloc.h>

#include "kubernetes/control/configuration.h"
#include "kubernetes/control/executor.h"
#include "kubernetes/control/inspect.h"
#include "kubernetes/control/lost_quorum.h"
#include "kubernetes/control/members.h"
#include "kubernetes/control/proxy_port.h"
#include "kubernetes/decide/rollout.h"
#include "kubernetes/decide/usage.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define POLL_MS 20
#define IDLE_POLL_MS 100
#define PASS_INTERVAL_MS 2000
#define PROBE_PASS_INTERVAL_MS 100 /* while a status waits for the probe of its address */
#define PASS_GAP_MIN_MS 30
#define FAILED_PASS_DELAY_MS 1000
#define NETWORKS_INTERVAL_MS 10000
#define NETWORKS_AGE_FOR_NEW_VIPS_MS 500
#define LIST_GAP_MIN_MS 500
#define PROXY_CHECK_WAIT_MS 5000 /* A member with kube-proxy passes its check within this time. */
#define MEMBERS_WAIT_MS 30000    /* A new term waits this long for pods that are about to join. */

/* Reading and planning take time in proportion to the number of Services. So a pass makes changes for some
 * multiple of that time, and the whole work grows only in proportion too. Likewise for lists. */
#define EXECUTION_MIN_MS 1000
#define EXECUTION_FACTOR 8
#define REST_FACTOR 3

enum source_index
{
    SOURCE_SETTINGS,
    SOURCE_PODS,
    SOURCE_NODES,
    SOURCE_SLICES,
    SOURCE_SERVICES,
    SOURCES_N,
};

struct controller
{
    const struct environment *environment;
    struct leadership *leadership;
    struct api *api;
    struct events events;
    struct executor executor;
    struct configuration configuration;
    struct cluster cluster;
    struct occupied occupied;

    /* The following members are valid for one term, in which this pod holds the Lease without a break. */
    struct source sources[SOURCES_N];
    struct map podless_since;
    uint64_t term_begun_ms;
    uint64_t unpassed_since_ms; /* since when kube-proxy's check has passed nowhere, or 0 */
    uint64_t n_seen_changes;
    uint64_t n_seen_lists;
    uint64_t earliest_pass_ms;
    uint64_t latest_pass_ms;
    uint64_t members_digest;
    uint64_t networks_ms;
    bool needs_fresh_list;
    bool awaits_probe;
};

char *controller_make_pods_path(void)
{
    return must_format("/api/v1/namespaces/%s/pods?labelSelector=%s&", api_get_namespace(),
                       CHART_POD_SELECTOR);
}

/* ---------------------------------------------------------------- One pass */

static const struct map *get_objects(const struct controller *controller, enum source_index source)
{
    return &controller->sources[source].cache.objects;
}

static void warn_of_idle_pods(struct controller *controller, const struct kube_settings *settings)
{
    static const char MESSAGE[] =
        "A cluster of vipd has at most 64 nodes, so the other pods are idle. Choose the "
        "nodes with the value nodeSelector";

    /* A Warning that cannot be posted is tried again in the next pass. */
    (void)events_post_warning(&controller->events, &settings->object, "TooManyNodes", 0, MESSAGE);
}

/* Returns whether the membership has changed. */
static bool update_members(struct controller *controller, const struct kube_settings *settings,
                           const struct kube_pod *const *pods, size_t n_pods)
{
    char founder[PUBLIC_KEY_SIZE];
    struct membership_input input = {.pods = pods,
                                     .n_pods = n_pods,
                                     .cluster = &controller->cluster,
                                     .founder = founder,
                                     .document_sets_voters = settings->document_sets_voters};
    struct membership_plan plan;
    bool has_changed = false;

    leadership_read(controller->leadership, controller->leadership->founder, founder, sizeof founder);
    if (controller->cluster.n_members >= MEMBERSHIP_VOTERS && !inspect_voters(&input.n_voters)) {
        return false;
    }
    members_track_pods(&controller->podless_since, &controller->cluster, pods, n_pods);
    membership_plan(&input, &plan);
    for (size_t i = 0; i < plan.n_changes && leadership_is_acting(controller->leadership); i++) {
        has_changed |= members_change(&plan.changes[i], &controller->executor.refusals);
    }
    if (plan.n_idle_pods > 0) {
        warn_of_idle_pods(controller, settings);
    }
    return has_changed;
}

/* A deletion that fails is tried again in the next pass. */
static void delete_blocking_pod(struct controller *controller, const struct kube_pod *const *pods,
                                size_t n_pods)
{
    static const char MESSAGE[] =
        "The new pod declares the same port, and cannot start beside this one. So this pod is deleted first, "
        "and its addresses move. An update by Helm moves no address";
    const struct kube_pod *pod = rollout_find_blocking_pod(pods, n_pods);

    if (pod == NULL ||
        !events_post_state(&controller->events, &pod->object, "DeletedForUpdate", 0, MESSAGE)) {
        return;
    }
    AUTO_FREE char *path =
        must_format("/api/v1/namespaces/%s/pods/%s", api_get_namespace(), pod->object.name);
    if (!api_is_success(api_call(controller->api, "DELETE", path, NULL, NULL))) {
        say("cannot delete the pod %s: %s", pod->object.name, api_get_error(controller->api));
    }
}

static bool update_networks(struct controller *controller, uint64_t max_age_ms)
{
    uint64_t digest = 0;

    FOR_FIRST(member, controller->cluster.members, controller->cluster.n_members) {
        digest += cluster_digest_text(member->name) * (member->is_running ? 1 : 3);
    }
    bool is_recent = clock_boot_ms() < controller->networks_ms + max_age_ms;
    if (digest == controller->members_digest && is_recent && controller->cluster.networks.n_prefixes > 0) {
        return true;
    }
    controller->members_digest = 0;
    if (!inspect_networks(&controller->cluster)) {
        return false;
    }
    controller->members_digest = digest;
    controller->networks_ms = clock_boot_ms();
    return true;
}

static bool wants_proxy_check(struct controller *controller)
{
    enum proxy_check check = controller->cluster.proxy_check;

    if (check != PROXY_CHECK_UNPASSED) {
        controller->unpassed_since_ms = 0;
    } else if (controller->unpassed_since_ms == 0) {
        controller->unpassed_since_ms = clock_boot_ms();
    }
    if (check == PROXY_CHECK_PRESENT ||
        (check == PROXY_CHECK_UNPASSED &&
         clock_boot_ms() < controller->unpassed_since_ms + PROXY_CHECK_WAIT_MS)) {
        return true;
    }
    return cluster_wants_proxy_check(&controller->cluster, proxy_port_is_open());
}

/* Completes `input` with what depends on the daemon's state. Returns false if the pass cannot go on. */
static bool make_current_plan(struct controller *controller, struct plan_input *input, struct plan *ret)
{
    if (!update_networks(controller, NETWORKS_INTERVAL_MS) || !inspect_objects(&controller->cluster)) {
        return false;
    }
    if (!lost_quorum_record_facts(controller->leadership, &controller->cluster, input->pools)) {
        return false;
    }
    input->may_have_other_branch = leadership_may_be_true(&controller->leadership->unconfirmed_takeover);
    input->has_kube_proxy = input->has_kube_proxy && wants_proxy_check(controller);
    occupied_update(&controller->occupied, &controller->cluster, clock_boot_ms());
    executor_recall_pools(&controller->executor, &controller->cluster);
    plan_make(input, ret);
    if (ret->n_new_vips == 0) {
        return true;
    }
    /* A node may have got one of these addresses since its interfaces were read. */
    plan_clear(ret);
    if (!update_networks(controller, NETWORKS_AGE_FOR_NEW_VIPS_MS)) {
        return false;
    }
    plan_make(input, ret);
    return true;
}

static bool awaits_members(const struct controller *controller, const struct kube_pod *const *pods,
                           size_t n_pods)
{
    return !controller->environment->uses_host_daemon &&
           clock_boot_ms() < controller->term_begun_ms + MEMBERS_WAIT_MS &&
           membership_awaits_pods(pods, n_pods, &controller->cluster);
}

static enum execution update_vips(struct controller *controller, const struct kube_settings *settings,
                                  const struct kube_pod *const *pods, size_t n_pods, bool is_list_fresh)
{
    uint64_t begun_ms = clock_boot_ms();
    AUTO_FREE const struct kube_service **services =
        map_list_values(get_objects(controller, SOURCE_SERVICES));
    AUTO_FREE const struct kube_slice **slices = map_list_values(get_objects(controller, SOURCE_SLICES));
    AUTO_FREE const struct kube_node **nodes = map_list_values(get_objects(controller, SOURCE_NODES));
    struct plan_input input = {.services = services,
                               .n_services = get_objects(controller, SOURCE_SERVICES)->n_entries,
                               .slices = slices,
                               .n_slices = get_objects(controller, SOURCE_SLICES)->n_entries,
                               .pods = pods,
                               .n_pods = n_pods,
                               .nodes = nodes,
                               .n_nodes = get_objects(controller, SOURCE_NODES)->n_entries,
                               .pools = &controller->configuration.pools,
                               .cluster = &controller->cluster,
                               .occupied = &controller->occupied,
                               .is_class_only = settings->is_class_only,
                               .has_kube_proxy = settings->has_kube_proxy,
                               .awaits_members = awaits_members(controller, pods, n_pods),
                               .is_list_fresh = is_list_fresh};
    struct plan plan;

    if (!make_current_plan(controller, &input, &plan)) {
        return EXECUTION_INTERRUPTED;
    }
    controller->needs_fresh_list = plan.needs_fresh_list;
    leadership_set_metrics(controller->leadership, usage_format_metrics(input.pools, &plan));

    uint64_t planning_ms = clock_boot_ms() - begun_ms;
    uint64_t deadline_ms = clock_boot_ms() + MAX(EXECUTION_MIN_MS, EXECUTION_FACTOR * planning_ms);
    uint64_t n_vip_writes = controller->executor.n_vip_writes;
    enum execution execution = executor_run(&controller->executor, &input, &plan, deadline_ms);
    controller->awaits_probe = plan.awaits_probe || controller->executor.n_vip_writes != n_vip_writes;
    controller->earliest_pass_ms = clock_boot_ms() + MIN(REST_FACTOR * planning_ms, PASS_INTERVAL_MS);
    plan_clear(&plan);
    return execution;
}

static void handle_lost_quorum(struct controller *controller, const struct kube_settings *settings,
                               const struct kube_pod *const *pods, size_t n_pods)
{
    AUTO_FREE const struct kube_service **services =
        map_list_values(get_objects(controller, SOURCE_SERVICES));
    const struct plan_input input = {.services = services,
                                     .n_services = get_objects(controller, SOURCE_SERVICES)->n_entries,
                                     .pods = pods,
                                     .n_pods = n_pods,
                                     .cluster = &controller->cluster,
                                     .is_class_only = settings->is_class_only};

    if (controller->leadership->is_standing_in && inspect_local_vips(&controller->cluster)) {
        lost_quorum_handle(controller->leadership, &controller->events, &input,
                           controller->environment->uses_host_daemon);
    }
}

static enum execution run_pass(struct controller *controller, bool is_list_fresh)
{
    const struct map *pod_map = get_objects(controller, SOURCE_PODS);
    AUTO_FREE const struct kube_pod **pods = map_list_values(pod_map);
    AUTO_FREE const struct kube_settings **settings =
        map_list_values(get_objects(controller, SOURCE_SETTINGS));
    bool has_quorum = false;

    if (get_objects(controller, SOURCE_SETTINGS)->n_entries == 0) {
        say("the ConfigMap %s is missing, so nothing is changed", CHART_OBJECT_NAME);
        return EXECUTION_INTERRUPTED;
    }
    if (!inspect_members(&controller->cluster, &has_quorum)) {
        return EXECUTION_INTERRUPTED;
    }
    if (!has_quorum) {
        handle_lost_quorum(controller, settings[0], pods, pod_map->n_entries);
        return EXECUTION_INTERRUPTED;
    }
    if (!controller->environment->uses_host_daemon &&
        update_members(controller, settings[0], pods, pod_map->n_entries)) {
        controller->leadership->is_renewal_due = true;
        if (!inspect_members(&controller->cluster, &has_quorum) || !has_quorum) {
            return EXECUTION_INTERRUPTED;
        }
    }
    if (!leadership_is_acting(controller->leadership) ||
        !configuration_update(&controller->configuration, settings[0], controller->leadership,
                              &controller->events)) {
        return EXECUTION_INTERRUPTED;
    }
    delete_blocking_pod(controller, pods, pod_map->n_entries);
    return update_vips(controller, settings[0], pods, pod_map->n_entries, is_list_fresh);
}

/* ---------------------------------------------------------------- The loop */

static uint64_t count_changes(const struct controller *controller)
{
    uint64_t n_changes = 0;

    FOR_ALL(source, controller->sources) {
        n_changes += source->cache.n_changes;
    }
    return n_changes;
}

static void run_pass_if_due(struct controller *controller)
{
    uint64_t n_lists = controller->sources[SOURCE_SERVICES].n_lists;
    bool is_list_fresh = n_lists != controller->n_seen_lists;
    bool has_news = count_changes(controller) != controller->n_seen_changes;

    if (clock_boot_ms() < (has_news ? controller->earliest_pass_ms : controller->latest_pass_ms)) {
        return;
    }
    controller->n_seen_changes = count_changes(controller);
    controller->n_seen_lists = n_lists;
    controller->leadership->is_busy = true;
    enum execution execution = leadership_is_acting(controller->leadership)
                                   ? run_pass(controller, is_list_fresh)
                                   : EXECUTION_INTERRUPTED;
    controller->leadership->is_busy = false;

    uint64_t now_ms = clock_boot_ms();
    switch (execution) {
    case EXECUTION_COMPLETE:
        events_end_pass(&controller->events);
        controller->earliest_pass_ms = MAX(controller->earliest_pass_ms, now_ms + PASS_GAP_MIN_MS);
        controller->latest_pass_ms = now_ms + PASS_INTERVAL_MS;
        if (controller->awaits_probe) {
            controller->latest_pass_ms = MAX(controller->earliest_pass_ms, now_ms + PROBE_PASS_INTERVAL_MS);
        }
        break;
    case EXECUTION_OUT_OF_TIME:
        controller->earliest_pass_ms = now_ms;
        controller->latest_pass_ms = now_ms;
        break;
    case EXECUTION_INTERRUPTED:
        controller->earliest_pass_ms = now_ms + FAILED_PASS_DELAY_MS;
        controller->latest_pass_ms = controller->earliest_pass_ms;
        break;
    }
}

static void request_list_if_needed(struct controller *controller)
{
    struct source *services = &controller->sources[SOURCE_SERVICES];
    uint64_t gap_ms = MAX(LIST_GAP_MIN_MS, REST_FACTOR * services->list_duration_ms);

    if (controller->needs_fresh_list && clock_boot_ms() >= services->listed_ms + gap_ms) {
        controller->needs_fresh_list = false;
        source_invalidate(services);
    }
}

/* Returns whether all caches are current. */
static bool advance_sources(struct controller *controller)
{
    bool are_current = !api_is_paused(controller->api);

    request_list_if_needed(controller);
    FOR_ALL(source, controller->sources) {
        source_advance(source);
        are_current = are_current && source->is_current;
    }
    if (!controller->sources[SOURCE_PODS].is_current) {
        map_clear(&controller->podless_since, free);
    }
    return are_current;
}

static void begin_term(struct controller *controller)
{
    struct source *sources = controller->sources;
    AUTO_FREE char *pods = controller_make_pods_path();
    AUTO_FREE char *settings =
        must_format("/api/v1/namespaces/%s/configmaps?fieldSelector=metadata.name%%3D%s&",
                    api_get_namespace(), CHART_OBJECT_NAME);

    source_init(&sources[SOURCE_SETTINGS], controller->api, &KUBE_SETTINGS, settings);
    source_init(&sources[SOURCE_PODS], controller->api, &KUBE_POD, pods);
    source_init(
        &sources[SOURCE_SLICES], controller->api, &KUBE_SLICE,
        "/apis/discovery.k8s.io/v1/endpointslices?labelSelector=%21service.kubernetes.io%2Fheadless&");
    source_init(&sources[SOURCE_SERVICES], controller->api, &KUBE_SERVICE, "/api/v1/services?");
    source_init(&sources[SOURCE_NODES], controller->api, &KUBE_NODE, "/api/v1/nodes?");
    controller->term_begun_ms = clock_boot_ms();
    controller->unpassed_since_ms = 0;
    controller->n_seen_changes = 0;
    controller->n_seen_lists = 0;
    controller->needs_fresh_list = false;
}

static void end_term(struct controller *controller)
{
    FOR_ALL(source, controller->sources) {
        source_clear(source);
    }
    executor_clear(&controller->executor);
    leadership_set_metrics(controller->leadership, NULL);
    controller->leadership->only_stateless.wish = FACT_AS_RECORDED;
    controller->leadership->unconfirmed_takeover.wish = FACT_AS_RECORDED;
    map_clear(&controller->podless_since, free);
    cluster_clear_objects(&controller->cluster);
    occupied_clear(&controller->occupied);
    malloc_trim(0);
}

[[noreturn]] static void *run_controller(void *ud)
{
    struct controller *controller = ud;

    for (;;) {
        unsigned n_interruptions = controller->leadership->n_interruptions;

        if (!leadership_is_acting(controller->leadership)) {
            clock_sleep_ms(IDLE_POLL_MS);
            continue;
        }
        begin_term(controller);
        /* A renewal that is merely late keeps the caches, or a slow API server would never see all lists end.
         */
        while (controller->leadership->n_interruptions == n_interruptions) {
            if (advance_sources(controller) && leadership_is_acting(controller->leadership)) {
                run_pass_if_due(controller);
            }
            bool has_news = count_changes(controller) != controller->n_seen_changes;
            api_poll(controller->api, has_news ? POLL_MS : IDLE_POLL_MS);
        }
        end_term(controller);
    }
}

bool controller_start(const struct environment *environment, struct leadership *leadership)
{
    struct controller *controller = MUST_NEW(struct controller, 1);
    pthread_t thread;

    controller->environment = environment;
    controller->leadership = leadership;
    controller->api = api_new();
    controller->events = (struct events){.api = controller->api, .node = environment->node};
    controller->executor = (struct executor){.api = controller->api,
                                             .events = &controller->events,
                                             .leadership = leadership,
                                             .services = &controller->sources[SOURCE_SERVICES]};
    int err = pthread_create(&thread, NULL, run_controller, controller);
    if (err != 0) {
        say("cannot start the controller's thread: %s", strerror(err));
        api_free(controller->api);
        free(controller);
    }
    return err == 0;
}
