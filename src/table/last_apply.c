/* Keeps the record of the last applied document. See last_apply.h. */

#include "table/last_apply.h"

#include "table/apply/apply.h"

bool last_apply_is_open(const struct table *table)
{
    const struct last_apply *last = &table->last_apply;

    return last->revision == table->revision && (last->state == UNDO_WATCHING || last->state == UNDO_DECIDED);
}

void last_apply_record(const struct apply *apply, uint64_t previous)
{
    const struct apply_command *document = &apply->command->apply;
    struct last_apply *last = &apply->table->last_apply;

    /* Only a document has a source. Other commands leave a record only if they are guarded. */
    if (apply->command->format < UNDO_FORMAT || (document->source[0] == '\0' && !document->is_watched)) {
        return;
    }
    if (!document->is_rollback) {
        *last = (struct last_apply){.revision = apply->table->revision,
                                    .previous = previous,
                                    .is_command = document->source[0] == '\0'};
        if (document->is_watched) {
            last->state = UNDO_WATCHING;
            last->watched = document->watched;
        }
    } else if (document->restores == last->previous) {
        last->state = UNDO_DONE;
    }
}

static bool can_follow(enum undo_state state, enum undo_state next)
{
    if (state == UNDO_WATCHING) {
        return next == UNDO_NONE || next == UNDO_DECIDED;
    }
    return next == UNDO_FAILED;
}

void last_apply_advance(const struct apply *apply)
{
    const struct undo_command *command = &apply->command->undo;
    struct last_apply *last = &apply->table->last_apply;

    if (!last_apply_is_open(apply->table) || command->revision != last->revision ||
        !can_follow(last->state, command->state)) {
        refuse(apply, OUTCOME_STALE, "the configuration was changed in the meantime");
        return;
    }
    last->state = command->state;
    if (command->state == UNDO_DECIDED) {
        TEXT_COPY(last->why, command->why);
        apply_add_simple_history_event(apply, HISTORY_UNDO, command->subject);
    } else if (command->state == UNDO_FAILED) {
        apply_add_simple_history_event(apply, HISTORY_UNDO_FAILED, command->subject);
    }
    apply_mark_table_changed(apply);
}
