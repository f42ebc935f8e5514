/* Services in the kernel: which there are, where their VIPs are, which backends are used.
 *
 * Happy path: the table gets its first service, the programs are loaded, beside the fence on every interface, and know the service before
 * any of its VIPs arrives; each change of the table, of a backend's health or of a route is written as the difference. A VIP's state follows
 * what this node may hold (N2) after each turn of the pump, and before its address is removed.
 *
 * Failure modes: the kernel has no such programs, or the node has no fence: told, VIPs work without their services; the tables of the
 * kernel cannot be written: told, and tried again with the next round. */

#include "daemon/services/services.h"

#include "daemon/vip/kernel.h"
#include "io/net/neighbours.h"
#include "io/process/manager.h"
#include "daemon/own_report.h"
#include "table/bgp.h"
#include "table/service_pool.h"

_Static_assert(BALANCE_SERVICES_MAX == SERVICES_MAX && BALANCE_BACKENDS_MAX == BACKENDS_MAX, "one limit");

#define AGAIN_MS 60000 /* after the programs could not be loaded */
#define ROUND_MS 1000 /* between two looks at routes and flows; longer where there are many backends */

/* What does not work, told when it is news; "": nothing. */
static void tell(struct services *s, const char *what)
{
    if (what[0] && !streq(s->trouble, what)) {
        log_write(LOG_SERVICES, "why=\"%s\"", what);
    }
    TEXT_COPY(s->trouble, what);
}

void services_check(struct services *s, int result)
{
    if (result < 0) {
        tell(s, fence_error());
    }
}

const struct addr *services_own_beside(const struct daemon *d, const struct addr *addr)
{
    const struct node *self = member_of(d, d->self);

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

/* ---------------------------------------------------------------- where VIPs are */

static enum balance_state state_of(const struct daemon *d, int slot, const struct addr *addr)
{
    const struct vip *vip = &d->table->vips[slot];
    bool same = vip->used && addr_equal(&vip->address.addr, addr);
    if (same && !d->stopping && (may_hold(d, slot) || core_still_has(d->core, slot, daemon_now()))) {
        return BALANCE_HERE;
    }
    if (same && !d->stopping && vip_is_everywhere(vip) && vip->settings.enabled) {
        return BALANCE_ALONG; /* as long as the kernel's program sees a lease */
    }
    return (same && is_own_vip(d, vip)) || netlink_has(d->netlink, addr) ? BALANCE_BETWEEN : BALANCE_ELSEWHERE;
}

/* A disabled VIP: until when its connections are ended; 0: they are not. */
static uint32_t ends_s(const struct daemon *d, int slot)
{
    uint32_t until_s = d->services->ends_s[slot];
    return !d->table->vips[slot].settings.enabled && daemon_now_ms() / 1000 < until_s ? until_s : 0;
}

void services_look(struct daemon *d)
{
    struct services *s = d->services;

    if (!s->balance || d->handing) {
        return; /* what is handed over goes on as it is, until the lease's end */
    }
    FOR_FIRST(vip, s->vips, s->n_vips) {
        enum balance_state state = state_of(d, vip->slot, &vip->addr);
        if (state != vip->state && ends_s(d, vip->slot)) {
            s->table = UINT64_MAX; /* all of it is written with the next turn */
        } else if (state != vip->state) {
            services_check(s, balance_hold(s->balance, &vip->addr, state));
        }
        vip->state = state;
    }
    transit_look(d);
}

struct stale_neighbour
{
    unsigned ifindex;
    struct addr addr;
};

/* Runs in the requester's thread. */
static int delete_neighbour(void *arg)
{
    const struct stale_neighbour *neighbour = arg;

    return neighbours_forget(neighbour->ifindex, &neighbour->addr);
}

/* Packets for a VIP that leaves are passed on to its next owner, so the kernel must not have the hardware address of an
 * earlier one. The entry is deleted only once: later it holds the packets that wait for the next owner. */
static void forget_earlier_owner(struct daemon *d, const struct served_vip *vip)
{
    struct services *s = d->services;

    if (s->has_forgotten_owner[vip->slot]) {
        return;
    }
    struct stale_neighbour neighbour = {.ifindex = balance_vip_ifindex(s->balance, &vip->addr), .addr = vip->addr};
    int err = neighbour.ifindex != 0 ? requester_ask(d->requester, delete_neighbour, &neighbour, sizeof neighbour) : 0;

    s->has_forgotten_owner[vip->slot] = err != REQUESTER_BUSY;
    if (!requester_is_unanswered(err)) {
        (void)log_error(LOG_NETLINK, "deleting the neighbour entry of a VIP", err);
    }
}

/* The deletion needs the kernel's rtnl lock, which another program may hold just when the VIP leaves. So it is done in
 * advance, for one VIP in each iteration of the loop. */
static void prepare_next_leave(struct daemon *d)
{
    struct services *s = d->services;

    FOR_FIRST(vip, s->vips, s->n_vips) {
        if (vip->state == BALANCE_HERE && !s->has_forgotten_owner[vip->slot] && netlink_has(d->netlink, &vip->addr)) {
            forget_earlier_owner(d, vip);
            return;
        }
    }
}

void services_leave(struct daemon *d, const struct addr *addr)
{
    struct services *s = d->services;

    FOR_FIRST(vip, s->vips, s->n_vips) {
        if (addr_equal(&vip->addr, addr) && vip->state == BALANCE_HERE && !ends_s(d, vip->slot)) {
            forget_earlier_owner(d, vip);
            services_check(s, balance_leave(s->balance, addr));
            (void)flows_tell(d, FLOWS_LEAVE_US); /* those of this moment: who takes it has them before it has the VIP */
            vip->state = BALANCE_BETWEEN;
        }
    }
}

void services_arrive(struct daemon *d, int slot)
{
    d->services->has_forgotten_owner[slot] = false;
}

/* ---------------------------------------------------------------- what there is */

/* All of it for one call of balance_set(). */
struct offer
{
    struct balance_service services[SERVICES_MAX];
    struct balance_vip vips[SERVICES_MAX][SERVICE_VIPS_MAX];
    struct balance_backend backends[SERVICES_MAX][BACKENDS_MAX];
    struct balance_node nodes[NODES_MAX];
    struct subnet subnets[BALANCE_SUBNETS_MAX];
    size_t n;
};

/* Writes the IP and hardware addresses of all nodes into the kernel's maps. Returns 0 or a negative errno. */
static int write_nodes(const struct daemon *d, struct offer *offer)
{
    size_t n_links = 0;
    FOR_EACH_NODE(slot, node, d->table) {
        n_links += node->n_links;
    }
    AUTO_FREE struct addr *addrs = HEAP_NEW(struct addr, NODES_MAX + n_links * LINK_PREFIXES_MAX);
    AUTO_FREE uint8_t *macs = HEAP_NEW(uint8_t, n_links * MAC_SIZE);
    if (!addrs || !macs) {
        return 0; /* The maps keep their entries until the next round. */
    }

    struct addr *next_addr = addrs;
    uint8_t *next_mac = macs;
    FOR_EACH_NODE(slot, node, d->table) {
        struct balance_node *to = &offer->nodes[slot];
        to->addrs = next_addr;
        to->macs = (const uint8_t(*)[MAC_SIZE])next_mac;
        *next_addr++ = node->at.addr;
        FOR_FIRST(link, node->links, node->n_links) {
            memcpy(next_mac, link->mac, MAC_SIZE);
            next_mac += MAC_SIZE;
            FOR_FIRST(own, link->prefixes, link->n_prefixes) {
                *next_addr++ = own->addr;
            }
        }
        to->n_macs = node->n_links;
        to->n_addrs = (unsigned)(next_addr - to->addrs);
    }
    return balance_nodes(d->services->balance, offer->nodes, NODES_MAX);
}

static struct balance_vip offer_vip(struct daemon *d, int slot)
{
    struct services *s = d->services;
    const struct vip *vip = &d->table->vips[slot];
    FOR_OTHERS(other, node, d) {
        s->heirs |= (uint64_t)(!node->witness && (!vip->settings.nodes || has_bit(vip->settings.nodes, other))) << other;
    }
    const struct link *link = core_link_for(d->core, slot);
    const struct addr *own = services_own_beside(d, &vip->address.addr);
    int self = own_slot(d);
    if (!own && self != SLOT_NONE && d->table->nodes[self].at.addr.family == vip->address.addr.family) {
        own = &d->table->nodes[self].at.addr;
    }
    s->vips[s->n_vips++] = (struct served_vip){.slot = slot, .addr = vip->address.addr, .state = state_of(d, slot, &vip->address.addr),
                                               .shared = vip_is_everywhere(vip)};
    struct addr beside = {0};
    (void)(vip_is_everywhere(vip) && self != SLOT_NONE && bgp_owner_beside(d->table, self, vip, &beside));
    if (vip_is_everywhere(vip)) {
        s->since_s[slot] = 0; /* what others did not tell of goes on all the same */
    } else if (vip->owner != self && vip->owner != SLOT_NONE) {
        s->since_s[slot] = s->copies[vip->owner].since_s;
    }
    return (struct balance_vip){
        .addr = vip->address.addr,
        .state = s->vips[s->n_vips - 1].state,
        .ifindex = link ? netlink_index(d->netlink, link->name) : 0,
        .owner = vip->owner == self ? -1 : vip->owner,
        .before = vip->prev == self ? -1 : vip->prev,
        .own = own ? *own : (struct addr){0},
        .beside = beside,
        .ends_s = ends_s(d, slot),
        .since_s = s->since_s[slot],
    };
}

/* A node that holds leases runs the same programs, and can show its backends who the client is. */
static bool is_node(const struct daemon *d, const struct addr *addr)
{
    int node = table_node_by_addr(d->table, addr);
    return node != SLOT_NONE && d->table->nodes[node].status == NODE_ADMITTED && !d->table->nodes[node].witness;
}

static void offer_backends(const struct daemon *d, const struct service *service, const struct service *chooser, const struct service_health *health,
                           struct balance_backend *ret)
{
    uint32_t used = service_used(service, health, NULL), kept = service_kept(service, health);
    for (int i = 0; i < service_n_known(service); i++) {
        const struct backend *backend = &service->backends[i];
        const struct addr *own = services_own_beside(d, &backend->at.addr);
        ret[i] = (struct balance_backend){
            .at = backend->at,
            .weight = backend->weight ? backend->weight : 1,
            .place = i < service->n_backends ? service_place(chooser, backend) : backend->place,
            .takes = has_bit(used, i),
            .keeps = has_bit(kept, i),
            .node = is_node(d, &backend->at.addr),
            .own = own ? *own : (struct addr){0},
        };
    }
}

static void offer_service(struct daemon *d, int slot, struct offer *offer)
{
    const struct service *service = &d->table->services[slot];
    const struct service_health health = backends_health(d, slot);
    size_t at = offer->n++;
    d->services->n_backends += service->n_backends;
    for (int i = 0; i < service->n_vips; i++) {
        offer->vips[at][i] = offer_vip(d, service->vips[i]);
    }
    const struct service *chooser = service_chooser(d->table, service);
    offer_backends(d, service, chooser, &health, offer->backends[at]);
    offer->services[at] = (struct balance_service){
        .id = (uint16_t)slot,
        .udp = service->protocol == SERVICE_UDP,
        .direct = service->mode == SERVICE_DIRECT,
        .sticky = service->sticky,
        .seed = service->seed,
        .clients = chooser->seed,
        .vips = offer->vips[at],
        .ports = service->ports,
        .allow = service->allow,
        .backends = offer->backends[at],
        .n_vips = service->n_vips,
        .n_ports = service->n_ports,
        .n_allow = service->n_allow,
        .n_backends = (unsigned)service_n_known(service),
    };
}

static void write_all(struct daemon *d)
{
    struct services *s = d->services;
    AUTO_FREE struct offer *offer = HEAP_NEW(struct offer, 1);

    if (!offer) {
        return; /* the next round */
    }
    s->n_vips = 0;
    s->n_backends = 0;
    s->heirs = 0;
    for (int i = 0; i < d->table->services_end; i++) {
        if (d->table->services[i].name[0]) {
            offer_service(d, i, offer);
        }
    }
    int rv = write_nodes(d, offer);
    size_t n_subnets = 0;
    FOR_ADDRESSES(at, netlink_mirror(d->netlink)) {
        if (!at->marked && n_subnets < BALANCE_SUBNETS_MAX) {
            offer->subnets[n_subnets++] = (struct subnet){.address = {.addr = at->addr, .len = at->len}, .ifindex = (unsigned)at->ifindex};
        }
    }
    rv = rv ? rv : balance_subnets(s->balance, offer->subnets, n_subnets);
    rv = rv ? rv : balance_set(s->balance, offer->services, offer->n);
    s->table = d->table->changed;
    s->is_stale = false;
    tell(s, rv ? fence_error() : "");
    if (balance_ends(s->balance) && !s->ends) {
        flows_end(d);
    }
    s->ends = balance_ends(s->balance);
    transit_look(d);
}

/* ---------------------------------------------------------------- begin and end */

static void on_round(struct daemon *d)
{
    write_all(d); /* routes may have changed */
    flows_count(d);
    timer_start(d, &d->services->timer, on_round, ROUND_MS + d->services->n_backends * 2);
}

static bool has_services(const struct daemon *d)
{
    FOR_FIRST(service, d->table->services, d->table->services_end) {
        if (service->name[0]) {
            return true;
        }
    }
    return false;
}

/* Tables of flows of an earlier run: by way of its programs, if this run may, else by the service manager. */
static struct balance_tables earlier = {.fds = {-1, -1, -1}, .cgroups = -1};
static const char *const TABLES[BALANCE_TABLES_N] = {[BALANCE_FLOWS] = "flows", [BALANCE_REPLIES] = "replies", [BALANCE_TOTALS] = "totals"};

void services_inherit(void)
{
    balance_inherit(&earlier);
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        AUTO_CLOSE int kept = manager_kept(TABLES[i]);
        earlier.fds[i] = earlier.fds[i] < 0 ? fd_take(&kept) : earlier.fds[i];
    }
}

/* While nobody is putting the programs on interfaces. */
static void stop(struct daemon *d, bool remove)
{
    struct services *s = d->services;
    timer_stop(&s->timer);
    timer_stop(&s->news_timer);
    worker_forget(d->workers[WORKER_TABLES], d);
    worker_forget(d->workers[WORKER_TABLES], s);
    copies_stop(s);
    if (remove && balance_remove_all()) { /* an earlier run's as well */
        log_write(LOG_SERVICES, "why=\"%s\"", fence_error());
    }
    (void)balance_close(s->balance ? s->balance : s->opened, false);
    s->balance = s->opened = NULL;
    s->opening = false;
    s->n_vips = 0;
    s->ends_ms = 0;
    balance_forget(&earlier);
}

static void open_balance(void *ud)
{
    struct services *s = ((struct daemon *)ud)->services;
    s->refused = balance_open(&s->opened, ((struct daemon *)ud)->fence, &earlier) != 0;
    TEXT_COPY(s->why, s->refused ? fence_error() : "");
}

static daemon_fn follow;

/* There was no memory, or whatever it was. */
static void on_again(struct daemon *d)
{
    d->services->refused = false;
    follow(d);
}

static void take_into_use(struct daemon *d)
{
    struct services *s = d->services;
    s->opening = false;
    balance_forget(&earlier);
    if (s->refused) {
        tell(s, s->why);
        kernel_errors_set_services_fault(d, s->why);
        timer_start(d, &s->timer, on_again, AGAIN_MS);
        return;
    }
    s->balance = s->opened;
    s->opened = NULL;
    if (node_faults_have_services(&d->faults)) {
        tell(s, "");
        kernel_errors_set_services_fault(d, "");
    }
    if (!balance_serves_host(s->balance)) {
        log_write(LOG_SERVICES_LOCAL, "needed=\"Linux 5.14, and cgroup2\"");
    }
    struct balance_tables tables;
    balance_tables(s->balance, &tables);
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        manager_forget(TABLES[i]);
        manager_keep(TABLES[i], tables.fds[i]);
    }
    write_all(d);
    timer_start(d, &s->timer, on_round, ROUND_MS);
    copies_soon(d);
}

static void on_opened(void *ud)
{
    struct daemon *d = ud;
    if (d->replica.caught_up) { /* else services_caught_up() does it */
        take_into_use(d);
        attachment_anew(d);
    }
}

/* The kernel takes a tenth of a second to make room for the flows. */
static void start(struct daemon *d)
{
    struct services *s = d->services;
    if (!d->fence) {
        s->refused = true;
        if (!node_faults_have_fence(&d->faults)) { /* That fault is reported, and the node holds no VIP. */
            tell(s, "services need the kernel fence ('fence: addresses' does without it)");
            kernel_errors_set_services_fault(d, s->trouble);
        }
        return;
    }
    s->opening = true;
    worker_run(d->workers[WORKER_TABLES], open_balance, on_opened, d);
}

#define REMEMBERED "services" /* in the data directory: whether there are some */

/* The programs come with the first service, and go with the last one. */
static void follow(struct daemon *d)
{
    struct services *s = d->services;
    bool wanted = has_services(d);

    if (s->opening) {
        return;
    }
    /* After the last service is gone, the programs stay while its connections are ended. */
    s->ends_ms = wanted ? 0 : s->ends_ms || !s->balance ? s->ends_ms : daemon_now_ms() + BALANCE_ENDS_S * 1000;
    if (wanted && !s->balance && !s->refused) {
        start(d);
    } else if (!wanted && (s->balance || !s->looked) && d->fence) {
        if (attachment_is_busy(d) || daemon_now_ms() < s->ends_ms) {
            return; /* the next turn */
        }
        stop(d, true);
    }
    if (!wanted) {
        tell(s, ""); /* nobody misses them any more */
        kernel_errors_set_services_fault(d, "");
        s->refused = false;
    }
    if (wanted != s->wanted) { /* so that the next start makes room for them while it looks for the other nodes; else it takes a little longer */
        (void)!store_set_u64(d->store, REMEMBERED, wanted);
        s->wanted = wanted;
    }
    s->looked = true;
    s->table = d->table->changed;
}

void services_caught_up(struct daemon *d)
{
    struct services *s = d->services;
    if (has_services(d) && !s->balance && !s->opening) {
        start(d);
    }
    if (s->opening) {
        worker_forget(d->workers[WORKER_TABLES], d); /* waits for it */
        if (!s->opened && !s->refused) {
            open_balance(d); /* it had not begun */
        }
        take_into_use(d); /* and on interfaces with the fence, a moment later */
    }
}

void services_poll(struct daemon *d)
{
    struct services *s = d->services;
    if (!d->netlink || d->stopping) {
        return;
    }
    if (!d->replica.caught_up) {
        if (!s->balance && !s->opening && has_services(d)) {
            start(d); /* early, so that nobody has to wait for it */
        }
        return;
    }
    core_forwards(d->core, s->balance != NULL);
    bool changed = s->table != d->table->changed;
    if (changed || !s->looked || s->ends_ms) { /* not by a timer, which might always come while the programs are being looked at */
        follow(d);
    }
    if (s->balance && (changed || s->is_stale)) {
        write_all(d);
        copies_soon(d); /* other nodes cannot compute the flows of the pool as it was */
    } else {
        services_look(d);
    }
    if (s->balance) {
        prepare_next_leave(d);
    }
}

void services_open(struct daemon *d)
{
    d->services = parts_memory(d, sizeof *d->services);
    backends_open(d);
}

void services_begin(struct daemon *d)
{
    uint64_t before = 0;

    d->services->wanted = store_get_u64(d->store, REMEMBERED, &before) == 0 && before;
    if (d->fence && d->services->wanted) {
        start(d);
    }
}

void services_close(struct daemon *d)
{
    stop(d, d->services->balance && !d->left_behind);
}

