#ifndef VIPD_TABLE_LAST_APPLY_H
#define VIPD_TABLE_LAST_APPLY_H

/* The table's record of the last applied document, by which any leader can undo it. See
 * docs/design/changes.md. */

#include <stdint.h>

#include "table/enum_count.h"
#include "table/limits.h"

#define UNDO_WHY_SIZE 256

/* The VIPs and services that a change may affect, and that were served before it. All are sets of slots. */
struct watched
{
    uint16_t n_vip_words; /* The words after these counts are zero. */
    uint16_t n_service_words;
    uint16_t n_busy_words;
    uint64_t vips[VIPS_MAX / 64];
    uint64_t services[(SERVICES_MAX + 63) / 64];
    uint64_t busy[(SERVICES_MAX + 63) / 64]; /* the services whose clients must keep coming */
};

/* These values are stored. */
enum undo_state : uint32_t
{
    UNDO_NONE = 0, /* Nobody has asked for an undo, or the change has proved harmless. */
    UNDO_WATCHING,
    UNDO_DECIDED, /* The leader owes a rollback. */
    UNDO_DONE,    /* The cluster or a user has rolled the change back. */
    UNDO_FAILED,
};
#define UNDO_STATES_N 5
ASSERT_ENUM_COUNT(undo_state, UNDO_STATES_N);

struct last_apply
{
    uint64_t revision; /* the revision that the document made, or 0 if there is no record */
    uint64_t previous; /* the revision that it replaced */
    enum undo_state state;
    bool is_command; /* It was a guarded command, and no document. */
    struct watched watched;
    char why[UNDO_WHY_SIZE]; /* the reason for the undo */
};

/* COMMAND_UNDO ends the state UNDO_WATCHING or UNDO_DECIDED. */
struct undo_command
{
    uint64_t revision; /* that of the record (rule L0) */
    enum undo_state state;
    char subject[NAME_SIZE]; /* the VIP or service that is no longer served */
    char why[UNDO_WHY_SIZE];
};

struct apply;
struct table;

/* Returns whether the cluster is watching or undoing the last document. Any later revision ends that. */
bool last_apply_is_open(const struct table *table);

/* Records a COMMAND_APPLY that has succeeded. `previous` is the revision before it. */
void last_apply_record(const struct apply *apply, uint64_t previous);

/* Applies COMMAND_UNDO. */
void last_apply_advance(const struct apply *apply);

#endif
