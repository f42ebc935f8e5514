/* Runs the nftables fence in the daemon; see nftables.h. */

#include "daemon/fence/nftables.h"

#include <errno.h>

#include "daemon/timer.h"
#include "io/fence/ebpf/fence.h"
#include "io/fence/nft/nft_fence.h"
#include "io/fence/nft/nft_tables.h"
#include "io/process/manager.h"

#define CHECK_INTERVAL_MS 1000
#define ERROR_SIZE 192
#define KEPT_SOCKET_NAME "nftables"

/* The worker job that repairs the nftables fence. It runs on a worker thread because its transactions may
 * have to wait for another program that changes the ruleset. */
struct repair_job
{
    struct job job;
    const struct nft_fence *fence;
    bool deletes_earlier;
    bool recreates_spare;
    int earlier_err;
    int spare_err;
    char error[ERROR_SIZE];
};

struct nftables
{
    struct fence_backend backend;
    const struct context *context;
    struct own_report *own_report;
    struct nft_fence *fence;
    bool has_begun;
    bool is_active;
    bool has_earlier_tables; /* An earlier process's tables remain, and would block the VIPs. */
    const struct fence_listener *listener;
    struct timer check_timer;
    struct timer report_timer;
    struct repair_job repair;
    char last_error[ERROR_SIZE];
};

static int inherited_fd = -1;

void nftables_inherit(void)
{
    /* The descriptor stays open, because libsystemd finds no others any more when one is closed. */
    inherited_fd = manager_kept(KEPT_SOCKET_NAME);
}

void nftables_delete_leftovers(void)
{
    if (nft_tables_delete_all(inherited_fd) < 0) {
        log_write(LOG_NETLINK, "what=\"removing the packet fence of the previous vipd process\" error=\"%s\"",
                  fence_error());
    }
}

static void set_last_error(struct nftables *nftables, const char *error)
{
    if (error[0] != '\0' && !streq(error, nftables->last_error)) {
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", error);
    }
    TEXT_COPY(nftables->last_error, error);
}

/* -------------------------------------------------------- Reporting a fence that cannot be changed */

static void on_report_timer(void *ud)
{
    const struct nftables *nftables = ud;

    nftables->listener->coverage_changed(nftables->listener->ud);
}

/* Sets the node's fault, or clears it if `why` is "". The listener is called later, because it changes the
 * fence itself. */
static void set_fault(struct nftables *nftables, const char *why)
{
    own_report_set_fence_fault(nftables->own_report, why);
    timer_start(&nftables->report_timer, on_report_timer, 0);
}

/* Turns an error that has suspended the fence into a fault of the node, and then returns 0. Otherwise returns
 * `err`. A timeout stays an error, because each further attempt would block the event loop again. */
static int tolerate_suspension(struct nftables *nftables, int err)
{
    if (err == 0 || err == -ETIMEDOUT || !nft_fence_is_suspended(nftables->fence)) {
        return err;
    }
    if (!node_faults_include_packet_fence(&own_report_get(nftables->own_report)->faults)) {
        log_write(LOG_FENCE_LINK, "dev=lo why=\"%s\"", fence_error());
        set_fault(nftables, fence_error());
    }
    return 0;
}

/* Handles the result of writing the lease. The daemon ends if the fence cannot enforce that lease. */
static void handle_lease_result(struct nftables *nftables, int err)
{
    if (tolerate_suspension(nftables, err) < 0) {
        context_fail(nftables->context, fence_error());
    } else if (nft_fence_outlasts_lease(nftables->fence)) {
        context_fail(nftables->context, "cannot shorten the lease of the nftables packet fence; is lo down?");
    }
}

/* -------------------------------------------------------- Repairing the fence's tables on a worker thread */

static void run_fence_repair_job(void *data)
{
    struct repair_job *repair = data;

    repair->earlier_err = 0;
    repair->spare_err = 0;
    if (repair->recreates_spare) {
        repair->spare_err = nft_fence_recreate_spare_tables(repair->fence);
    }
    if (repair->deletes_earlier) {
        repair->earlier_err = nft_fence_delete_previous_daemon_tables(repair->fence);
    }
    bool has_failed = repair->earlier_err < 0 || repair->spare_err < 0;
    TEXT_COPY(repair->error, has_failed ? fence_error() : "");
}

static void on_fence_repair_finished(void *ud)
{
    struct nftables *nftables = ud;
    const struct repair_job *repair = &nftables->repair;

    set_last_error(nftables, repair->error);
    if (repair->recreates_spare && repair->spare_err == 0 && !nft_fence_is_suspended(nftables->fence)) {
        handle_lease_result(nftables, nft_fence_activate(nftables->fence));
    }
    if (repair->deletes_earlier && repair->earlier_err == 0) {
        nftables->has_earlier_tables = false;
        nftables->listener->coverage_changed(nftables->listener->ud);
    }
}

static void start_repair_if_needed(struct nftables *nftables)
{
    struct repair_job *repair = &nftables->repair;

    if (job_is_pending(&repair->job) || nft_fence_is_suspended(nftables->fence) ||
        context_is_stopping(nftables->context)) {
        return;
    }
    repair->fence = nftables->fence;
    repair->deletes_earlier = nftables->has_earlier_tables;
    repair->recreates_spare = nft_fence_is_spare_table_stale(nftables->fence);
    if (repair->deletes_earlier || repair->recreates_spare) {
        worker_queue(nftables->context->workers[WORKER_FENCE], &repair->job);
    }
}

static void on_check_timer(void *ud)
{
    struct nftables *nftables = ud;

    if (!nft_fence_is_suspended(nftables->fence)) {
        handle_lease_result(nftables, nft_fence_refresh_lease(nftables->fence));
    } else {
        int err = nft_fence_resume(nftables->fence);
        handle_lease_result(nftables, err);
        if (err == 0) {
            set_fault(nftables, "");
        }
    }
    start_repair_if_needed(nftables);
}

/* ------------------------------------------------------------ The functions of struct fence_ops */

static void replace_earlier_fence(struct nftables *nftables)
{
    nftables->has_begun = true;
    if (nft_fence_activate(nftables->fence) < 0) {
        context_fail(nftables->context, fence_error());
        return;
    }
    nftables->is_active = true;
    if (nft_fence_delete_previous_daemon_tables(nftables->fence) < 0) {
        /* The earlier process's tables cannot be deleted yet. A child of that process may still have the
         * socket that owns them. */
        nftables->has_earlier_tables = true;
        set_last_error(nftables, fence_error());
    }
    timer_repeat(&nftables->check_timer, on_check_timer, CHECK_INTERVAL_MS, CHECK_INTERVAL_MS);
}

static bool has_earlier_fence(const struct fence_backend *backend)
{
    const struct nftables *nftables = (const struct nftables *)backend;

    return nft_fence_has_earlier(nftables->fence);
}

static void check_earlier_fence(struct fence_backend *backend)
{
    struct nftables *nftables = (struct nftables *)backend;

    if (!has_earlier_fence(backend)) { /* Reading the tables does not take the rtnl lock. */
        nftables->listener->earlier_fence_incomplete(nftables->listener->ud);
    }
}

static void attach_fence(struct fence_backend *backend)
{
    struct nftables *nftables = (struct nftables *)backend;

    if (!nftables->has_begun) {
        replace_earlier_fence(nftables);
    }
    nftables->listener->attached(nftables->listener->ud);
}

static bool covers_interface(const struct fence_backend *backend, const char *dev)
{
    const struct nftables *nftables = (const struct nftables *)backend;

    if (fence_check_link_type(dev) != 0) {
        return false;
    }
    if (!nftables->has_begun) {
        return nft_fence_has_earlier(nftables->fence);
    }
    return nftables->is_active && !nftables->has_earlier_tables;
}

static const char *get_last_error(const struct fence_backend *backend)
{
    const struct nftables *nftables = (const struct nftables *)backend;

    return nftables->last_error;
}

static void set_lease(struct fence_backend *backend, time_ns end)
{
    struct nftables *nftables = (struct nftables *)backend;

    handle_lease_result(nftables, nft_fence_set_lease(nftables->fence, end));
    if (nftables->last_error[0] == '\0') { /* After a failed repair, only the timer tries again. */
        start_repair_if_needed(nftables);
    }
}

static void seal_fence(struct fence_backend *backend)
{
    struct nftables *nftables = (struct nftables *)backend;

    if (nft_fence_seal(nftables->fence) < 0) { /* The gate still closes with the lease. */
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", fence_error());
    }
}

static void close_fence(struct fence_backend *backend, bool has_addresses_left)
{
    struct nftables *nftables = (struct nftables *)backend;

    timer_stop(&nftables->report_timer);
    timer_stop(&nftables->check_timer);
    worker_cancel(nftables->context->workers[WORKER_FENCE], &nftables->repair.job);
    if (nft_fence_close(nftables->fence, !has_addresses_left) < 0) {
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", fence_error());
    }
    nftables->fence = NULL;
}

static int replace_vips(struct fence_backend *backend, const struct addr *vips, size_t n)
{
    struct nftables *nftables = (struct nftables *)backend;

    return tolerate_suspension(nftables, nft_fence_replace_vips(nftables->fence, vips, n));
}

static int set_here(struct fence_backend *backend, const struct addr *vips, size_t n, enum fence_here here)
{
    struct nftables *nftables = (struct nftables *)backend;

    return tolerate_suspension(nftables, nft_fence_set_here(nftables->fence, vips, n, here));
}

static int set_vip_links(struct fence_backend *backend, const struct addr *vips,
                         const struct fence_vip_links *links, size_t n)
{
    struct nftables *nftables = (struct nftables *)backend;

    return tolerate_suspension(nftables, nft_fence_set_vip_links(nftables->fence, vips, links, n));
}

static int replace_port_rules(struct fence_backend *backend, const struct port_rules *rules)
{
    struct nftables *nftables = (struct nftables *)backend;

    return tolerate_suspension(nftables, nft_fence_replace_port_rules(nftables->fence, rules));
}

/* netfilter does not see the announcements of other programs, so exclusive VIPs stay filtered. */
static int replace_expiring_vips(struct fence_backend *backend, const struct fence_expiring_vips *vips)
{
    struct nftables *nftables = (struct nftables *)backend;

    return tolerate_suspension(
        nftables, nft_fence_replace_stateless_vips(nftables->fence, vips->items, vips->n_stateless));
}

/* The daemon may renew an address just before the next check would restart its timer. */
static void set_address_lifetime(struct fence_backend *backend, uint64_t lifetime_ms)
{
    struct nftables *nftables = (struct nftables *)backend;
    int err = nft_fence_set_silence(nftables->fence, lifetime_ms + CHECK_INTERVAL_MS);

    if (tolerate_suspension(nftables, err) < 0) {
        context_fail(nftables->context, fence_error());
    }
}

static bool poll_drops(struct fence_backend *backend, uint64_t *ret_digest)
{
    const struct nftables *nftables = (struct nftables *)backend;

    *ret_digest = 0; /* NAT has replaced the VIP by the time of the drop. */
    return nft_fence_has_dropped_packets(nftables->fence);
}

static const struct fence_ops NFTABLES_OPS = {
    .name = "nftables",
    .has_earlier = has_earlier_fence,
    .check_earlier = check_earlier_fence,
    .attach = attach_fence,
    .covers_interface = covers_interface,
    .get_last_error = get_last_error,
    .set_lease = set_lease,
    .seal = seal_fence,
    .close = close_fence,
    .replace_vips = replace_vips,
    .set_here = set_here,
    .set_vip_links = set_vip_links,
    .replace_port_rules = replace_port_rules,
    .replace_expiring_vips = replace_expiring_vips,
    .set_address_lifetime = set_address_lifetime,
    .poll_drops = poll_drops,
};

int nftables_backend_open(const struct context *context, struct own_report *own_report,
                          const struct fence_listener *listener, struct fence_backend **ret)
{
    const struct nft_fence_options options = {.inherited_fd = inherited_fd};
    struct nft_fence *fence;
    int err = nft_fence_open(&options, &fence);

    if (err < 0) {
        return err;
    }
    /* While systemd has the socket, the tables survive `nft flush ruleset` even after this process's end. */
    if (inherited_fd < 0) {
        manager_keep(KEPT_SOCKET_NAME, nft_fence_get_owner_fd(fence));
    }

    struct nftables *nftables = daemon_alloc(sizeof *nftables);
    nftables->backend.ops = &NFTABLES_OPS;
    nftables->listener = listener;
    nftables->fence = fence;
    nftables->context = context;
    nftables->own_report = own_report;
    nftables->repair.job = (struct job){.work = run_fence_repair_job,
                                        .data = &nftables->repair,
                                        .done = on_fence_repair_finished,
                                        .ud = nftables};
    timer_init(&nftables->report_timer, context, nftables);
    timer_init(&nftables->check_timer, context, nftables);
    *ret = &nftables->backend;
    return 0;
}
