/* Raft's commands become the table's changes: what the log commits is decoded and applied, and the core is told. */

#include "daemon/cluster/fsm.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/throttle.h"
#include "daemon/timer.h"
#include "io/process/pages.h"
#include "io/process/resident.h"
#include "table/history.h"
#include "table/upgrade.h"
#include "wire/command.h"

struct fsm
{
    const struct context *context;
    struct storage *storage;
    struct raft_node *raft;
    const struct fsm_ops *ops;
    void *ud;
    struct table *table;
    struct table *stored; /* the result of fsm_get_stored_table(), or NULL */
    uint32_t superseded_by; /* the last epoch for which entries_superseded() was called */
    struct replica replica;
    void *scratch; /* COMMAND_SCRATCH_BYTES */
    struct timer room_timer; /* scratch is made ready from `room` to `room_end` */
    size_t room, room_end;
    bool halted; /* an entry was met that this version does not read: no later one may be applied */
    uint64_t led_term; /* the last one in which this node led; 0 = none */
    uint64_t switch_term; /* the last term in which this node proposed to switch a stored format; 0 = none */
    struct throttle unsound; /* of messages about entries of a leader that cannot be applied: one a minute */
};

/* ----------------------------------------------------------------
 * Memory for what the log brings, taken at once instead of page by page. */

#define MANY (64u << 10)   /* bytes of a command or snapshot that may bring many VIPs */
#define VIP_BYTES_LEAST 64 /* about, of each */
#define PORTION (2u << 20) /* bytes that are taken in one turn of the loop */
#define KEEP_MS 5000       /* for an entry that is expected */

/* While the log of before this run is applied, nothing is held that a delay could cost, and each page less makes the start shorter. */
static void take_pages(const struct fsm *fsm, void *memory, size_t size)
{
    if (fsm->replica.caught_up) {
        pages_take(memory, size);
    } else {
        pages_take_large(memory, size);
    }
}

/* The places in the table for so many more VIPs: they are zeros, as none has them. */
static size_t places_bytes(const struct table *table, size_t n)
{
    return MIN(n, VIPS_MAX - (size_t)table->vips_end) * sizeof table->vips[0];
}

/* VIPs that come into memory that nobody has touched yet: what they need is taken at once. */
static void fsm_take_room(const struct fsm *fsm, struct table *table, size_t len)
{
    if (len > MANY) {
        take_pages(fsm, &table->vips[table->vips_end], places_bytes(table, len / VIP_BYTES_LEAST));
    }
}

void fsm_reserve_vips(struct fsm *fsm, uint32_t n_vips)
{
    pages_take_large(fsm->table->vips, n_vips * sizeof fsm->table->vips[0]);
}

/* What the items of a command of so many bytes take at most, but for a few of them. */
static size_t items_bytes(size_t len)
{
    return MIN(len / VIP_BYTES_LEAST * sizeof(struct vip_item), COMMAND_SCRATCH_BYTES);
}

/* A virtual machine may have pages of its own to find, with the first use. */
static void take_and_touch(void *memory, size_t size)
{
    pages_take(memory, size);
    memset(memory, 0, size);
}

static void on_room(void *ud)
{
    struct fsm *fsm = ud;
    size_t left = fsm->room_end - fsm->room, n = MIN(left, PORTION);

    if (fsm->room == 0) {
        take_and_touch(&fsm->table->vips[fsm->table->vips_end], places_bytes(fsm->table, fsm->room_end / sizeof(struct vip_item)));
    }
    if (n == 0) { /* no such entry was committed */
        pages_give_back(fsm->scratch, COMMAND_SCRATCH_BYTES);
        return;
    }
    take_and_touch((char *)fsm->scratch + fsm->room, n);
    fsm->room += n;
    timer_start(&fsm->room_timer, on_room, n < left ? 1 : KEEP_MS);
}

void fsm_prefault_for_command(struct fsm *fsm, size_t len)
{
    if (len > MANY && fsm->replica.caught_up) {
        fsm->room = 0;
        fsm->room_end = items_bytes(len);
        timer_start(&fsm->room_timer, on_room, 0);
    }
}

int fsm_decode(struct fsm *fsm, const void *bytes, size_t len, struct command *ret)
{
    if (len > MANY) {
        take_pages(fsm, fsm->scratch, items_bytes(len));
    }
    return command_decode(bytes, len, fsm->scratch, COMMAND_SCRATCH_BYTES, ret);
}

/* ---------------------------------------------------------------- entries and snapshots */

#define UNSOUND_TOLD_EVERY_MS 60000

static void fsm_progress(struct fsm *fsm);

static bool is_halted(const struct fsm *fsm)
{
    return fsm->halted || storage_is_outdated(fsm->storage);
}

static void table_moved(struct fsm *fsm)
{
    struct consensus *consensus = raft_node_consensus(fsm->raft);
    int rv = replica_apply_cluster_timing(&fsm->replica, fsm->table, consensus);

    raft_node_fail_on_error(fsm->raft, rv, "timing");
    if (rv > 0) {
        raft_node_arm_timer(fsm->raft);
    }
    storage_table_changed(fsm->storage);
    fsm->ops->table_changed(fsm->ud);
    fsm_progress(fsm);
    POST_EVENT(fsm->context, EV_APPLIED);
}

#define LARGE 4096 /* bytes of a command, above which its decoding leaves memory behind that is not needed every day */

/* The cluster calls this node otherwise than its file: from here on it does so itself, and its data directory belongs to that name. */
static void rename_self(struct fsm *fsm)
{
    const struct node *self = context_find_node(fsm->context, fsm->context->self);

    if (self && !streq(self->name, fsm->context->name)) {
        log_write(LOG_RENAMED, "node=%s name=%s", fsm->context->name, self->name);
        fsm->ops->renamed(fsm->ud, self->name);
        storage_fail_on_error(fsm->storage, store_set(storage_store(fsm->storage), "node", fsm->context->name, strlen(fsm->context->name)));
    }
}

static void give_back(struct fsm *fsm)
{
    timer_stop(&fsm->room_timer);
    pages_give_back(fsm->scratch, COMMAND_SCRATCH_BYTES);
    resident_trim_heap(); /* what the request and its entry took: glibc would keep it for good */
}

static void on_apply(void *ud, uint64_t index, uint64_t term, const void *data, size_t len)
{
    struct fsm *fsm = ud;
    struct command command;
    struct outcome outcome = {.code = OUTCOME_FAILED, .index = index};
    if (is_halted(fsm)) {
        return;
    }
    fsm_take_room(fsm, fsm->table, len);
    int rv = fsm_decode(fsm, data, len, &command);
    if (rv == -EPROTONOSUPPORT) {
        storage_stop_for_format(fsm->storage, command_format(data, len));
        return;
    }
    if (rv) { /* it must not guess what that means, and can apply no later one without it */
        char what[160];
        TEXT_PRINT(what, "the replicated log has a command that vipd %s does not know, at index %ju; install the leader's version", VIPD_VERSION, index);
        fsm->halted = true;
        context_fail(fsm->context, what);
        return;
    }
    uint64_t before = history_get_next_event_number(fsm->table);
    uint64_t changed_before = fsm->table->changed;
    table_apply(fsm->table, index, &command, &outcome);
    if (fsm->replica.caught_up) { /* else it happened before this run */
        api_count_history_events(fsm->context->metrics, fsm->table, before, context_own_slot(fsm->context), term == fsm->led_term);
    }
    fsm->ops->command_applied(fsm->ud, &command, &outcome, changed_before);
    if (outcome.code == OUTCOME_DONE && command.type == COMMAND_NODE_SET) {
        rename_self(fsm);
    }
    if (len > LARGE && fsm->replica.caught_up) { /* before that, the next command will need the memory at once */
        give_back(fsm);
    }
    fsm->ops->entry_done(fsm->ud, index, command.request, &outcome);
    consensus_tell(raft_node_consensus(fsm->raft)); /* after the client, who waits for the answer, and before table_moved(), which may take long */
    table_moved(fsm);
}

static void on_skip(void *ud, uint64_t index, uint64_t term)
{
    struct fsm *fsm = ud;

    if (!is_halted(fsm)) {
        table_skip(fsm->table, index);
        table_moved(fsm);
    }
}

static void on_configured(void *ud, uint64_t index, uint64_t term, const struct consensus_server *servers, unsigned n)
{
    struct fsm *fsm = ud;

    if (!is_halted(fsm)) {
        replica_apply_configuration(fsm->table, index, servers, n);
        table_moved(fsm);
    }
}

static int on_restore(void *ud, uint64_t index, const void *data, size_t len)
{
    struct fsm *fsm = ud;
    struct table *table = calloc(1, sizeof *table); /* a running table is replaced by a whole one, never decoded over */
    if (!table) {
        return -ENOMEM;
    }
    fsm_take_room(fsm, table, len);
    int rv = replica_restore_snapshot(index, data, len, table);
    if (rv == -EPROTONOSUPPORT) {
        context_fail(fsm->context, "the leader's snapshot is in a format that vipd " VIPD_VERSION
                        " cannot read; install the version that the leader runs");
    }
    if (rv) {
        free(table);
        return rv;
    }
    free(fsm->table);
    fsm->table = table;
    fsm->ops->table_replaced(fsm->ud, table);
    table_moved(fsm);
    fsm->ops->snapshot_installed(fsm->ud);
    rename_self(fsm);
    return 0;
}

/* A leader sent what no vipd that it may have would write. It is lost, and the leader sends it again. */
static bool unsound(struct fsm *fsm, uint64_t index)
{
    if (throttle_pass(&fsm->unsound, (int64_t)daemon_now_ms(), 1, UNSOUND_TOLD_EVERY_MS)) {
        log_write(LOG_UNSOUND, "by=%s index=%ju", context_node_name(fsm->context, raft_node_leader(fsm->raft)), index);
    }
    return false;
}

static bool on_sound_command(void *ud, uint64_t index, const void *data, size_t len)
{
    if (!command_is_sound(data, len)) {
        return unsound(ud, index);
    }
    fsm_prefault_for_command(ud, len);
    return true;
}

static bool on_sound_snapshot(void *ud, uint64_t index, const void *data, size_t len)
{
    struct fsm *fsm = ud;
    AUTO_FREE struct table *table = HEAP_NEW(struct table, 1);
    bool sound = table && replica_restore_snapshot(index, data, len, table) == 0;
    return sound || unsound(fsm, index);
}

static int on_snapshot(void *ud, void **ret_data, size_t *ret_len)
{
    struct fsm *fsm = ud;
    if (is_halted(fsm)) {
        return -EPROTONOSUPPORT;
    }
    return replica_encode_snapshot(fsm->table, ret_data, ret_len);
}

static void on_role(void *ud, bool leader, uint64_t term, uint64_t leader_id)
{
    struct fsm *fsm = ud;
    struct event event = replica_make_role_event(leader, term, leader_id);
    if (leader && term != fsm->led_term) {
        fsm->led_term = term;
        fsm->context->metrics->elections++;
    }
    fsm->ops->role_changed(fsm->ud, leader);
    context_post_event(fsm->context, &event);
}

static void disk_event(struct fsm *fsm)
{
    struct event event = replica_make_disk_event(&fsm->replica);
    context_post_event(fsm->context, &event);
}

static void forget_stored_table(struct fsm *fsm)
{
    free(fsm->stored);
    fsm->stored = NULL;
}

struct table *fsm_build_stored_table(struct fsm *fsm)
{
    const struct consensus *consensus = raft_node_consensus(fsm->raft);

    if (consensus == NULL) {
        return NULL;
    }
    struct table *table = HEAP_NEW(struct table, 1);
    if (table == NULL || replica_replay_log(consensus, fsm->table, fsm->scratch, table) != 0) {
        free(table);
        return NULL;
    }
    return table;
}

const struct table *fsm_get_stored_table(struct fsm *fsm)
{
    if (fsm->replica.caught_up || raft_node_consensus(fsm->raft) == NULL) {
        return fsm->table;
    }
    if (fsm->stored == NULL) {
        fsm->stored = fsm_build_stored_table(fsm);
    }
    return fsm->stored != NULL ? fsm->stored : fsm->table;
}

bool fsm_awaits_format_switch(struct fsm *fsm)
{
    /* The first test spares an ordinary start the second table. */
    return format_needs_switch(storage_format(fsm->storage)) && format_needs_switch(fsm_get_stored_table(fsm)->format);
}

void fsm_propose_format_switch(struct fsm *fsm)
{
    if (!format_needs_switch(fsm->table->format) || !raft_node_is_leader(fsm->raft) || fsm->switch_term == fsm->led_term) {
        return;
    }
    /* Until the barrier is applied, an entry of an earlier leader may still switch the format. */
    if (fsm->table->applied < consensus_barrier(raft_node_consensus(fsm->raft))) {
        return;
    }
    struct command command = format_make_switch(fsm->table, daemon_wall_ms());
    if (raft_node_propose_in_given_format(fsm->raft, &command) != 0) {
        fsm->switch_term = fsm->led_term;
    }
}

static void on_superseded(void *ud, uint32_t epoch, bool must_yield)
{
    struct fsm *fsm = ud;

    if (must_yield) {
        POST_EVENT(fsm->context, EV_EPOCH, .epoch = {.news = EPOCH_MUST_YIELD, .number = epoch});
    } else if (fsm->superseded_by != epoch) {
        fsm->superseded_by = epoch;
        fsm->ops->entries_superseded(fsm->ud);
    }
}

/* Has V2's target been reached? */
static void fsm_progress(struct fsm *fsm)
{
    if (replica_has_just_caught_up(&fsm->replica, fsm->table)) {
        give_back(fsm);
        forget_stored_table(fsm);
        fsm->replica.caught_up = true; /* V2, N2 */
        fsm->ops->caught_up(fsm->ud);
        disk_event(fsm);
    }
}

static void on_disk(void *ud, uint64_t last_term, uint64_t last_index)
{
    struct fsm *fsm = ud;
    forget_stored_table(fsm);
    replica_record_disk_progress(&fsm->replica, last_term, last_index);
    fsm_progress(fsm);
    disk_event(fsm);
}

static void on_persist(void *ud, struct consensus_job *job)
{
    struct fsm *fsm = ud;
    storage_write(fsm->storage, job);
}

static void on_confirmed(void *ud, uint64_t round)
{
    struct fsm *fsm = ud;
    fsm->ops->read_confirmed(fsm->ud, round);
}

static bool on_send(void *ud, uint64_t to, const void *frame, size_t len)
{
    struct fsm *fsm = ud;
    struct store *store = storage_store(fsm->storage);
    if (store && store_pin_is_pending(store, to)) {
        return true; /* The message is lost: no vote or entry may rest on a peer that this node could forget. */
    }
    return fsm->ops->send(fsm->ud, to, frame, len); /* whatever is lost, Raft repeats */
}

/* A leader that was added later than this node's table knows is a leader. */
static bool on_known(void *ud, uint64_t id)
{
    const struct fsm *fsm = ud;
    return table_may_have(fsm->table, id);
}

static void on_fatal(void *ud, int error, const char *what)
{
    struct fsm *fsm = ud;
    (void)log_error(LOG_STORE, what, error);
    context_fail(fsm->context, what);
}

static const struct consensus_ops FSM_OPS = {
    .persist = on_persist,
    .send = on_send,
    .apply = on_apply,
    .skip = on_skip,
    .configured = on_configured,
    .restore = on_restore,
    .snapshot = on_snapshot,
    .role = on_role,
    .disk = on_disk,
    .known = on_known,
    .sound_command = on_sound_command,
    .sound_snapshot = on_sound_snapshot,
    .confirmed = on_confirmed,
    .superseded = on_superseded,
    .fatal = on_fatal,
};

int fsm_start(struct fsm *fsm, const struct consensus_state *state)
{
    replica_start(&fsm->replica, state, &fsm->context->config->timing);
    return raft_node_start(fsm->raft, state, &FSM_OPS, fsm);
}

struct fsm *fsm_new(const struct context *context, struct storage *storage, struct raft_node *raft, const struct fsm_ops *ops, void *ud)
{
    struct fsm *fsm = daemon_alloc(sizeof *fsm);

    fsm->context = context;
    fsm->storage = storage;
    fsm->raft = raft;
    fsm->ops = ops;
    fsm->ud = ud;
    fsm->table = HEAP_NEW(struct table, 1);
    if (!fsm->table) {
        daemon_exit_without_memory();
    }
    fsm->scratch = daemon_alloc(COMMAND_SCRATCH_BYTES);
    fsm->replica.target = UINT64_MAX;
    timer_init(&fsm->room_timer, context, fsm);
    return fsm;
}

void fsm_free(struct fsm *fsm)
{
    free(fsm->table);
    free(fsm->stored);
    free(fsm->scratch);
    free(fsm);
}

const struct table *fsm_table(const struct fsm *fsm)
{
    return fsm->table;
}

const struct replica *fsm_replica(const struct fsm *fsm)
{
    return &fsm->replica;
}
