/* Keeps the table of nft_nat_exemption.h in step with the keeper's requests; see nat_exemptions.h. */

#include "daemon/connections/nat_exemptions.h"

#include <stdlib.h>
#include <string.h>

#include "io/fence/nft/nft_nat_exemption.h"
#include "io/net/conntrack.h"

/* A host without connection tracking is examined again after this time, because Docker may have started. */
#define UNTRACKED_RETRY_MS 1000

struct exemption_job
{
    struct job job;
    struct nft_nat_exemption table;
    unsigned n_vips;
    unsigned n_omitted;
    struct addr vips[NFT_NAT_EXEMPTION_VIPS_MAX];
    bool is_untracked; /* The host tracks no connections, so it has got no table. */
    int err;
};

struct nat_exemptions
{
    const struct context *context;
    void (*on_done)(void *ud);
    void *ud;
    bool has_changed; /* `is_requested` has changed since the last job began. */
    bool has_logged;
    uint64_t retry_ms; /* when the job runs again without a change, or 0 */
    uint64_t is_requested[VIPS_MAX / 64];
    uint64_t is_in_job[VIPS_MAX / 64];
    uint64_t is_settled[VIPS_MAX / 64];
    struct exemption_job job;
};

/* A NAT chain would switch connection tracking on. A host without that has no NAT rules. */
static void run_job(void *data)
{
    struct exemption_job *job = data;

    job->is_untracked = job->n_vips > 0 && conntrack_is_empty();
    job->err = nft_nat_exemption_set_vips(&job->table, job->vips, job->is_untracked ? 0 : job->n_vips);
}

static void log_failure(struct nat_exemptions *exemptions)
{
    const struct exemption_job *job = &exemptions->job;
    bool has_failed = job->err < 0 || (job->n_omitted > 0 && !job->is_untracked);

    if (!has_failed || exemptions->has_logged) {
        return;
    }
    exemptions->has_logged = true;
    if (job->err < 0) {
        log_write(LOG_NAT_EXEMPTION_FAILED, "error=\"%s\"", strerror(-job->err));
    } else {
        log_write(LOG_NAT_EXEMPTION_FAILED, "error=\"the node keeps connections of more than %u IPv4 VIPs\"",
                  NFT_NAT_EXEMPTION_VIPS_MAX);
    }
}

static void finish_job(void *ud)
{
    struct nat_exemptions *exemptions = ud;

    log_failure(exemptions);
    memcpy(exemptions->is_settled, exemptions->is_in_job, sizeof exemptions->is_settled);
    exemptions->retry_ms = exemptions->job.is_untracked ? daemon_now_ms() + UNTRACKED_RETRY_MS : 0;
    exemptions->on_done(exemptions->ud);
}

static void start_job(struct nat_exemptions *exemptions)
{
    const struct context *context = exemptions->context;
    struct exemption_job *job = &exemptions->job;

    job->n_vips = 0;
    job->n_omitted = 0;
    FOR_USED_VIPS(slot, vip, context->table) {
        if (!bitset_test(exemptions->is_requested, slot) || vip->address.addr.family != 4) {
            continue;
        }
        if (job->n_vips < NFT_NAT_EXEMPTION_VIPS_MAX) {
            job->vips[job->n_vips++] = vip->address.addr;
        } else {
            job->n_omitted++;
        }
    }
    memcpy(exemptions->is_in_job, exemptions->is_requested, sizeof exemptions->is_in_job);
    exemptions->has_changed = false;
    worker_queue(context->workers[WORKER_TABLES], &job->job);
}

void nat_exemptions_poll(struct nat_exemptions *exemptions)
{
    bool is_retry_due = exemptions->retry_ms != 0 && daemon_now_ms() >= exemptions->retry_ms;

    if ((exemptions->has_changed || is_retry_due) && !job_is_pending(&exemptions->job.job)) {
        start_job(exemptions);
    }
}

/* For IPv6, NAT rules follow the bypass route. A managed VIP is a Kubernetes Service's, which every node
 * must go on translating for its pods. */
static bool needs_exemption(const struct table *table, int slot)
{
    return table->vips[slot].address.addr.family == 4 && !object_is_managed(table, OBJECT_VIP, slot);
}

bool nat_exemptions_request(struct nat_exemptions *exemptions, int slot)
{
    if (!needs_exemption(exemptions->context->table, slot)) {
        return true;
    }
    if (!bitset_test(exemptions->is_requested, slot)) {
        bitset_assign(exemptions->is_requested, slot, true);
        exemptions->has_changed = true;
    }
    return bitset_test(exemptions->is_settled, slot);
}

void nat_exemptions_withdraw(struct nat_exemptions *exemptions, int slot)
{
    if (!bitset_test(exemptions->is_requested, slot)) {
        return;
    }
    bitset_assign(exemptions->is_requested, slot, false);
    bitset_assign(exemptions->is_in_job, slot, false);
    bitset_assign(exemptions->is_settled, slot, false);
    exemptions->has_changed = true;
}

struct nat_exemptions *nat_exemptions_new(const struct context *context, void (*on_done)(void *ud), void *ud)
{
    struct nat_exemptions *exemptions = daemon_alloc(sizeof *exemptions);

    exemptions->context = context;
    exemptions->on_done = on_done;
    exemptions->ud = ud;
    exemptions->has_changed = true; /* The first job deletes what a killed daemon has left. */
    exemptions->job.job =
        (struct job){.work = run_job, .data = &exemptions->job, .done = finish_job, .ud = exemptions};
    return exemptions;
}

void nat_exemptions_close(struct nat_exemptions *exemptions)
{
    worker_cancel(exemptions->context->workers[WORKER_TABLES], &exemptions->job.job);
    nft_nat_exemption_close(&exemptions->job.table);
}

void nat_exemptions_free(struct nat_exemptions *exemptions)
{
    free(exemptions);
}
