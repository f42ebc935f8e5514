/* Has a worker maintain the table of io/fence/nft/nft_refusals.h; see refusal_filter.h. */

#include "daemon/programs/refusal_filter.h"

#include "io/fence/nft/nft_refusals.h"

struct filter_job
{
    struct job job;
    struct nft_refusals table;
    unsigned n_addrs;
    struct nft_refusals_address addrs[NFT_REFUSALS_ADDRESSES_MAX];
    int err;
};

struct refusal_filter
{
    const struct context *context;
    void (*on_applied)(void *ud);
    void *ud;
    bool is_empty;             /* `vips` has no VIP. */
    struct filtered_vips vips; /* those of the last job */
    int logged_err;
    struct filter_job update;
};

static void update_table(void *data)
{
    struct filter_job *update = data;

    update->err = nft_refusals_set_addresses(&update->table, update->addrs, update->n_addrs);
}

static void on_table_updated(void *ud)
{
    struct refusal_filter *filter = ud;
    int err = filter->update.err;

    if (err < 0 && err != filter->logged_err) {
        filter->logged_err = err;
        log_write(LOG_UNIT_REFUSES_CLIENTS, "error=\"%s\"", strerror(-err));
    }
    if (!context_is_stopping(filter->context)) {
        filter->on_applied(filter->ud);
    }
}

static void collect_addresses(struct filter_job *update, const struct table *table,
                              const struct filtered_vips *vips)
{
    bool is_group_wanted[GROUPS_MAX] = {false};
    bool is_group_paused[GROUPS_MAX] = {false};

    FOR_VIPS(slot, vip, table) {
        if (vip->group != SLOT_NONE && bitset_test(vips->all, slot)) {
            is_group_wanted[vip->group] = true;
            is_group_paused[vip->group] |= bitset_test(vips->paused, slot);
        }
    }
    update->n_addrs = 0;
    FOR_VIPS(slot, vip, table) {
        bool is_wanted =
            bitset_test(vips->all, slot) || (vip->group != SLOT_NONE && is_group_wanted[vip->group]);
        bool is_paused =
            bitset_test(vips->paused, slot) || (vip->group != SLOT_NONE && is_group_paused[vip->group]);
        if (is_wanted && update->n_addrs < NFT_REFUSALS_ADDRESSES_MAX) {
            update->addrs[update->n_addrs] = (struct nft_refusals_address){
                .addr = addr_without_zone(&vip->address.addr), .drops_syns = is_paused};
            update->n_addrs++;
        }
    }
}

static bool has_any_vip(const struct filtered_vips *vips)
{
    for (size_t i = 0; i < countof(vips->all); i++) {
        if (vips->all[i] != 0 || vips->paused[i] != 0) {
            return true;
        }
    }
    return false;
}

void refusal_filter_set_vips(struct refusal_filter *filter, const struct filtered_vips *vips)
{
    if (refusal_filter_is_busy(filter) || memcmp(&filter->vips, vips, sizeof filter->vips) == 0) {
        return;
    }
    filter->vips = *vips;
    filter->is_empty = !has_any_vip(vips);
    collect_addresses(&filter->update, filter->context->table, vips);
    filter->update.table.probed_port = filter->context->config->listen.port;
    worker_queue(filter->context->workers[WORKER_KERNEL], &filter->update.job);
}

bool refusal_filter_is_busy(const struct refusal_filter *filter)
{
    return job_is_pending(&filter->update.job);
}

bool refusal_filter_is_empty(const struct refusal_filter *filter)
{
    return filter->is_empty;
}

struct refusal_filter *refusal_filter_new(const struct context *context, void (*on_applied)(void *ud),
                                          void *ud)
{
    struct refusal_filter *filter = daemon_alloc(sizeof *filter);

    filter->context = context;
    filter->on_applied = on_applied;
    filter->ud = ud;
    filter->is_empty = true;
    filter->update.job =
        (struct job){.work = update_table, .data = &filter->update, .done = on_table_updated, .ud = filter};
    return filter;
}

void refusal_filter_free(struct refusal_filter *filter)
{
    nft_refusals_close(&filter->update.table);
    free(filter);
}
