#include "daemon/services/datapath.h"

#include <stdlib.h>

#include "io/fence/ebpf/fence.h"
#include "io/net/neighbours.h"
#include "table/bgp.h"

/* The worker job that takes over the open connections of masqueraded local clients, such as containers, by
 * calling balance_adopt_masqueraded_flows(). */
struct adopt_connections_job
{
    struct job job;
    struct balance *balance;
    char error[DATAPATH_ERROR_SIZE]; /* "" after a success */
};

struct datapath
{
    const struct context *context;
    struct balance *balance;
    bool is_refused;
    bool is_stale;
    char error[DATAPATH_ERROR_SIZE];
    struct service_limits limits;
    struct adopt_connections_job adopt_job;
    uint64_t written_index; /* the last applied log index when the maps were last written, or 0 */
    uint64_t standby_nodes;
    int n_vips;
    struct served_vip vips[SERVED_VIPS_MAX];

    /* These arrays are indexed by VIP slot. */
    /* The VIP's neighbour entry has been deleted since its address was last added to this host. */
    bool has_deleted_neighbour[VIPS_MAX];
    uint64_t resets_start_ms[VIPS_MAX];
};

struct balance *datapath_get_load_balancer(const struct datapath *datapath)
{
    return datapath->balance;
}

const struct service_limits *datapath_get_limits(const struct datapath *datapath)
{
    return &datapath->limits;
}

struct service_limits *datapath_edit_limits(struct datapath *datapath)
{
    return &datapath->limits;
}

void datapath_set_load_balancer(struct datapath *datapath, struct balance *balance)
{
    if (!balance) {
        worker_cancel(datapath->context->workers[WORKER_TABLES], &datapath->adopt_job.job);
        datapath->n_vips = 0;
        datapath->written_index = 0;
        datapath->limits = (struct service_limits){0};
    }
    datapath->balance = balance;
}

void datapath_set_loading_refused(struct datapath *datapath, bool is_refused)
{
    datapath->is_refused = is_refused;
}

bool datapath_is_loading_refused(const struct datapath *datapath)
{
    return datapath->is_refused;
}

void datapath_set_error(struct datapath *datapath, const char *message)
{
    if (message[0] != '\0' && !streq(datapath->error, message)) {
        log_write(LOG_SERVICES, "why=\"%s\"", message);
    }
    TEXT_COPY(datapath->error, message);
}

void datapath_record_error_if_failed(struct datapath *datapath, int result)
{
    if (result < 0) {
        datapath_set_error(datapath, fence_error());
    }
}

const char *datapath_error(const struct datapath *datapath)
{
    return datapath->error;
}

void datapath_mark_stale(struct datapath *datapath)
{
    datapath->is_stale = true;
}

bool datapath_is_stale(const struct datapath *datapath)
{
    return datapath->is_stale;
}

const struct addr *datapath_find_own_address(const struct context *context, const struct addr *addr)
{
    const struct node *self = context_find_node(context, context->self);

    if (!self) {
        return NULL;
    }
    FOR_FIRST(link, self->links, self->n_links) {
        FOR_FIRST(own, link->prefixes, link->n_prefixes) {
            if (prefix_contains(own, addr)) {
                return &own->addr;
            }
        }
    }
    return NULL;
}

/* ------------------------------------------- Tracking the forwarding state of each VIP that has a service */

static bool has_address(const struct vip *vip, const struct addr *addr)
{
    return vip->used && addr_equal(&vip->address.addr, addr);
}

/*
 * Returns the state that the eBPF programs should have for the VIP with the address `addr`. That VIP was in
 * `slot` when it was listed, but the slot may have been given to another VIP since.
 */
static enum balance_state compute_vip_state(const struct context *context, int slot, const struct addr *addr)
{
    const struct vip *vip = &context->table->vips[slot];
    bool is_same_vip = has_address(vip, addr);

    if (is_same_vip && !context_is_stopping(context)) {
        if (context_may_hold(context, slot) || core_still_has(context->core, slot, daemon_now())) {
            return BALANCE_HERE;
        }
        if (vip_is_everywhere(vip) && vip->settings.enabled) {
            return BALANCE_CO_FORWARDING; /* The eBPF program forwards only while this node has a lease. */
        }
    }
    if ((is_same_vip && context_owns_vip(context, vip)) || netlink_has(context->netlink, addr)) {
        return BALANCE_IN_TRANSITION;
    }
    return BALANCE_ELSEWHERE;
}

/*
 * Each node that has forwarded a disabled VIP helps to reset its connections. A reset needs the client's
 * reply to a probe, and routers send that to any of these nodes until they have dropped the routes.
 */
static void begin_resets_of_disabled_anycast_vips(struct datapath *datapath)
{
    FOR_FIRST(served, datapath->vips, datapath->n_vips) {
        const struct vip *vip = &datapath->context->table->vips[served->slot];
        if (served->state == BALANCE_CO_FORWARDING && has_address(vip, &served->addr) &&
            !vip->settings.enabled) {
            datapath_begin_connection_resets(datapath, served->slot);
        }
    }
}

void datapath_begin_map_rewrite(struct datapath *datapath)
{
    begin_resets_of_disabled_anycast_vips(datapath);
    datapath->n_vips = 0;
    datapath->standby_nodes = 0;
    datapath->is_stale = false;
    datapath->written_index = datapath->context->table->applied;
}

uint64_t datapath_get_written_index(const struct datapath *datapath)
{
    return datapath->written_index;
}

enum balance_state datapath_add_vip(struct datapath *datapath, int slot)
{
    const struct context *context = datapath->context;
    const struct vip *vip = &context->table->vips[slot];
    enum balance_state state = compute_vip_state(context, slot, &vip->address.addr);

    FOR_OTHERS(other, node, context) {
        if (!node->witness && (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, other))) {
            datapath->standby_nodes |= UINT64_C(1) << other;
        }
    }
    datapath->vips[datapath->n_vips++] =
        (struct served_vip){.slot = slot,
                            .addr = vip->address.addr,
                            .state = state,
                            .is_anycast = vip_is_everywhere(vip),
                            .is_by_link = core_holds_by_link(context->core, slot)};
    return state;
}

const struct served_vip *datapath_get_served_vips(const struct datapath *datapath, int *ret_n)
{
    *ret_n = datapath->n_vips;
    return datapath->vips;
}

const struct served_vip *datapath_find_vip(const struct datapath *datapath, const struct addr *addr)
{
    FOR_FIRST(vip, datapath->vips, datapath->n_vips) {
        if (addr_equal(&vip->addr, addr)) {
            return vip;
        }
    }
    return NULL;
}

uint64_t datapath_get_standby_nodes(const struct datapath *datapath)
{
    return datapath->standby_nodes;
}

void datapath_begin_connection_resets(struct datapath *datapath, int slot)
{
    datapath->resets_start_ms[slot] = daemon_now_ms();
    datapath->is_stale = true;
}

uint64_t datapath_get_connection_resets_start_ms(const struct datapath *datapath, int slot)
{
    return datapath->resets_start_ms[slot];
}

uint32_t datapath_get_connection_resets_end_s(const struct datapath *datapath, int slot)
{
    uint64_t start_ms = datapath->resets_start_ms[slot];
    uint32_t until_s = (uint32_t)(start_ms / 1000) + BALANCE_RESET_GRACE_S;

    if (start_ms == 0 || datapath->context->table->vips[slot].settings.enabled ||
        daemon_now_ms() / 1000 >= until_s) {
        return 0;
    }
    return until_s;
}

void datapath_update_vip_states(struct datapath *datapath)
{
    /*
     * While the daemon restarts, the states are left as they are, so that the eBPF programs go on forwarding
     * until the lease ends.
     */
    if (!datapath->balance || datapath->context->is_restart) {
        return;
    }
    begin_resets_of_disabled_anycast_vips(datapath);
    FOR_FIRST(vip, datapath->vips, datapath->n_vips) {
        enum balance_state state = compute_vip_state(datapath->context, vip->slot, &vip->addr);
        if (vip->is_by_link != core_holds_by_link(datapath->context->core, vip->slot)) {
            datapath->is_stale = true; /* The backends on other nodes are reached in another way. */
        }
        if (state == vip->state) {
            continue;
        }
        if (datapath_get_connection_resets_end_s(datapath, vip->slot) != 0) {
            /*
             * The VIP's connections are being reset. Setting only the VIP's state would end the resets, so a
             * rewrite of all maps is requested.
             */
            datapath->is_stale = true;
        } else {
            datapath_record_error_if_failed(datapath,
                                            balance_set_vip_state(datapath->balance, &vip->addr, state));
        }
        vip->state = state;
    }
    datapath_adopt_local_connections(datapath);
}

/* ---------------------------------------------------------------- VIPs that arrive and leave */

static void run_adopt_connections_job(void *data)
{
    struct adopt_connections_job *job = data;
    int err = balance_adopt_masqueraded_flows(job->balance);

    TEXT_COPY(job->error, err != 0 ? fence_error() : "");
}

static void on_connections_adopted(void *ud)
{
    const struct datapath *datapath = ud;

    if (datapath->adopt_job.error[0] != '\0') {
        log_write(LOG_SERVICES, "why=\"%s\"", datapath->adopt_job.error);
    }
}

void datapath_adopt_local_connections(struct datapath *datapath)
{
    if (balance_has_arrived_vips(datapath->balance) && !job_is_pending(&datapath->adopt_job.job)) {
        datapath->adopt_job.balance = datapath->balance;
        worker_queue(datapath->context->workers[WORKER_TABLES], &datapath->adopt_job.job);
    }
}

struct stale_neighbour
{
    unsigned ifindex;
    struct addr addr;
};

/* Deletes one entry of the neighbour table. Runs on the requester's thread. */
static int delete_neighbour_entry(void *arg)
{
    const struct stale_neighbour *neighbour = arg;

    return neighbours_forget(neighbour->ifindex, &neighbour->addr);
}

/*
 * Deletes the kernel's neighbour entry for the VIP, which may have the MAC address of an earlier owner. When
 * the VIP moves away, packets that still arrive are passed on, and must reach the next owner.
 *
 * The entry is deleted only once, because a later entry queues the packets that wait for the next owner.
 */
static void delete_vip_neighbour_entry(struct datapath *datapath, const struct served_vip *vip)
{
    int err = 0;

    if (datapath->has_deleted_neighbour[vip->slot]) {
        return;
    }
    struct stale_neighbour neighbour = {.ifindex = balance_get_vip_ifindex(datapath->balance, &vip->addr),
                                        .addr = vip->addr};
    if (neighbour.ifindex != 0) {
        err = requester_run_request(datapath->context->requester, delete_neighbour_entry, &neighbour,
                                    sizeof neighbour);
    }
    datapath->has_deleted_neighbour[vip->slot] = err != REQUESTER_BUSY;
    if (!requester_is_overdue_or_busy(err)) {
        (void)log_error(LOG_NETLINK, "deleting the neighbour entry of a VIP", err);
    }
}

/*
 * The neighbour entry is deleted in advance because that needs the kernel's rtnl lock, which another program
 * may hold just when the VIP moves away.
 */
void datapath_prepare_vip_handover(struct datapath *datapath)
{
    FOR_FIRST(vip, datapath->vips, datapath->n_vips) {
        if (vip->state == BALANCE_HERE && !datapath->has_deleted_neighbour[vip->slot] &&
            netlink_has(datapath->context->netlink, &vip->addr)) {
            delete_vip_neighbour_entry(datapath, vip);
            return;
        }
    }
}

void datapath_clear_neighbour_deleted_flag(struct datapath *datapath, int slot)
{
    datapath->has_deleted_neighbour[slot] = false;
}

bool datapath_begin_vip_handover(struct datapath *datapath, const struct addr *addr)
{
    bool was_forwarded = false;

    FOR_FIRST(vip, datapath->vips, datapath->n_vips) {
        if (addr_equal(&vip->addr, addr) && vip->state == BALANCE_HERE &&
            datapath_get_connection_resets_end_s(datapath, vip->slot) == 0) {
            delete_vip_neighbour_entry(datapath, vip);
            datapath_record_error_if_failed(datapath, balance_hand_over_vip(datapath->balance, addr));
            was_forwarded = true;
        }
    }
    return was_forwarded;
}

void datapath_finish_vip_handover(struct datapath *datapath, const struct addr *addr)
{
    FOR_FIRST(vip, datapath->vips, datapath->n_vips) {
        if (addr_equal(&vip->addr, addr) && vip->state == BALANCE_HERE) {
            vip->state = BALANCE_IN_TRANSITION;
        }
    }
}

struct datapath *datapath_new(const struct context *context)
{
    struct datapath *datapath = daemon_alloc(sizeof *datapath);

    datapath->context = context;
    datapath->adopt_job.job = (struct job){.work = run_adopt_connections_job,
                                           .data = &datapath->adopt_job,
                                           .done = on_connections_adopted,
                                           .ud = datapath};
    return datapath;
}

void datapath_free(struct datapath *datapath)
{
    free(datapath);
}
