/* Happy path: attachment_begin() starts the first round. Further rounds follow each second, and whenever there may be a new
 * interface. A worker makes all rounds, because reading or changing an interface's programs takes the kernel's rtnl lock.
 * A new interface carries VIPs when the worker has been there.
 *
 * Failure modes: programs that were taken away by hand are put back, and doctor tells; an interface on which none can stand
 * carries no VIPs; asked for while a round is under way: another one follows. */

#include "daemon/fence/attachment.h"

#include <assert.h>
#include <errno.h>

#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "io/fence/ebpf/tcx.h"
#include "io/fence/ebpf/tcx_record.h"
#include "io/net/interfaces.h"
#include "io/process/fd_store.h"

#define OVERTAKEN_MAX 3 /* then somebody does it each time, and the fence is in force for half of the time */
#define CALM_ROUNDS 10 /* until it counts again */
#define PROGRAMS_KEPT 8
#define BALANCER_LOAD_MS 400 /* A busy host needs this long to verify the load balancer's programs. */
#define LAST_ERROR_SIZE 192
#define OTHERS_PER_ROUND 16 /* that carry no VIPs and have it already: of containers a host may have hundreds */

struct place
{
    char dev[DEV_SIZE];
    unsigned ifindex;
    bool in_force;
    bool is_exempt; /* The interface needs no fence at present, so each round looks at it as at a new one. */
    unsigned overtaken; /* how often others came before the fence of late */
    char why[160]; /* "": all was well */
};

/* The job of one round. */
struct attachment_round
{
    struct job job;

    /* Input */
    struct fence *fence;
    struct balance *balance; /* of services; NULL: there are none */
    const struct place *links; /* what the round before has found on the interfaces that carry VIPs */
    unsigned n_links;
    unsigned wanted[LINKS_MAX]; /* ifindexes of those that carry VIPs: one may get another name during the round */
    unsigned n_wanted;
    bool begins; /* The node takes no VIP until this first round has ended, so the round leaves slow steps to the next one. */
    bool look; /* at some of the others, too */
    bool estimates_restart;
    _Atomic bool is_aborted; /* The daemon is exiting. The loop sets this flag while the round runs. */

    /* Each round updates these for the next one. */
    unsigned *visited; /* ifindexes, sorted */
    unsigned n_visited;
    unsigned turn;

    /* Output */
    struct place seen[LINKS_MAX], others[OTHERS_PER_ROUND]; /* of the wanted all, of others those with something to tell */
    unsigned n_seen, n_others;
    uint64_t restart_ms; /* See attachment_get_restart_ms(). */
};

/* The job that checks whether an earlier process's packet fence is still in force on every interface. */
struct earlier_fence_check
{
    struct job job;
    bool is_complete; /* the result */
    bool must_repeat; /* Something has changed since the job was queued. Only the loop uses this flag. */
};

struct attachment
{
    const struct context *context;
    const struct fence_listener *listener;
    struct balance *balance;
    bool has_begun; /* Until then the fence of an earlier run stays in force, if there is one. */
    bool has_attached_fence; /* The first round has ended. */
    bool is_round_outdated; /* The pending round was queued before the last attachment_begin(). */
    bool awaits_balance; /* See attachment_await_balance(). */
    bool again, anew;
    bool estimates_restart;
    uint64_t restart_ms;
    unsigned n_kept; /* programs in the store of descriptors */
    bool serves; /* the last round had the programs of services */
    char last_error[LAST_ERROR_SIZE];
    unsigned n_links;
    struct place links[LINKS_MAX]; /* as of the last round */
    struct attachment_round round;
    struct earlier_fence_check earlier_check;
};

/* The next process is started like this one, so the kernel gives it the programs' descriptors if this one could get them. */
static bool may_open_programs;

/* ---------------------------------------------------------------- the worker's */

static int compare(const void *a, const void *b)
{
    unsigned x = *(const unsigned *)a, y = *(const unsigned *)b;
    return (x > y) - (x < y);
}

static const struct place *find_before(const struct place *links, unsigned n_links, unsigned ifindex)
{
    FOR_FIRST(link, links, n_links) {
        if (link->ifindex == ifindex) {
            return link;
        }
    }
    return NULL;
}

static struct place visit(const struct attachment_round *round, const struct if_nameindex *at, bool known, bool wanted)
{
    struct place place = {0};
    TEXT_COPY(place.dev, at->if_name);
    if (fence_try_exempt(round->fence, place.dev, round->begins)) {
        place.ifindex = at->if_index;
        place.is_exempt = true;
        return place;
    }
    int r = known ? fence_check(round->fence, place.dev) : FENCE_ABSENT;
    bool is_behind = r == FENCE_BEHIND;
    if (known && r != 0 && r != -ENODEV) {
        TEXT_COPY(place.why, fence_error());
    }
    if (r == FENCE_ABSENT || r == FENCE_BEHIND || (r != 0 && wanted)) {
        r = fence_attach(round->fence, place.dev);
        if (r != 0 && r != -ENODEV && !place.why[0]) {
            TEXT_COPY(place.why, fence_error());
        }
    }
    if (r >= 0 && round->balance && balance_check_attached(round->balance, place.dev) != 0) {
        if (balance_attach(round->balance, place.dev) < 0 && !place.why[0]) {
            TEXT_COPY(place.why, fence_error());
        }
        if (fence_check(round->fence, place.dev) == FENCE_BEHIND) {
            r = fence_attach(round->fence, place.dev);
        }
    }
    place.ifindex = r == -ENODEV ? 0 : at->if_index;
    /* Between two rounds, a program that comes before the fence can let packets pass by it. Once is an installation. */
    const struct place *before = find_before(round->links, round->n_links, at->if_index);
    unsigned n = before ? before->overtaken : 0;
    if (r != 0) {
        place.overtaken = 0;
    } else if (!is_behind) {
        place.overtaken = MAX(n, 1) - 1;
    } else {
        place.overtaken = n + 1 < OVERTAKEN_MAX ? n + 1 : CALM_ROUNDS + OVERTAKEN_MAX;
    }
    place.in_force = r == 0 && place.overtaken < OVERTAKEN_MAX;
    if (r == 0 && !place.in_force) {
        TEXT_PRINT(place.why, "%s: another program keeps attaching itself in front of the packet fence", place.dev);
    }
    return place;
}

/* While an interface gets another name, the kernel finds it by neither. What was true of it before still is. */
static struct place visit_by_name(const struct attachment_round *round, const struct if_nameindex *at, bool known, bool wanted)
{
    struct place place = visit(round, at, known, wanted);
    char name[IF_NAMESIZE];
    bool renamed = !place.in_force && if_indextoname(at->if_index, name) && (!place.ifindex || !streq(name, place.dev));
    const struct place *before = renamed ? find_before(round->links, round->n_links, at->if_index) : NULL;
    return before ? *before : place;
}

/* No VIP is there, but what this host's own processes send to one. */
static void visit_lo(struct attachment_round *round, bool known)
{
    if (round->balance && balance_check_attached(round->balance, "lo") != 0 && balance_attach(round->balance, "lo") != 0 && !known &&
        round->n_others < OTHERS_PER_ROUND) {
        struct place *place = &round->others[round->n_others++]; /* told once */
        *place = (struct place){.dev = "lo"};
        TEXT_COPY(place->why, fence_error());
    }
}

static void visit_all(struct attachment_round *round, const struct if_nameindex *all, unsigned n, unsigned *visited)
{
    round->n_seen = 0;
    for (unsigned i = 0; i < n && !round->is_aborted; i++) {
        bool known = round->n_visited > 0 && bsearch(&all[i].if_index, round->visited, round->n_visited, sizeof *visited, compare), wanted = false;
        FOR_FIRST(ifindex, round->wanted, round->n_wanted) {
            wanted |= *ifindex == all[i].if_index;
        }
        bool its_turn = round->look && (i + n - round->turn % n) % n < OTHERS_PER_ROUND;
        visited[i] = all[i].if_index;
        if (!strcmp(all[i].if_name, "lo")) {
            visit_lo(round, known);
            continue;
        }
        if (known && !wanted && !its_turn) {
            continue;
        }
        if (round->begins && !wanted && fence_get_hook_ops(round->fence) == &TCX_HOOK_OPS && tcx_repeat_replacements((int)all[i].if_index)) {
            visited[i] = 0; /* This process's fence is in force there, and the next round checks all the rest. */
            continue;
        }
        struct place place = visit_by_name(round, &all[i], known, wanted);
        visited[i] = place.is_exempt ? 0 : place.ifindex; /* 0: it has gone, or is not quite there yet */
        if (wanted && round->n_seen < LINKS_MAX) {
            round->seen[round->n_seen++] = place;
        } else if (place.why[0] && (place.in_force || !known) && round->n_others < OTHERS_PER_ROUND) {
            round->others[round->n_others++] = place; /* where none can stand it is told once */
        }
    }
    round->turn += round->look ? OTHERS_PER_ROUND : 0;
}

/* Returns the time that a process without the programs' descriptors would need to replace them. */
static uint64_t estimate_restart_ms(const struct attachment_round *round, const struct if_nameindex *all, unsigned n)
{
    unsigned n_programs = 0;

    FOR_FIRST(interface, all, n) {
        if (!fence_try_exempt(round->fence, interface->if_name, true)) {
            n_programs += tcx_count_programs((int)interface->if_index);
        }
    }
    return (uint64_t)n_programs * TCX_SLOW_REPLACEMENT_MS + (round->balance ? BALANCER_LOAD_MS : 0);
}

static void go_round(void *data)
{
    struct attachment_round *round = data;
    struct if_nameindex *all = if_nameindex();
    unsigned n = 0;
    while (all && all[n].if_index) {
        n++;
    }
    unsigned *visited = all ? calloc(n + 1, sizeof *visited) : NULL;
    round->n_others = 0;
    if (visited) { /* else what was seen last is as good as anything */
        visit_all(round, all, n, visited);
        qsort(visited, n, sizeof *visited, compare);
        free(round->visited);
        round->visited = visited;
        round->n_visited = n;
    }
    round->restart_ms = round->estimates_restart ? estimate_restart_ms(round, all, n) : 0;
    if (all) {
        if_freenameindex(all);
    }
    if ((round->look || round->begins) && !round->is_aborted) {
        tcx_record_prune();
    }
}

static void run_earlier_fence_check(void *data)
{
    struct earlier_fence_check *check = data;

    check->is_complete = fence_is_attached_everywhere();
}

/* ---------------------------------------------------------------- the loop's */

static void prepare(struct attachment *attachment)
{
    struct attachment_round *round = &attachment->round;

    round->balance = attachment->balance;
    round->begins = !attachment->has_attached_fence;
    round->estimates_restart = attachment->estimates_restart;
    round->links = attachment->links;
    round->n_links = attachment->n_links;
    if (attachment->anew) {
        round->n_visited = 0;
    }
    attachment->anew = false;
    round->n_wanted = interfaces_list_indexes(attachment->context->netlink, round->wanted);
}

static const char *const KEPT[PROGRAMS_KEPT] = {"program0", "program1", "program2", "program3", "program4", "program5", "program6", "program7"};

/* With the descriptor of a program at the tcx hook, the next process can replace it without waiting for the kernel. */
static void keep_programs(struct attachment *attachment)
{
    int fds[PROGRAMS_KEPT];
    unsigned n = tcx_get_own_programs(fds, PROGRAMS_KEPT);
    for (unsigned i = 0; n != attachment->n_kept && i < PROGRAMS_KEPT; i++) {
        fd_store_set(KEPT[i], i < n ? fds[i] : -1);
    }
    attachment->n_kept = n;
}

void attachment_inherit(void)
{
    may_open_programs = tcx_may_open_programs();
    for (unsigned i = 0; i < PROGRAMS_KEPT; i++) {
        int fd = fd_store_get_inherited(KEPT[i]);
        if (fd >= 0) {
            tcx_register_program(fd); /* it stays open: libsystemd finds none any more when one is closed */
        }
    }
}

bool attachment_needs_stored_descriptors(void)
{
    return !may_open_programs;
}

/* Takes over what the worker saw; whether it covers other links than before. */
static bool take(struct attachment *attachment)
{
    const struct attachment_round *round = &attachment->round;
    bool changed = attachment->n_links != round->n_seen;
    attachment->last_error[0] = 0;
    attachment->serves = round->balance && !attachment->anew;
    attachment->restart_ms = round->restart_ms;
    FOR_FIRST(other, round->others, round->n_others) {
        log_write(LOG_FENCE_LINK, "dev=%s why=\"%s\"", other->dev, other->why);
    }
    for (unsigned i = 0; i < round->n_seen; i++) {
        const struct place *seen = &round->seen[i], *before = &attachment->links[i];
        changed = changed || seen->ifindex != before->ifindex || seen->in_force != before->in_force;
        if (seen->why[0]) {
            log_write(LOG_FENCE_LINK, "dev=%s why=\"%s\"", seen->dev, seen->why);
            TEXT_PRINT(attachment->last_error, "%s%s", seen->why, seen->in_force ? "" : ": no VIP is placed there");
        }
    }
    memcpy(attachment->links, round->seen, round->n_seen * sizeof attachment->links[0]);
    attachment->n_links = round->n_seen;
    keep_programs(attachment);
    return changed;
}

static void on_round(void *ud)
{
    struct attachment *attachment = ud;
    bool changed = take(attachment), again = attachment->again;
    bool is_first = !attachment->has_attached_fence;

    attachment->again = false;
    if (attachment->is_round_outdated) {
        attachment->is_round_outdated = false;
        attachment_start_round(attachment, false);
        return;
    }
    attachment->has_attached_fence = true;
    if (is_first) {
        attachment->listener->attached(attachment->listener->ud);
    } else if (changed) {
        attachment->listener->coverage_changed(attachment->listener->ud);
    }
    if (again || is_first) {
        attachment_start_round(attachment, false);
    }
}

bool attachment_is_idle(const struct attachment *attachment)
{
    return attachment->has_attached_fence && !job_is_pending(&attachment->round.job);
}

bool attachment_is_busy(const struct attachment *attachment)
{
    return attachment->awaits_balance || (attachment->has_attached_fence && job_is_pending(&attachment->round.job));
}

void attachment_start_round(struct attachment *attachment, bool checks_others)
{
    const struct context *context = attachment->context;

    if (!attachment->has_begun || attachment->awaits_balance || context_is_stopping(context)) {
        return;
    }
    if (job_is_pending(&attachment->round.job)) {
        attachment->again = true;
        return;
    }
    prepare(attachment);
    attachment->round.look = checks_others;
    worker_queue(context->workers[WORKER_FENCE], &attachment->round.job);
}

void attachment_await_balance(struct attachment *attachment)
{
    attachment->awaits_balance = true;
}

void attachment_start_full_round(struct attachment *attachment)
{
    attachment->awaits_balance = false;
    attachment->anew = true;
    attachment->serves = false;
    attachment_start_round(attachment, false);
}

void attachment_prepare_restart(struct attachment *attachment)
{
    if (may_open_programs || fd_store_prepare_restart()) {
        return;
    }
    attachment->estimates_restart = true;
    attachment_start_round(attachment, false);
}

uint64_t attachment_get_restart_ms(const struct attachment *attachment)
{
    return attachment->restart_ms;
}

void attachment_set_balance(struct attachment *attachment, struct balance *balance)
{
    attachment->balance = balance;
    attachment->serves = false;
}

void attachment_set_fence(struct attachment *attachment, struct fence *fence, const struct fence_listener *listener)
{
    attachment->round.fence = fence;
    attachment->listener = listener;
}

void attachment_begin(struct attachment *attachment)
{
    assert(attachment->round.fence != NULL);
    if (attachment->has_begun) { /* The rounds so far had no programs of services. */
        attachment->has_attached_fence = false;
        attachment->anew = true;
        attachment->is_round_outdated = job_is_pending(&attachment->round.job);
    }
    attachment->has_begun = true;
    attachment_start_round(attachment, false);
}

static void on_earlier_fence_checked(void *ud)
{
    struct attachment *attachment = ud;

    if (!attachment->earlier_check.is_complete) {
        attachment->listener->earlier_fence_incomplete(attachment->listener->ud);
    } else if (attachment->earlier_check.must_repeat) {
        attachment_check_earlier_fence(attachment);
    }
}

void attachment_check_earlier_fence(struct attachment *attachment)
{
    struct earlier_fence_check *check = &attachment->earlier_check;

    if (attachment->has_begun || context_is_stopping(attachment->context)) {
        return;
    }
    check->must_repeat = job_is_pending(&check->job);
    if (!check->must_repeat) {
        worker_queue(attachment->context->workers[WORKER_FENCE], &check->job);
    }
}

bool attachment_is_interface_fenced(const struct attachment *attachment, const char *dev)
{
    const struct place *place = find_before(attachment->links, attachment->n_links, netlink_index(attachment->context->netlink, dev));

    if (!attachment->has_attached_fence) {
        return fence_check_link_type(dev) == 0;
    }
    return place && place->in_force;
}

bool attachment_is_balancer_attached(const struct attachment *attachment)
{
    return attachment->serves;
}

const char *attachment_last_error(const struct attachment *attachment)
{
    return attachment->last_error;
}

struct attachment *attachment_new(const struct context *context)
{
    struct attachment *attachment = daemon_alloc(sizeof *attachment);

    attachment->context = context;
    attachment->round.job = (struct job){.work = go_round, .data = &attachment->round, .done = on_round, .ud = attachment};
    attachment->earlier_check.job =
        (struct job){.work = run_earlier_fence_check, .data = &attachment->earlier_check, .done = on_earlier_fence_checked, .ud = attachment};
    return attachment;
}

void attachment_close(struct attachment *attachment)
{
    struct worker *worker = attachment->context->workers[WORKER_FENCE];

    /* The first round is completed, so that the next process finds the same packet fence on all interfaces. */
    attachment->round.is_aborted = attachment->has_attached_fence;
    worker_cancel(worker, &attachment->earlier_check.job);
    if (job_is_pending(&attachment->round.job)) {
        worker_cancel(worker, &attachment->round.job);
        keep_programs(attachment); /* The round may have attached programs that the next process has to replace. */
    }
}

void attachment_free(struct attachment *attachment)
{
    free(attachment->round.visited);
    free(attachment);
}
