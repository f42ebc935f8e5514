/* A disk that hangs: no error, and no end of the write either (docs/design/raft.md). A leader whose disk is late is replaced
 * (election.c), a node whose disk is late is given no VIP (overview.c), and one whose disk is dead is fenced (leader.c). */

#include "ownership/lease/lease_private.h"

#define LATE_LEAST (500 * MS)
#define DEAD_LEAST (10000 * MS)
#define SYNCS_PER_WRITE_MAX 5 /* A write that includes a checkpoint of the database takes several syncs. */
#define SYNC_MAX (5000 * MS)  /* of the slowest disk that is supported */
/* A node that has nothing to write tests its disk at these intervals (io/store/sync_meter.c). */
#define TEST_WRITE_GAP_MIN (10000 * MS)
#define TEST_WRITE_GAP_SYNCS 20

void core_set_disk(struct core *core, struct core_disk disk)
{
    core->disk.sync_ms = disk.sync_ms;
    core->disk.error = disk.error;
}

struct core_disk core_get_disk(const struct core *core, int node, time_ns now)
{
    const struct hearing *hearing = &core->hearing[node];

    if (node == core->slot) {
        return (struct core_disk){.sync_ms = core->disk.sync_ms, .error = core->disk.error};
    }
    if (hearing->heard == 0 || core_silent(core, node, now)) {
        return (struct core_disk){0};
    }
    return (struct core_disk){.sync_ms = hearing->last.sync_ms, .error = hearing->last.disk_error};
}

/* Returns how long a write may take on the node's disk at its usual speed. */
static time_ns usual_write_max(const struct core *core, int node, time_ns now)
{
    time_ns sync = core_get_disk(core, node, now).sync_ms * MS;

    return SYNCS_PER_WRITE_MAX * MIN(sync, SYNC_MAX);
}

static time_ns late_after(const struct core *core)
{
    return 2 * core_suspect(core) > LATE_LEAST ? 2 * core_suspect(core) : LATE_LEAST;
}

static time_ns dead_after(const struct core *core, int node, time_ns now)
{
    time_ns by_timing = MAX(4 * core_promise(core), DEAD_LEAST);

    return MAX(by_timing, usual_write_max(core, node, now));
}

/* How old the oldest unfinished write of the node is: for another one by its last heartbeat, and not older than that said. */
static time_ns writing(const struct core *core, int node, time_ns now)
{
    if (node == core->slot) {
        time_ns since = core->disk.writing_since;
        return since && now > since ? now - since : 0;
    }
    return core->hearing[node].heard ? core->hearing[node].last.writing_ms * MS : 0;
}

bool disk_late(const struct core *core, int node, time_ns now)
{
    return node >= 0 && core->table->cluster_id && writing(core, node, now) >= late_after(core);
}

/* A disk that is no better than one that is late is no reason for anything. */
bool disk_good(const struct core *core, int node, int leader, time_ns now)
{
    return writing(core, node, now) < late_after(core) / 2 && usual_write_max(core, node, now) <= writing(core, leader, now) &&
           !disk_cannot_write(core, node, now);
}

/* Where all disks are slow a leader must get the time to commit something: changing it again and again would keep everybody from
 * that. */
bool disk_replaces(const struct core *core, int leader, time_ns now, struct actions *actions)
{
    time_ns from = core->lead.led_since + 5 * late_after(core);
    if (!disk_late(core, leader, now)) {
        return false;
    }
    core_deadline(actions, now < from ? from : NEVER);
    return now >= from;
}

bool disk_dead(const struct core *core, int node, time_ns now)
{
    return core->table->cluster_id && writing(core, node, now) >= dead_after(core, node, now);
}

bool disk_cannot_write(const struct core *core, int node, time_ns now)
{
    return core_get_disk(core, node, now).error != 0 || disk_dead(core, node, now);
}

/* Two nodes may share their storage. The other node's next test write would then hang too, and is reported before it counts as dead. */
bool disk_hangs_alone(const struct core *core, int other, time_ns now)
{
    struct core_disk disk = core_get_disk(core, other, now);
    time_ns test_gap = MAX(TEST_WRITE_GAP_MIN, disk.sync_ms * MS * TEST_WRITE_GAP_SYNCS);

    if (disk.error != 0 || writing(core, other, now) != 0) {
        return false;
    }
    return writing(core, core->slot, now) >= dead_after(core, core->slot, now) + test_gap;
}

uint64_t core_find_blocking_disks(const struct core *core, time_ns now)
{
    uint64_t dead = 0;
    int n_writing = 0;

    FOR_BITS(voter, core->table->voters) {
        if (!core_hears_node(core, voter, now)) {
            continue;
        }
        if (disk_dead(core, voter, now)) {
            dead |= 1ull << voter;
        } else {
            n_writing++;
        }
    }
    return n_writing < majority_of(core->table->voters) ? dead : 0;
}

bool disk_any_voter_writes(const struct core *core, time_ns now)
{
    for (int i = 0; i < core->nodes_end; i++) {
        bool counts = i == core->slot || (in_set(core->table->voters, i) && !core_silent(core, i, now));
        if (counts && writing(core, i, now) > 0 && !disk_dead(core, i, now)) {
            return true;
        }
    }
    return false;
}

/* The entry may have waited for one write before its own began. */
bool disk_excuses(const struct core *core, int node, time_ns since, time_ns now)
{
    return writing(core, node, now) > 0 && !disk_dead(core, node, now) && now < since + 2 * dead_after(core, node, now);
}

uint32_t disk_writing_ms(const struct core *core, time_ns now)
{
    uint64_t ms = writing(core, core->slot, now) / MS;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

uint32_t core_disk_late_ms(const struct core *core, int node, time_ns now)
{
    return disk_late(core, node, now) ? (uint32_t)(writing(core, node, now) / MS) : 0;
}

void disk_note(struct core *core, time_ns writing_since, time_ns now, struct actions *actions)
{
    core->disk.writing_since = writing_since;
    if (core->slot == SLOT_NONE) {
        return;
    }
    bool late = disk_late(core, core->slot, now);
    if (late != core->disk.late) {
        core->disk.late = late;
        core->due.heartbeat = core->due.plan = true; /* the others are to know at once */
        core_log(actions, late ? LOG_DISK_LATE : LOG_DISK_WELL, core->slot, SLOT_NONE, 0);
    }
    if (writing_since && !late) {
        core_deadline(actions, writing_since + late_after(core));
    }
}
