/* Sends the requests of a plan in its order, and stops at the first failure. See executor.h. */

#include "kubernetes/control/executor.h"

#include "base/buffer.h"
#include "kubernetes/client/daemon.h"
#include "kubernetes/control/refusals.h"
#include "kubernetes/control/requests.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define BATCH_MAX 100
#define KEY_SIZE 256

struct run
{
    struct executor *executor;
    const struct plan_input *input;
    const struct plan *plan;
    uint64_t deadline_ms;
    enum execution state;
    struct map present; /* the addresses that have VIPs */
    bool is_cache_stale;
    bool have_events_failed;
};

/* One request to the daemon. */
struct change
{
    const char *op;
    const char *subject;
    const json_t *args;
    bool is_forced;
    const struct kube_service *service; /* gets a Warning if the change is refused; it may be NULL */
    const char *reason;
};

static bool may_act(struct run *run)
{
    if (!leadership_is_acting(run->executor->leadership)) {
        run->state = EXECUTION_INTERRUPTED;
    }
    return run->state != EXECUTION_INTERRUPTED;
}

static bool may_continue(struct run *run)
{
    if (run->state == EXECUTION_COMPLETE && clock_boot_ms() >= run->deadline_ms) {
        run->state = EXECUTION_OUT_OF_TIME;
    }
    return may_act(run) && run->state == EXECUTION_COMPLETE;
}

static uint64_t digest_json(const json_t *json)
{
    AUTO_FREE char *text = must_exist(json_dumps(json, JSON_COMPACT));

    return cluster_digest_text(text);
}

static void warn(struct run *run, const struct kube_service *service, const char *reason, uint64_t digest,
                 const char *message)
{
    if (!run->have_events_failed) {
        run->have_events_failed =
            !events_post_warning(run->executor->events, &service->object, reason, digest, message);
    }
}

/* ---------------------------------------------------------------- Requests to the daemon */

/* Returns the verb for an operation such as "vip.add". */
static const char *get_verb(const char *op)
{
    const char *action = strchr(op, '.') + 1;

    if (streq(action, "add")) {
        return "add";
    }
    return streq(action, "del") ? "delete" : "change";
}

/* The first refusal is often a race, such as with the release of a deleted VIP's address. */
static void report_refusal(struct run *run, const struct change *change, const struct refusal *refusal)
{
    AUTO_FREE char *message =
        must_format("vipd refuses to %s %s: %s", get_verb(change->op), change->subject, refusal->message);

    if (refusal->count < 2) {
        return;
    }
    if (change->service != NULL) {
        warn(run, change->service, change->reason, cluster_digest_text(message), message);
    } else {
        say("%s", message);
    }
}

static const char *make_key(const char *op, const char *subject, bool is_forced, char ret[KEY_SIZE])
{
    return text_format(ret, KEY_SIZE, "%s %s %d", op, subject, is_forced);
}

static enum daemon_outcome send_change(struct run *run, const struct change *change,
                                       char ret_message[DAEMON_MESSAGE_SIZE])
{
    enum daemon_outcome outcome = daemon_change(
        change->op, change->args, (struct vipd_options){.force = change->is_forced}, ret_message);

    if (outcome == DAEMON_UNAVAILABLE) {
        say("vipd cannot do %s now: %s", change->op, ret_message);
        run->state = EXECUTION_INTERRUPTED;
    }
    return outcome;
}

/* Returns whether the change is made. */
static bool make_change(struct run *run, const struct change *change)
{
    struct map *refusals = &run->executor->refusals;
    uint64_t digest = digest_json(change->args);
    char message[DAEMON_MESSAGE_SIZE];
    char key[KEY_SIZE];

    make_key(change->op, change->subject, change->is_forced, key);
    const struct refusal *pending = refusals_find_pending(refusals, key, digest);
    if (pending != NULL) {
        report_refusal(run, change, pending);
        return false;
    }
    switch (send_change(run, change, message)) {
    case DAEMON_DONE:
        refusals_forget(refusals, key);
        return true;
    case DAEMON_INVALID:
    case DAEMON_NOT_FOUND:
    case DAEMON_REFUSED:
        report_refusal(run, change, refusals_record(refusals, key, digest, message));
        break;
    case DAEMON_UNAVAILABLE:
        break;
    }
    return false;
}

static bool was_ever_refused(const struct run *run, const char *op, const struct addr *addr, bool is_forced)
{
    char key[KEY_SIZE];

    return map_get(&run->executor->refusals, make_key(op, ADDR_TEXT(addr), is_forced, key)) != NULL;
}

/* ---------------------------------------------------------------- VIPs */

static void record_pool(struct run *run, const struct vip_change *change)
{
    uint64_t *digest = MUST_NEW(uint64_t, 1);

    *digest = change->pool_digest;
    free(map_put(&run->executor->pool_digests, ADDR_TEXT(&change->address.addr), digest));
    map_put(&run->present, ADDR_TEXT(&change->address.addr), change);
    run->executor->n_vip_writes++;
}

static json_t *make_vip_add(const struct run *run, const struct vip_change *const *changes, size_t n_changes)
{
    json_t *vips = must_exist(json_array());

    for (size_t i = 0; i < n_changes; i++) {
        json_array_append_new(vips, requests_describe_new_vip(run->input, changes[i]));
    }
    return must_exist(json_pack("{s:o, s:b}", "vips", vips, "when_free", true));
}

static void add_one_vip(struct run *run, const struct vip_change *vip)
{
    AUTO_JSON json_t *args = make_vip_add(run, &vip, 1);
    const struct change change = {.op = "vip.add",
                                  .subject = ADDR_TEXT(&vip->address.addr),
                                  .args = args,
                                  .service = vip->service,
                                  .reason = REASON_ADDRESS_NOT_HELD};

    if (make_change(run, &change)) {
        record_pool(run, vip);
    }
}

/* A request adds all of its VIPs or none, so after a refusal each gets its own. */
static void add_batch_of_vips(struct run *run, const struct vip_change *const *vips, size_t n_vips)
{
    AUTO_JSON json_t *args = make_vip_add(run, vips, n_vips);
    char message[DAEMON_MESSAGE_SIZE];
    bool are_added =
        n_vips > 1 && may_continue(run) &&
        send_change(run, &(struct change){.op = "vip.add", .args = args}, message) == DAEMON_DONE;

    for (size_t i = 0; i < n_vips; i++) {
        if (are_added) {
            record_pool(run, vips[i]);
        } else if (i == 0 ? may_act(run) : may_continue(run)) {
            add_one_vip(run, vips[i]);
        }
    }
}

static void add_vips(struct run *run)
{
    const struct vip_change *batch[BATCH_MAX];
    size_t n_batched = 0;

    for (size_t i = 0; i < run->plan->n_new_vips && may_continue(run); i++) {
        const struct vip_change *vip = &run->plan->new_vips[i];

        if (!was_ever_refused(run, "vip.add", &vip->address.addr, false)) {
            batch[n_batched++] = vip;
        }
        if (n_batched == BATCH_MAX || i + 1 == run->plan->n_new_vips) {
            add_batch_of_vips(run, batch, n_batched);
            n_batched = 0;
        }
    }
}

/* These come after the other changes, because a refusal can take seconds. */
static void repeat_refused_additions(struct run *run)
{
    FOR_FIRST(vip, run->plan->new_vips, run->plan->n_new_vips) {
        if (was_ever_refused(run, "vip.add", &vip->address.addr, false) && may_continue(run)) {
            add_one_vip(run, vip);
        }
    }
}

/* The pods decide where a VIP may be, also if vipd would call that unsafe. */
static void change_vips(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_changed_vips && may_continue(run); i++) {
        const struct vip_change *vip = &run->plan->changed_vips[i];
        AUTO_JSON json_t *args = requests_change_vip(run->input, vip);

        make_change(run, &(struct change){.op = "vip.set",
                                          .subject = ADDR_TEXT(&vip->address.addr),
                                          .args = args,
                                          .is_forced = true,
                                          .service = vip->service,
                                          .reason = REASON_ADDRESS_NOT_HELD});
    }
}

/* These changes are not forced, so the daemon refuses one that would leave the VIP without a node. */
static void evacuate_vips(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_evacuated_vips && may_continue(run); i++) {
        const struct vip_change *vip = &run->plan->evacuated_vips[i];
        AUTO_JSON json_t *args = requests_change_vip(run->input, vip);
        AUTO_FREE char *subject = must_format("the nodes of %s", ADDR_TEXT(&vip->address.addr));

        make_change(run, &(struct change){.op = "vip.set", .subject = subject, .args = args});
    }
}

static void update_vips(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_outdated_vips && may_continue(run); i++) {
        const struct vip_change *vip = &run->plan->outdated_vips[i];
        AUTO_JSON json_t *args = requests_update_vip(vip);
        const struct change change = {.op = "vip.set",
                                      .subject = ADDR_TEXT(&vip->address.addr),
                                      .args = args,
                                      .service = vip->service,
                                      .reason = "InvalidPool"};

        if (make_change(run, &change)) {
            record_pool(run, vip);
        }
    }
}

static json_t *make_vip_del(const struct cluster_vip *const *vips, size_t n_vips)
{
    json_t *addresses = must_exist(json_array());

    for (size_t i = 0; i < n_vips; i++) {
        json_array_append_new(addresses, json_string(ADDR_TEXT(&vips[i]->addr)));
    }
    return must_exist(json_pack("{s:o}", "vips", addresses));
}

/* Deletions ignore the deadline, because another pass would need another list. A failed node must not delay
 * them. */
static void delete_vips(struct run *run)
{
    for (size_t first = 0; first < run->plan->n_deleted_vips && may_act(run); first += BATCH_MAX) {
        const struct cluster_vip *const *vips = &run->plan->deleted_vips[first];
        size_t n_vips = MIN(BATCH_MAX, run->plan->n_deleted_vips - first);
        AUTO_JSON json_t *args = make_vip_del(vips, n_vips);
        char message[DAEMON_MESSAGE_SIZE];
        const struct change all = {.op = "vip.del", .args = args, .is_forced = true};
        bool are_deleted = n_vips > 1 && send_change(run, &all, message) == DAEMON_DONE;

        for (size_t i = 0; i < n_vips && may_act(run); i++) {
            AUTO_JSON json_t *one = make_vip_del(&vips[i], 1);
            const struct change change = {
                .op = "vip.del", .subject = vips[i]->name, .args = one, .is_forced = true};

            if (are_deleted || make_change(run, &change)) {
                say("deleted the VIP %s (%s), which no Service has", vips[i]->name,
                    ADDR_TEXT(&vips[i]->addr));
            }
        }
    }
}

/* ---------------------------------------------------------------- Balancers and the check */

static void define_balancers(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_balancers && may_continue(run); i++) {
        const struct balancer_change *wanted = &run->plan->balancers[i];
        AUTO_JSON json_t *args = requests_define_balancer(wanted);

        if (map_get(&run->present, ADDR_TEXT(&wanted->balancer.vip)) != NULL) {
            make_change(run, &(struct change){.op = wanted->is_new ? "service.add" : "service.set",
                                              .subject = wanted->balancer.name,
                                              .args = args,
                                              .is_forced = true,
                                              .service = wanted->service,
                                              .reason = REASON_NOT_BALANCED});
        }
    }
}

static void delete_by_name(struct run *run, const char *op, const char *name)
{
    AUTO_JSON json_t *args = must_exist(json_pack("{s:s}", "name", name));

    make_change(run, &(struct change){.op = op, .subject = name, .args = args, .is_forced = true});
}

static void delete_balancers(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_deleted_balancers && may_act(run); i++) {
        delete_by_name(run, "service.del", run->plan->deleted_balancers[i]->name);
    }
}

static void add_proxy_check(struct run *run)
{
    AUTO_JSON json_t *args = requests_add_proxy_check();

    make_change(run, &(struct change){.op = "check.add", .subject = PROXY_CHECK_NAME, .args = args});
}

/* ---------------------------------------------------------------- Statuses and events */

/* Returns false if the API server has failed. */
static bool announce_addresses(const struct run *run, const struct kube_service *service)
{
    char bytes[KEY_SIZE];
    struct buffer message = buffer_from_array(bytes, sizeof bytes);

    buffer_print(&message, "The Service has got %s", ADDR_TEXT(&service->status[0]));
    if (service->n_status > 1) {
        buffer_print(&message, " and %s", ADDR_TEXT(&service->status[1]));
    }
    return events_post_normal(run->executor->events, &service->object, REASON_ADDRESS_ASSIGNED, bytes);
}

/* These events wait until all statuses are written, because each takes as long as a status. */
static void announce_assignments(struct run *run)
{
    struct executor *executor = run->executor;
    AUTO_FREE char **uids = map_list_values(&executor->unannounced);
    size_t n_uids = executor->unannounced.n_entries;

    for (size_t i = 0; i < n_uids && !run->have_events_failed && may_continue(run); i++) {
        const struct kube_service *service = map_get(&executor->services->cache.objects, uids[i]);

        if (service != NULL && service->n_status > 0 && !announce_addresses(run, service)) {
            run->have_events_failed = true;
            return;
        }
        free(map_remove(&executor->unannounced, uids[i]));
    }
}

static void record_failed_patch(struct run *run, const struct object *service, int status, uint64_t digest)
{
    struct executor *executor = run->executor;
    const struct refusal *refusal = refusals_record(&executor->refusals, service->uid, digest, "");

    if (status == HTTP_CONFLICT || status == HTTP_NOT_FOUND) {
        /* The watch should have brought the newer version by the second attempt. */
        run->is_cache_stale = run->is_cache_stale || refusal->count > 1;
        return;
    }
    say("cannot write the status of the Service %s/%s: %s", service->namespace, service->name,
        api_get_error(executor->api));
    if (!api_is_refusal(status)) {
        run->state = EXECUTION_INTERRUPTED;
    }
}

static void patch_status(struct run *run, const struct status_change *change)
{
    struct executor *executor = run->executor;
    const struct object *service = &change->service->object;
    AUTO_FREE char *path =
        must_format("/api/v1/namespaces/%s/services/%s/status", service->namespace, service->name);
    AUTO_JSON json_t *patch = requests_patch_status(change);
    AUTO_JSON json_t *patched = NULL;
    uint64_t digest = digest_json(patch);

    if (refusals_find_pending(&executor->refusals, service->uid, digest) != NULL) {
        return;
    }
    int status = api_call(executor->api, "PATCH", path, patch, &patched);
    if (!api_is_success(status)) {
        record_failed_patch(run, service, status, digest);
        return;
    }
    refusals_forget(&executor->refusals, service->uid);
    cache_defer(&executor->services->cache, patched);
    free(map_put(&executor->unannounced, service->uid, must_copy(service->uid)));
}

static void patch_statuses(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_statuses && may_continue(run); i++) {
        patch_status(run, &run->plan->statuses[i]);
    }
}

static void post_warnings(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_warnings && may_continue(run); i++) {
        const struct warning *warning = &run->plan->warnings[i];

        warn(run, warning->service, warning->reason, warning->digest, warning->message);
    }
}

static void announce_holders(struct run *run)
{
    for (size_t i = 0; i < run->plan->n_holdings && !run->have_events_failed && may_continue(run); i++) {
        const struct holding *holding = &run->plan->holdings[i];
        const struct member *owner = &run->input->cluster->members[__builtin_ctzll(holding->vip->owner)];
        AUTO_FREE char *message =
            must_format("%s is held by the node %s", ADDR_TEXT(&holding->vip->addr), owner->name);

        run->have_events_failed =
            !events_post_state(run->executor->events, &holding->service->object, REASON_ADDRESS_HELD,
                               cluster_digest_text(message) + holding->vip->moved, message);
    }
}

/* ---------------------------------------------------------------- The whole plan */

enum execution executor_run(struct executor *executor, const struct plan_input *input,
                            const struct plan *plan, uint64_t deadline_ms)
{
    struct run run = {.executor = executor, .input = input, .plan = plan, .deadline_ms = deadline_ms};

    FOR_FIRST(vip, input->cluster->vips, input->cluster->n_vips) {
        map_put(&run.present, ADDR_TEXT(&vip->addr), vip);
    }
    if (plan->adds_proxy_check && may_act(&run)) {
        add_proxy_check(&run);
    }
    add_vips(&run);
    define_balancers(&run);
    change_vips(&run);
    evacuate_vips(&run);
    delete_balancers(&run);
    delete_vips(&run);
    patch_statuses(&run);
    post_warnings(&run);
    update_vips(&run);
    repeat_refused_additions(&run);
    if (plan->deletes_proxy_check && may_continue(&run)) {
        delete_by_name(&run, "check.del", PROXY_CHECK_NAME);
    }
    announce_holders(&run);
    cache_apply_deferred(&executor->services->cache); /* The plan's Services are invalid from here on. */
    announce_assignments(&run);
    if (run.is_cache_stale) {
        source_invalidate(executor->services);
    }
    refusals_expire(&executor->refusals);
    map_clear(&run.present, NULL);
    return run.state;
}

void executor_recall_pools(struct executor *executor, struct cluster *cluster)
{
    struct map remaining = {0};

    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        const uint64_t *digest = map_remove(&executor->pool_digests, ADDR_TEXT(&vip->addr));

        if (digest != NULL) {
            vip->pool_digest = *digest;
            map_put(&remaining, ADDR_TEXT(&vip->addr), digest);
        }
    }
    map_clear(&executor->pool_digests, free);
    executor->pool_digests = remaining;
}

void executor_clear(struct executor *executor)
{
    refusals_clear(&executor->refusals);
    map_clear(&executor->pool_digests, free);
}
