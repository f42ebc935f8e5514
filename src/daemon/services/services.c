#include "daemon/services/services.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/services/fragmenter.h"
#include "daemon/services/published_ports.h"
#include "daemon/services/reply_routes.h"
#include "daemon/timer.h"
#include "io/process/fd_store.h"
#include "io/process/priority.h"

#define LOAD_RETRY_MS 60000
/*
 * The interval of the periodic update, which counts flows and rewrites the eBPF maps, because routes may
 * have changed.
 */
#define ROUND_INTERVAL_MS 1000
/* Each backend lengthens ROUND_INTERVAL_MS by this much, because it adds to the cost of an update. */
#define ROUND_MS_PER_BACKEND 2
#define HAD_SERVICES_STORE_KEY "services"

/*
 * The worker job that loads the eBPF programs. The kernel computes for a tenth of a second or more, which
 * would delay the event loop at real-time priority. After a restart, the job must end before the previous
 * process's lease does, so its thread has the daemon's nice value.
 */
struct load_job
{
    struct job job;
    const struct fence *fence;
    const struct balance_tables *inherited;
    struct balance *balance; /* the result; NULL after a failure, and once it is in use */
    bool has_failed;
    char error[DATAPATH_ERROR_SIZE];
};

/*
 * The worker job that detaches the eBPF programs from all interfaces, whichever process attached them, and
 * unloads this process's programs. Detaching takes the kernel's rtnl lock. The job runs on the worker that
 * attaches programs, so programs that are loaded later are attached after it has finished.
 */
struct unload_job
{
    struct job job;
    struct balance *balance; /* NULL if this process has loaded no programs */
};

struct services
{
    const struct context *context;
    struct services_deps deps;
    struct timer timer;
    struct reply_routes *reply_routes;
    struct published_ports *published_ports;
    struct fragmenter *fragmenter; /* NULL unless the programs are loaded */
    struct load_job load;
    struct unload_job unload;
    bool has_load_job;   /* The load job has been queued, and its result is not in use yet. */
    bool has_cleaned_up; /* Programs that an earlier process may have left are replaced or removed. */
    bool had_services;   /* the value of HAD_SERVICES_STORE_KEY in the store */
    bool is_resetting;   /* After the last write of the maps, there were connections to reset. */
    /*
     * When to unload the eBPF programs, or 0. It is set while the last service's connections are being
     * reset.
     */
    uint64_t unload_at_ms;
    uint64_t table_changed; /* table->changed as of the last update */
};

/* The flow tables of an earlier process. They are opened before the daemon and its modules exist. */
static struct balance_tables inherited_tables = {.fds = {-1, -1, -1}, .cgroups = -1};

/* The names under which the descriptors of the flow tables are stored across a restart. */
static const char *const TABLE_NAMES[BALANCE_TABLES_N] = {
    [BALANCE_FLOWS] = "flows", [BALANCE_REPLIES] = "replies", [BALANCE_TOTALS] = "totals"};

void services_inherit(void)
{
    /*
     * The flow tables are opened through the attached eBPF programs, if this process is permitted to.
     * Otherwise the stored descriptors are used.
     */
    balance_inherit_maps(&inherited_tables);
    for (int i = 0; i < BALANCE_TABLES_N; i++) {
        AUTO_CLOSE int kept = fd_store_get_inherited(TABLE_NAMES[i]);
        if (inherited_tables.fds[i] < 0) {
            inherited_tables.fds[i] = fd_take_ownership(&kept);
        }
    }
}

static bool has_services(const struct table *table)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] != '\0') {
            return true;
        }
    }
    return false;
}

static bool are_programs_loaded(const struct services *services)
{
    return datapath_get_load_balancer(services->deps.datapath) != NULL;
}

bool services_can_forward(const struct services *services)
{
    if (packet_fence_get_ebpf(services->deps.fence) == NULL) {
        return false;
    }
    /* After a restart, the earlier process's programs forward until they are replaced with the fence. */
    return !packet_fence_is_attached(services->deps.fence) ||
           attachment_is_balancer_attached(services->deps.attachment);
}

/* ---------------------------------------------------------------- Writing the eBPF maps */

static void write_maps(struct services *services)
{
    if (!service_maps_write(services->deps.maps)) {
        return; /* The next round tries again. */
    }
    services->table_changed = services->context->table->changed;
    bool is_resetting = balance_has_pending_resets(datapath_get_load_balancer(services->deps.datapath));
    if (is_resetting && !services->is_resetting) {
        flow_counter_shorten_scan_pause(services->deps.counter);
        flow_sync_schedule_tick_now(services->deps.flow_sync);
    }
    services->is_resetting = is_resetting;
    datapath_adopt_local_connections(services->deps.datapath);
}

static void run_periodic_update(void *ud)
{
    struct services *services = ud;
    const struct table *table = services->context->table;
    uint64_t interval_ms = ROUND_INTERVAL_MS;

    write_maps(services);
    reply_routes_refresh(services->reply_routes);
    published_ports_refresh(services->published_ports);
    flow_counter_start(services->deps.counter);
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] != '\0') {
            interval_ms += (uint64_t)service->n_backends * ROUND_MS_PER_BACKEND;
        }
    }
    timer_start(&services->timer, run_periodic_update, interval_ms);
}

bool services_is_resetting_vip(const struct services *services, int slot)
{
    const struct datapath *datapath = services->deps.datapath;
    const struct served_vip *vip = datapath_find_vip(datapath, context_vip_addr(services->context, slot));

    if (!vip) {
        return false;
    }
    if (vip->state == BALANCE_CO_FORWARDING) {
        return true; /* The next poll begins the resets. */
    }
    return datapath_get_connection_resets_end_s(datapath, slot) != 0 &&
           flow_counter_get_resets_done_ms(services->deps.counter) <=
               datapath_get_connection_resets_start_ms(datapath, slot);
}

void services_hand_over_vip(struct services *services, const struct addr *addr)
{
    if (datapath_begin_vip_handover(services->deps.datapath, addr)) {
        /* The next owner must have even the latest flows before it has the VIP. */
        (void)flows_send_updates(services->deps.flows, FLOWS_LEAVE_BUDGET_US);
        datapath_finish_vip_handover(services->deps.datapath, addr);
    }
}

/* ---------------------------------------------------------------- Loading and unloading the eBPF programs */

/* Sets why this node cannot forward services, for the log and for the cluster. "" clears the fault. */
static void set_services_fault(struct services *services, const char *reason)
{
    datapath_set_error(services->deps.datapath, reason);
    own_report_set_services_fault(services->deps.own_report, reason);
}

static void run_ebpf_load_job(void *data)
{
    struct load_job *job = data;

    priority_leave();
    job->has_failed = balance_open(&job->balance, job->fence, job->inherited) != 0;
    TEXT_COPY(job->error, job->has_failed ? fence_error() : "");
}

static void start_loading_programs(struct services *services)
{
    const struct fence *fence = packet_fence_get_ebpf(services->deps.fence);

    if (!fence) {
        datapath_set_loading_refused(services->deps.datapath, true);
        /*
         * If the kernel has refused the packet fence, that fault is already reported and the node holds no
         * VIP, so no second fault is set.
         */
        if (!node_faults_include_packet_fence(&own_report_get(services->deps.own_report)->faults)) {
            set_services_fault(
                services, packet_fence_exists(services->deps.fence)
                              ? "services need eBPF, but this node's packet fence uses nftables"
                              : "services need the eBPF packet fence, which 'fence: addresses' disables");
        }
        return;
    }
    services->has_load_job = true;
    services->load.fence = fence;
    services->load.has_failed = false;
    worker_queue(services->context->workers[WORKER_LOADER], &services->load.job);
}

static void run_ebpf_unload_job(void *data)
{
    struct unload_job *job = data;

    if (hook_detach_everywhere(PROGRAM_BALANCER) != 0) {
        log_write(LOG_SERVICES, "why=\"%s\"", fence_error());
    }
    (void)balance_close(job->balance, false); /* Only detaching could fail. */
    job->balance = NULL;
}

/*
 * Makes all modules stop using the eBPF programs of services. Returns the programs, which the caller must
 * close, or NULL if none are loaded.
 */
static struct balance *stop_using_programs(struct services *services)
{
    struct balance *balance = datapath_get_load_balancer(services->deps.datapath);

    timer_stop(&services->timer);
    fragmenter_close(services->fragmenter);
    services->fragmenter = NULL;
    flow_sync_stop(services->deps.flow_sync);
    flow_counter_cancel(services->deps.counter);
    worker_cancel(services->context->workers[WORKER_LOADER], &services->load.job);
    datapath_set_load_balancer(services->deps.datapath, NULL);
    attachment_set_balance(services->deps.attachment, NULL);
    if (!balance) {
        balance = services->load.balance;
    }
    services->load.balance = NULL;
    services->has_load_job = false;
    services->unload_at_ms = 0;
    balance_close_inherited_maps(&inherited_tables);
    return balance;
}

static void start_unloading_programs(struct services *services)
{
    const struct fence *fence = packet_fence_get_ebpf(services->deps.fence);

    services->unload.balance = stop_using_programs(services);
    if (fence) {
        fence_set_has_balancer(fence, false);
    }
    worker_queue(services->context->workers[WORKER_FENCE], &services->unload.job);
}

/*
 * Stores on the disk whether there are services. If so, the next start can load the eBPF programs while it
 * is still looking for the other nodes.
 */
static void persist_whether_services_exist(struct services *services, bool has_any)
{
    if (has_any != services->had_services) {
        /* After an error the next start merely takes a little longer. */
        (void)!store_set_u64(storage_store(services->deps.storage), HAD_SERVICES_STORE_KEY, has_any);
        services->had_services = has_any;
    }
}

/*
 * Starts to unload the eBPF programs when the table has no service. Returns false if that must wait, because
 * connections are still being reset, or programs are being attached or detached. It must also wait for a scan
 * of their maps, which may get no processor time.
 */
static bool try_unloading_programs(struct services *services)
{
    if (are_programs_loaded(services) && services->unload_at_ms == 0) {
        services->unload_at_ms = daemon_now_ms() + BALANCE_RESET_GRACE_S * 1000;
    }
    if ((are_programs_loaded(services) || !services->has_cleaned_up) &&
        packet_fence_get_ebpf(services->deps.fence)) {
        if (!attachment_is_idle(services->deps.attachment) || job_is_pending(&services->unload.job) ||
            daemon_now_ms() < services->unload_at_ms) {
            return false;
        }
        if (are_programs_loaded(services) && !worker_is_idle(services->context->workers[WORKER_TABLES])) {
            return false;
        }
        start_unloading_programs(services);
    }
    set_services_fault(services, "");
    datapath_set_loading_refused(services->deps.datapath, false);
    return true;
}

static void load_or_unload_programs(struct services *services)
{
    bool has_any = has_services(services->context->table);

    if (services->has_load_job) {
        return;
    }
    if (has_any) {
        services->unload_at_ms = 0;
        if (!are_programs_loaded(services) && !datapath_is_loading_refused(services->deps.datapath)) {
            start_loading_programs(services);
        }
    } else if (!try_unloading_programs(services)) {
        return;
    }
    persist_whether_services_exist(services, has_any);
    services->has_cleaned_up = true;
    services->table_changed = services->context->table->changed;
}

/*
 * Tries again to load the eBPF programs. The kernel may have refused them for a temporary reason, such as a
 * lack of memory.
 */
static void retry_loading_programs(void *ud)
{
    struct services *services = ud;

    datapath_set_loading_refused(services->deps.datapath, false);
    load_or_unload_programs(services);
}

static void store_flow_table_fds(const struct balance *balance)
{
    struct balance_tables tables;

    balance_get_persistent_map_fds(balance, &tables);
    for (int i = 0; i < BALANCE_TABLES_N; i++) {
        fd_store_set(TABLE_NAMES[i], tables.fds[i]);
    }
}

/*
 * Starts to use the eBPF programs that the load job has loaded, or records its error. The caller then has
 * the programs attached to the interfaces.
 */
static void finish_loading_programs(struct services *services)
{
    struct balance *balance = services->load.balance;

    services->has_load_job = false;
    balance_close_inherited_maps(&inherited_tables);
    datapath_set_loading_refused(services->deps.datapath, services->load.has_failed);
    if (services->load.has_failed) {
        set_services_fault(services, services->load.error);
        timer_start(&services->timer, retry_loading_programs, LOAD_RETRY_MS);
        return;
    }
    services->load.balance = NULL;
    datapath_set_load_balancer(services->deps.datapath, balance);
    attachment_set_balance(services->deps.attachment, balance);
    if (node_faults_include_services(&own_report_get(services->deps.own_report)->faults)) {
        set_services_fault(services, "");
    }
    if (!balance_serves_local_clients(balance)) {
        log_write(LOG_SERVICES_LOCAL, "needed=\"Linux 5.14, and cgroup2\"");
    }
    store_flow_table_fds(balance);
    int err = fragmenter_open(&services->fragmenter, services->context->loop, balance);
    if (err < 0) {
        log_write(LOG_SERVICES, "why=\"cannot fragment packets: %s\"", strerror(-err));
    }
    write_maps(services);
    reply_routes_refresh(services->reply_routes);
    timer_start(&services->timer, run_periodic_update, ROUND_INTERVAL_MS);
    flow_sync_schedule_tick_now(services->deps.flow_sync);
}

static void on_programs_loaded(void *ud)
{
    struct services *services = ud;

    /* Until the table has caught up, the result is left to services_prepare_first_attachment(). */
    if (services->context->caught_up) {
        finish_loading_programs(services);
        attachment_start_full_round(services->deps.attachment);
    }
}

static void start_loading_if_needed(struct services *services)
{
    if (!are_programs_loaded(services) && !services->has_load_job && has_services(services->context->table)) {
        start_loading_programs(services);
    }
}

void services_prepare_first_attachment(struct services *services)
{
    start_loading_if_needed(services);
    if (services_is_loading(services)) {
        attachment_await_balance(services->deps.attachment);
    } else if (services->has_load_job) {
        finish_loading_programs(services); /* The programs are attached later, with the packet fence. */
    }
}

bool services_is_loading(const struct services *services)
{
    return job_is_pending(&services->load.job);
}

void services_poll(struct services *services)
{
    const struct context *context = services->context;
    struct datapath *datapath = services->deps.datapath;

    if (!context->netlink || context_is_stopping(context)) {
        return;
    }
    if (!context->caught_up) {
        start_loading_if_needed(services);
        return;
    }
    bool has_table_changed = services->table_changed != context->table->changed;
    /* Unloading is retried in each poll, because a timer might fire only during attachment rounds. */
    if (has_table_changed || !services->has_cleaned_up || services->unload_at_ms != 0) {
        load_or_unload_programs(services);
    }
    if (!are_programs_loaded(services)) {
        return;
    }
    if (has_table_changed) {
        /*
         * The change may remove a service. Its new flows are sent first, because they would then have no
         * receivers, and the owner could not reset them.
         */
        (void)flows_send_updates(services->deps.flows, FLOWS_ROUTINE_BUDGET_US);
    }
    if (has_table_changed || datapath_is_stale(datapath)) {
        write_maps(services);
        flow_sync_schedule_tick_now(
            services->deps.flow_sync); /* Other nodes cannot derive flows to the previous backends. */
    } else {
        datapath_update_vip_states(datapath);
    }
    datapath_prepare_vip_handover(datapath);
}

/* ---------------------------------------------------------------- Start and stop */

struct services *services_new(const struct context *context, const struct services_deps *deps)
{
    struct services *services = daemon_alloc(sizeof *services);

    services->context = context;
    services->deps = *deps;
    services->load.job = (struct job){
        .work = run_ebpf_load_job, .data = &services->load, .done = on_programs_loaded, .ud = services};
    services->load.inherited = &inherited_tables;
    services->unload.job = (struct job){.work = run_ebpf_unload_job, .data = &services->unload};
    services->reply_routes = reply_routes_new(context, deps->datapath);
    services->published_ports = published_ports_new(context, deps->datapath);
    timer_init(&services->timer, context, services);
    return services;
}

void services_free(struct services *services)
{
    published_ports_free(services->published_ports);
    reply_routes_free(services->reply_routes);
    free(services);
}

void services_begin(struct services *services)
{
    uint64_t had_services = 0;
    int err = store_get_u64(storage_store(services->deps.storage), HAD_SERVICES_STORE_KEY, &had_services);

    services->had_services = err == 0 && had_services != 0;
    if (services->had_services && packet_fence_get_ebpf(services->deps.fence)) {
        start_loading_programs(services);
    }
}

void services_close(struct services *services, bool keeps_programs)
{
    /* While this process loads its programs, those of the previous process are attached. */
    bool has_programs = are_programs_loaded(services) || services->has_load_job;

    published_ports_cancel(services->published_ports);
    reply_routes_cancel(services->reply_routes);
    /* A pending unload job detaches all programs anyway, and cannot be queued a second time. */
    if (has_programs && !keeps_programs && !job_is_pending(&services->unload.job)) {
        start_unloading_programs(services);
        return;
    }
    (void)balance_close(stop_using_programs(services), false); /* Only detaching could fail. */
}
