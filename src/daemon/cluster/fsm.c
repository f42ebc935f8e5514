/* Raft's commands become the table's changes: what the log commits is decoded and applied, and the core is told. */

#include "daemon/vip/kernel.h"
#include "daemon/services/services.h"
#include "io/process/pages.h"
#include "io/process/resident.h"

/* ----------------------------------------------------------------
 * Memory for what the log brings, taken at once instead of page by page. */

#define MANY (64u << 10)   /* bytes of a command or snapshot that may bring many VIPs */
#define VIP_BYTES_LEAST 64 /* about, of each */
#define PORTION (2u << 20) /* bytes that are taken in one turn of the loop */
#define KEEP_MS 5000       /* for an entry that is expected */

/* While the log of before this run is applied, nothing is held that a delay could cost, and each page less makes the start shorter. */
static void take_pages(const struct daemon *d, void *memory, size_t size)
{
    d->replica.caught_up ? pages_take(memory, size) : pages_take_large(memory, size);
}

/* The places in the table for so many more VIPs: they are zeros, as none has them. */
static size_t places_bytes(const struct table *table, size_t n)
{
    return MIN(n, VIPS_MAX - (size_t)table->vips_end) * sizeof table->vips[0];
}

/* VIPs that come into memory that nobody has touched yet: what they need is taken at once. */
static void fsm_take_room(const struct daemon *d, struct table *table, size_t len)
{
    if (len > MANY) {
        take_pages(d, &table->vips[table->vips_end], places_bytes(table, len / VIP_BYTES_LEAST));
    }
}

#define MANY_HELD 1024

/* An earlier run held many VIPs: the log brings at least those, in entries of any size. */
static void fsm_take_room_for_earlier(const struct daemon *d, const struct consensus_state *state)
{
    if (d->n_earlier < MANY_HELD) {
        return;
    }
    pages_take_large(d->core, core_size());
    if (!state->snapshot) { /* else the table is replaced: on_restore() */
        pages_take_large(d->table->vips, d->n_earlier * sizeof d->table->vips[0]);
    }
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

static void on_room(struct daemon *d)
{
    size_t left = d->room_end - d->room, n = MIN(left, PORTION);

    if (d->room == 0) {
        take_and_touch(&d->table->vips[d->table->vips_end], places_bytes(d->table, d->room_end / sizeof(struct vip_item)));
    }
    if (n == 0) { /* no such entry was committed */
        pages_give_back(d->scratch, COMMAND_SCRATCH_BYTES);
        return;
    }
    take_and_touch((char *)d->scratch + d->room, n);
    d->room += n;
    timer_start(d, &d->room_timer, on_room, n < left ? 1 : KEEP_MS);
}

void fsm_expect(struct daemon *d, size_t len)
{
    if (len > MANY && d->replica.caught_up) {
        d->room = 0;
        d->room_end = items_bytes(len);
        timer_start(d, &d->room_timer, on_room, 0);
    }
}

int fsm_decode(struct daemon *d, const void *bytes, size_t len, struct command *ret)
{
    if (len > MANY) {
        take_pages(d, d->scratch, items_bytes(len));
    }
    return command_decode(bytes, len, d->scratch, COMMAND_SCRATCH_BYTES, ret);
}

/* ---------------------------------------------------------------- entries and snapshots */

#define UNSOUND_TOLD_EVERY_MS 60000

static daemon_fn fsm_progress;

static void table_moved(struct daemon *d)
{
    int rv = replica_follow_timing(&d->replica, d->table, d->consensus);

    raft_check(d, rv, "timing");
    if (rv > 0) {
        raft_arm(d);
    }
    if (d->consensus) {
        consensus_set_reads(d->consensus, d->table->format >= 2);
    }
    if (d->table->cluster_id && d->cluster_id != d->table->cluster_id) { /* on disk: it is known before a leader says what of the log is committed */
        d->cluster_id = d->table->cluster_id;
        storage_check(d, store_set_u64(d->store, "cluster-id", d->cluster_id));
    }
    format_table_changed(d);
    members_table_changed(d);
    admission_table_changed(d);
    if (d->replica.caught_up) { /* entries of before this run: once for all of them, by fsm_progress(), since each look goes over every VIP */
        kernel_table_changed(d);
    }
    fsm_progress(d);
    if (!d->applied_queued) {
        d->applied_queued = true;
        TELL_CORE(d, EV_APPLIED);
    }
}

#define IN_KERNEL (VIP_SET_DEV | VIP_SET_ROUTE | VIP_SET_RULE | VIP_SET_SOURCE | VIP_SET_VMAC | VIP_SET_BGP)

/* VIPs that are there already get another interface, other routes or rules: before a heartbeat says that the entry is applied. */
static void follow_settings(struct daemon *d, const struct command *command)
{
    bool changed = command->type == COMMAND_VIP_SET && (command->vip_set.set & IN_KERNEL) != 0;

    FOR_FIRST(item, command->apply.vips, command->type == COMMAND_APPLY ? command->apply.n_vips : 0) {
        changed |= (item->set & VIP_SET_ALL) != VIP_SET_ALL && (item->set & IN_KERNEL) != 0;
    }
    if (changed && d->replica.caught_up && !d->stopping) {
        kernel_table_changed(d); /* the fence first */
        brought_repair(d);
    }
}
/* Whether the command changes nothing that the kernel has of VIPs: only how it is decided where they are. */
static bool is_of_decisions(const struct command *command)
{
    return command->type == COMMAND_VIP_SET && !(command->vip_set.set & (IN_KERNEL | VIP_SET_ENABLED | VIP_SET_LEN | VIP_SET_TRACK));
}

/* Whether the command says nothing of the members. */
static bool is_of_vips(const struct command *command)
{
    return command->type == COMMAND_VIP_SET || command->type == COMMAND_VIP_ADD || command->type == COMMAND_VIP_DELETE ||
           command->type == COMMAND_VIP_PURGE || command->type == COMMAND_MOVE;
}

#define LARGE 4096 /* bytes of a command, above which its decoding leaves memory behind that is not needed every day */

/* The cluster calls this node otherwise than its file: from here on it does so itself, and its data directory belongs to that name. */
static void rename_self(struct daemon *d)
{
    const struct node *self = member_of(d, d->self);

    if (self && !streq(self->name, d->name)) {
        log_write(LOG_RENAMED, "node=%s name=%s", d->name, self->name);
        TEXT_COPY(d->name, self->name);
        storage_check(d, store_set(d->store, "node", d->name, strlen(d->name)));
    }
}

static void give_back(struct daemon *d)
{
    timer_stop(&d->room_timer);
    pages_give_back(d->scratch, COMMAND_SCRATCH_BYTES);
    resident_trim_heap(); /* what the request and its entry took: glibc would keep it for good */
}

/* members_table_changed() and kernel_table_changed() go over all members and VIPs if the table has changed since their last look. After a command
 * that changes nothing for them, this marks the table as looked at. */
static void apply_command(struct daemon *d, uint64_t index, const struct command *command, struct outcome *ret)
{
    bool members_looked = d->peers_changed == d->table->changed, kernel_looked = d->fenced_changed == d->table->changed;
    table_apply(d->table, index, command, ret);
    if (members_looked && is_of_vips(command)) {
        d->peers_changed = d->table->changed;
    }
    if (kernel_looked && is_of_decisions(command)) {
        d->fenced_changed = d->table->changed;
    }
}

/* What a command that was done means for this node besides that. */
static void follow_command(struct daemon *d, const struct command *command)
{
    follow_settings(d, command);
    if (links_tracked_differ(d, command)) {
        links_changed(d);
    }
    if (command->type == COMMAND_NODE_SET) {
        rename_self(d);
    }
    for (uint32_t i = 0; command->type == COMMAND_REACHED && i < command->reached.n_items; i++) {
        const struct reached_item *item = &command->reached.items[i];
        if (item->silence == 0 && item->vip < VIPS_MAX && may_hold(d, item->vip)) {
            addresses_announce(d, item->vip); /* what was announced before nobody heard, as where a switch's port does not forward at once */
        }
    }
}

static void on_apply(void *ud, uint64_t index, uint64_t term, const void *data, size_t len)
{
    struct daemon *d = ud;
    struct command command;
    struct outcome outcome = {.code = OUTCOME_FAILED, .index = index};
    if (d->halted) {
        return;
    }
    fsm_take_room(d, d->table, len);
    int rv = fsm_decode(d, data, len, &command);
    if (rv == -EPROTONOSUPPORT) {
        format_stop(d, command_format(data, len));
        return;
    }
    if (rv) { /* it must not guess what that means, and can apply no later one without it */
        char what[160];
        TEXT_PRINT(what, "the log holds a command that vipd %s does not know, at index %ju; install the version that the leader runs", VIPD_VERSION, index);
        d->halted = true;
        daemon_fatal(d, what);
        return;
    }
    uint64_t before = history_end(d->table);
    apply_command(d, index, &command, &outcome);
    if (d->replica.caught_up) { /* else it happened before this run */
        api_metrics_history(&d->metrics, d->table, before, own_slot(d), term == d->led_term);
    }
    if (outcome.code == OUTCOME_DONE) {
        follow_command(d, &command);
    }
    if (len > LARGE && d->replica.caught_up) { /* before that, the next command will need the memory at once */
        give_back(d);
    }
    requests_applied(d, index, command.request, &outcome);
    consensus_tell(d->consensus); /* after the client, who waits for the answer, and before table_moved(), which may take long */
    table_moved(d);
}

static void on_skip(void *ud, uint64_t index, uint64_t term)
{
    struct daemon *d = ud;

    if (!d->halted) {
        table_skip(d->table, index);
        table_moved(d);
    }
}

static void on_configured(void *ud, uint64_t index, uint64_t term, const struct consensus_server *servers, unsigned n)
{
    struct daemon *d = ud;

    if (!d->halted) {
        replica_configured(d->table, index, servers, n);
        table_moved(d);
    }
}

void fsm_configure(struct daemon *d, uint64_t id, enum configure_role role)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    struct event event = {.type = EV_PROPOSED};
    unsigned n = replica_servers(d->consensus, id, members_name(d, id), role, servers);
    if (consensus_configure(d->consensus, servers, n, daemon_now_ms(), &event.proposed.index)) {
        event.proposed.index = 0; /* busy, behind, or no leader any more: the core asks again */
    }
    daemon_result(d, &event);
}

static int on_restore(void *ud, uint64_t index, const void *data, size_t len)
{
    struct daemon *d = ud;
    struct table *table = calloc(1, sizeof *table); /* a running table is replaced by a whole one, never decoded over */
    if (!table) {
        return -ENOMEM;
    }
    fsm_take_room(d, table, len);
    int rv = replica_restore(index, data, len, table);
    if (rv == -EPROTONOSUPPORT) {
        daemon_fatal(d, "the leader's snapshot is in a format that vipd " VIPD_VERSION
                        " does not read; install the version that the leader runs");
    }
    if (rv) {
        free(table);
        return rv;
    }
    free(d->table);
    d->table = table;
    core_replace_table(d->core, table);
    kernel_table_changed(d);
    table_moved(d);
    if (links_tracked_differ(d, NULL)) {
        links_changed(d);
    }
    rename_self(d);
    return 0;
}

/* A leader sent what no vipd that it may have would write. It is lost, and the leader sends it again. */
static bool unsound(struct daemon *d, uint64_t index)
{
    if (throttle_pass(&d->unsound, (int64_t)daemon_now_ms(), 1, UNSOUND_TOLD_EVERY_MS)) {
        log_write(LOG_UNSOUND, "by=%s index=%ju", members_name(d, leader_by_raft(d)), index);
    }
    return false;
}

static bool on_sound_command(void *ud, uint64_t index, const void *data, size_t len)
{
    if (!command_is_sound(data, len)) {
        return unsound(ud, index);
    }
    fsm_expect(ud, len);
    return true;
}

static bool on_sound_snapshot(void *ud, uint64_t index, const void *data, size_t len)
{
    struct daemon *d = ud;
    AUTO_FREE struct table *table = HEAP_NEW(struct table, 1);
    bool sound = table && replica_restore(index, data, len, table) == 0;
    return sound || unsound(d, index);
}

static int on_snapshot(void *ud, void **ret_data, size_t *ret_len)
{
    struct daemon *d = ud;
    return d->halted ? -EPROTONOSUPPORT : replica_snapshot(d->table, ret_data, ret_len);
}

static void on_role(void *ud, bool leader, uint64_t term, uint64_t leader_id)
{
    struct daemon *d = ud;
    struct event event = replica_role_event(leader, term, leader_id);
    if (!leader) {
        d->found_proposed = false;
    } else if (term != d->led_term) {
        d->led_term = term;
        d->metrics.elections++;
    }
    members_quiet(d);
    requests_role(d);
    backends_tell_anew(d, 0);
    daemon_event(d, &event);
}

static void disk_event(struct daemon *d)
{
    struct event event = replica_disk_event(&d->replica);
    daemon_event(d, &event);
}

/* Has V2's target been reached? */
static void fsm_progress(struct daemon *d)
{
    if (replica_arrives(&d->replica, d->table)) {
        kernel_table_changed(d);
        give_back(d);
        d->replica.caught_up = true; /* V2, N2 */
        kernel_caught_up(d);
        disk_event(d);
    }
}

static void on_disk(void *ud, uint64_t last_term, uint64_t last_index)
{
    struct daemon *d = ud;
    replica_disk(&d->replica, last_term, last_index);
    fsm_progress(d);
    disk_event(d);
}

static void on_persist(void *d, struct consensus_job *job)
{
    store_thread_write(((struct daemon *)d)->writer, job);
}

static bool on_send(void *ud, uint64_t to, const void *frame, size_t len)
{
    struct daemon *d = ud;
    if (d->store && store_pin_is_pending(d->store, to)) {
        return true; /* The message is lost: no vote or entry may rest on a peer that this node could forget. */
    }
    return d->peers && peers_send(d->peers, to, CHANNEL_RAFT, frame, len) != -ENOTCONN; /* whatever is lost, Raft repeats */
}

/* A leader that was added later than this node's table knows is a leader. */
static bool on_known(void *ud, uint64_t id)
{
    const struct daemon *d = ud;
    return table_may_have(d->table, id);
}

static void on_fatal(void *ud, int error, const char *what)
{
    struct daemon *d = ud;
    (void)log_error(LOG_STORE, what, error);
    daemon_fatal(d, what);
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
    .confirmed = requests_confirmed,
    .fatal = on_fatal,
};

int fsm_start(struct daemon *d, const struct consensus_state *state)
{
    const struct timing *timing = &d->config->timing;
    struct consensus_options options = {
        .id = d->self,
        .address = d->name,
        .seed = (unsigned)daemon_random(),
        .election_ms = timing->election_ms,
        .heartbeat_ms = timing->interval_ms,
    };
    replica_start(&d->replica, state, timing);
    fsm_take_room_for_earlier(d, state);
    int rv = consensus_new(&options, &FSM_OPS, d, &d->consensus);
    rv = rv ? rv : consensus_start(d->consensus, state, daemon_now_ms());
    raft_arm(d);
    return rv;
}
