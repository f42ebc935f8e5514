/* Derives the addresses of the input filter from the table, and has a worker write them; see input_filter.h.
 */

#include "daemon/vip/input_filter.h"

#include <stdlib.h>
#include <string.h>

#include "base/heap.h"
#include "io/fence/nft/nft_input.h"
#include "io/process/manager.h"
#include "table/managed.h"

#define KEPT_SOCKET_NAME "input-filter"

struct address_list
{
    struct addr *items; /* sorted */
    size_t n;
};

struct write_job
{
    struct job job;
    struct nl_sock *sock;
    struct address_list addresses;
    uint16_t cluster_port;
    int err;
};

struct input_filter
{
    const struct context *context;
    struct fence_map *map;
    struct write_job write;
    struct address_list settled; /* Their write has ended, or the kernel had them at the start. */
    bool has_closed_ports;       /* The packet fence waits for a write. */
    uint64_t table_changed;      /* table->changed as of the last update, or UINT64_MAX before the first */
    bool is_written;             /* The kernel has the addresses and the port of `write`. */
    bool has_former_vips;        /* Some addresses are listed only because the kernel still has them. */
    int logged_err;
};

static int inherited_fd = -1;

void input_filter_inherit(void)
{
    inherited_fd = manager_kept(KEPT_SOCKET_NAME);
}

static int compare_addresses(const void *a, const void *b)
{
    return addr_compare(a, b);
}

static void append_address(struct address_list *list, const struct addr *addr)
{
    if (!HEAP_GROW(list->items, list->n)) {
        daemon_exit_without_memory();
    }
    list->items[list->n++] = *addr;
}

/* The address of a deleted VIP stays in the list until the kernel no longer has it. */
static struct address_list list_addresses(struct input_filter *filter)
{
    const struct table *table = filter->context->table;
    struct address_list list = {0};

    FOR_USED_VIPS(slot, vip, table) {
        if (managed_is_vip_only_translated(table, vip)) {
            append_address(&list, &vip->address.addr);
        }
    }
    filter->has_former_vips = false;
    FOR_FIRST(addr, filter->write.addresses.items, filter->write.addresses.n) {
        if (table_vip_by_addr(table, addr) == SLOT_NONE && netlink_has(filter->context->netlink, addr)) {
            append_address(&list, addr);
            filter->has_former_vips = true;
        }
    }
    if (list.n > 0) {
        qsort(list.items, list.n, sizeof *list.items, compare_addresses);
    }
    return list;
}

static bool are_lists_equal(const struct address_list *a, const struct address_list *b)
{
    if (a->n != b->n) {
        return false;
    }
    for (size_t i = 0; i < a->n; i++) {
        if (!addr_equal(&a->items[i], &b->items[i])) {
            return false;
        }
    }
    return true;
}

static bool has_address(const struct address_list *list, const struct addr *addr)
{
    return list->n > 0 && bsearch(addr, list->items, list->n, sizeof *addr, compare_addresses) != NULL;
}

static bool must_close_ports(void *ud, const struct addr *addr)
{
    struct input_filter *filter = ud;
    const struct table *table = filter->context->table;
    int slot = table_vip_by_addr(table, addr);

    if (slot == SLOT_NONE || !managed_is_vip_only_translated(table, &table->vips[slot])) {
        return false;
    }
    if (has_address(&filter->settled, addr) && has_address(&filter->write.addresses, addr)) {
        return false;
    }
    filter->has_closed_ports = true;
    return true;
}

/* The addresses of the previous process are in use, so their ports must not close. */
static void settle_adopted_addresses(struct input_filter *filter, const struct address_list *wanted)
{
    FOR_FIRST(addr, wanted->items, wanted->n) {
        if (netlink_has(filter->context->netlink, addr)) {
            append_address(&filter->settled, addr);
        }
    }
}

/* The ports also open after a failure, because a kernel without nftables must still serve the VIPs. */
static void settle_written_addresses(struct input_filter *filter)
{
    free(filter->settled.items);
    filter->settled = (struct address_list){0};
    FOR_FIRST(addr, filter->write.addresses.items, filter->write.addresses.n) {
        append_address(&filter->settled, addr);
    }
    if (filter->has_closed_ports && !context_is_stopping(filter->context)) {
        filter->has_closed_ports = false;
        fence_map_rewrite_ports(filter->map);
    }
}

static void run_write_job(void *data)
{
    struct write_job *write = data;

    write->err =
        nft_input_replace(write->sock, write->addresses.items, write->addresses.n, write->cluster_port);
}

static void record_result(struct input_filter *filter, int err)
{
    filter->is_written = err == 0;
    if (err != 0 && err != filter->logged_err) {
        log_write(
            LOG_NETLINK,
            "what=\"closing this host's servers at the addresses of Kubernetes Services, with nftables\" "
            "error=\"%s\"",
            strerror(-err));
    }
    filter->logged_err = err;
    settle_written_addresses(filter);
}

static void on_written(void *ud)
{
    struct input_filter *filter = ud;

    record_result(filter, filter->write.err);
    if (filter->is_written) {
        input_filter_update(filter);
    }
}

/* While the service manager has the socket, the kernel keeps the table for the next process. */
static int open_socket(struct write_job *write)
{
    if (write->sock != NULL) {
        return 0;
    }
    int err = nft_open_socket(inherited_fd, &write->sock);
    if (err == 0 && inherited_fd < 0) {
        manager_keep(KEPT_SOCKET_NAME, nl_socket_get_fd(write->sock));
    }
    return err;
}

static void start_write(struct input_filter *filter)
{
    int err = open_socket(&filter->write);

    if (err < 0) {
        record_result(filter, err);
        return;
    }
    worker_queue(filter->context->workers[WORKER_KERNEL], &filter->write.job);
}

void input_filter_update(struct input_filter *filter)
{
    const struct context *context = filter->context;
    struct write_job *write = &filter->write;

    if (!context->caught_up || context->config->witness || context_is_stopping(context) ||
        job_is_pending(&write->job)) {
        return;
    }
    if (filter->is_written && !filter->has_former_vips && filter->table_changed == context->table->changed) {
        return;
    }
    struct address_list wanted = list_addresses(filter);
    if (filter->table_changed == UINT64_MAX) {
        settle_adopted_addresses(filter, &wanted);
    }
    filter->table_changed = context->table->changed;

    int self = context_own_slot(context);
    uint16_t port = wanted.n > 0 && self != SLOT_NONE ? context->table->nodes[self].at.port : 0;
    bool is_same = are_lists_equal(&wanted, &write->addresses) && port == write->cluster_port;

    free(write->addresses.items);
    write->addresses = wanted;
    write->cluster_port = port;
    if (!is_same || !filter->is_written) {
        start_write(filter);
    }
}

struct input_filter *input_filter_new(const struct context *context, struct fence_map *map)
{
    struct input_filter *filter = daemon_alloc(sizeof *filter);

    filter->context = context;
    filter->map = map;
    fence_map_set_port_gate(map, must_close_ports, filter);
    filter->write.job =
        (struct job){.work = run_write_job, .data = &filter->write, .done = on_written, .ud = filter};
    filter->table_changed = UINT64_MAX;
    filter->is_written = inherited_fd < 0;
    return filter;
}

void input_filter_close(struct input_filter *filter, bool has_addresses_left)
{
    struct write_job *write = &filter->write;

    if (write->sock == NULL || has_addresses_left) {
        return;
    }
    worker_cancel(filter->context->workers[WORKER_KERNEL], &write->job);
    write->addresses.n = 0;
    write->job.done = NULL;
    worker_queue(filter->context->workers[WORKER_KERNEL], &write->job);
}

void input_filter_free(struct input_filter *filter)
{
    AUTO_NLSOCK struct nl_sock *sock = filter->write.sock;

    free(filter->write.addresses.items);
    free(filter->settled.items);
    free(filter);
}
