/* Makes the VIPs of the draft stateless, as far as a cluster allows that (table/stateless.h). */

#include "import/import_private.h"

/* Returns an array that says for each group whether one of its VIPs has a unit. */
static const bool *find_groups_with_units(struct import *import)
{
    const struct draft *draft = &import->draft;
    bool *has_units = arena_alloc(&import->arena, (draft->n_groups + 1) * sizeof *has_units);

    FOR_FIRST(vip, draft->vips, draft->n_vips) {
        if (vip->group != DRAFT_NO_GROUP && vip->n_units > 0) {
            has_units[vip->group] = true;
        }
    }
    return has_units;
}

void draft_make_vips_stateless(struct import *import)
{
    const bool *group_has_units = find_groups_with_units(import);

    /* An import creates neither role checks nor attach programs, so only units can be in the way. */
    FOR_FIRST(vip, import->draft.vips, import->draft.n_vips) {
        if (vip->n_units > 0) {
            import_add_note(import, IMPORT_NOTE, vip->at, vip->name,
                            "the VIP stays exclusive, because its units must run on only one node");
        } else if (vip->group != DRAFT_NO_GROUP && group_has_units[vip->group]) {
            import_add_note(import, IMPORT_NOTE, vip->at, vip->name,
                            "the VIP stays exclusive, because another VIP of its group has units");
        } else {
            vip->is_stateless = true;
        }
    }
}
