/* Reviews whether the hosts have the units, interfaces and programs that a change names. A misspelt name
 * would otherwise stop a service that works. */

#include <ctype.h>
#include <string.h>

#include "api/problems/inventory.h"
#include "api/review/rules.h"
#include "base/included_programs.h"
#include "base/near.h"
#include "table/arbiter.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

/* An attribute that lists names which must exist on a VIP's owner. */
struct host_need
{
    uint32_t bit; /* of enum vip_set */
    enum inventory_list list;
    enum error_cause cause;
    const char *lack;   /* continues "no node of the VIP ..." */
    const char *remedy; /* what the user can do if the name is right */
};

static const struct host_need HOST_NEEDS[] = {
    {VIP_SET_UNIT, INVENTORY_UNITS, ERROR_UNIT_NOT_PERMITTED, "permits the unit",
     "create a file with the unit's name in " UNITS_PERMIT_DIR " on each node"},
    {VIP_SET_TRACK, INVENTORY_INTERFACES, ERROR_NO_INTERFACE, "has the interface",
     "create the interface first"},
};

#define INSTALL_PROGRAM "install an executable file in hooks-dir on each node"

static const struct host_need ATTACH_NEED = {VIP_SET_ATTACH, INVENTORY_PROGRAMS, ERROR_PROGRAM_NOT_INSTALLED,
                                             "can execute the program", INSTALL_PROGRAM};
static const struct host_need HOOK_NEED = {VIP_SET_HOOKS, INVENTORY_PROGRAMS, ERROR_PROGRAM_NOT_INSTALLED,
                                           "can execute the program", INSTALL_PROGRAM};

bool review_is_slot_serving(const struct review *review, int slot)
{
    const struct api_call *call = review->call;
    char why[API_EXPLANATION_SIZE];
    struct condition fault;

    return api_get_vip_state(call->view, slot, why) == VIP_HELD &&
           !serving_find_condition(review->table, slot, &fault) && !core_units_fail(call->core, slot);
}

bool review_is_vip_serving(const struct review *review, const struct vip_change *vip)
{
    return vip->slot != SLOT_NONE && vip->after.settings.enabled && review_is_slot_serving(review, vip->slot);
}

/* Returns whether all of the VIP's nodes are known to lack `name`. If so, *ret_similar is a similar name that
 * one of them has, or NULL. */
static bool do_all_nodes_lack(const struct review *review, const struct vip_change *vip,
                              enum inventory_list list, const char *name, const char **ret_similar)
{
    const struct shortage shortage = api_find_shortage(review->call, vip->nodes, list, name);

    *ret_similar = shortage.similar;
    return shortage_affects_all(&shortage, vip->nodes);
}

/* Objects at `level` if all nodes lack the name. `effect` continues "VIP NAME ...". */
static bool review_needed_name(struct review *review, const struct vip_change *vip,
                               const struct host_need *need, const char *name, enum objection_level level,
                               const char *effect)
{
    const char *similar = NULL;
    char suggestion[NEAR_HINT_SIZE];

    if (!do_all_nodes_lack(review, vip, need->list, name, &similar)) {
        return true;
    }
    if (level != OBJECTION_WARNS && review_get_result(review) == NULL) {
        return true; /* The table's own error is more precise. */
    }
    struct objection objection =
        make_vip_objection(vip, level, need->cause, attribute_find_by_bit(need->bit)->name);
    objection.hint = api_format(review->call, "%s, or use --force to do it anyway", need->remedy);
    objection.may_end_soon = true; /* The next report of a node may have the name. */
    return review_object(review, &objection, "VIP %s %s, because none of its nodes %s \"%s\"%s", vip->name,
                         effect, need->lack, name, near_hint(similar, '"', suggestion));
}

/* Reviews a name without which the VIP does not serve. */
static bool review_essential_name(struct review *review, const struct vip_change *vip,
                                  const struct host_need *need, const char *name)
{
    if (review_is_vip_serving(review, vip)) {
        return review_needed_name(review, vip, need, name, OBJECTION_REFUSES, "would stop serving");
    }
    if (need->bit == VIP_SET_TRACK && review->document == NULL) {
        return true; /* The reply has that warning in its key `warning`. */
    }
    return review_needed_name(review, vip, need, name, OBJECTION_WARNS, "cannot serve yet");
}

static bool review_need(struct review *review, const struct vip_change *vip, const struct host_need *need)
{
    const char *cursor = attribute_get_string(attribute_find_by_bit(need->bit), vip->texts);
    const char *before = "";
    char name[UNIT_NAME_SIZE];

    if (vip->slot != SLOT_NONE) {
        before = table_get_vip_string(review->table, &review->table->vips[vip->slot], need->bit);
    }
    while (units_parse_next_name(&cursor, name)) {
        if (!units_list_contains(before, name) && !review_essential_name(review, vip, need, name)) {
            return false;
        }
    }
    return true;
}

static bool review_attach_program(struct review *review, const struct vip_change *vip)
{
    const char *program = vip->after.settings.attach;

    if ((vip->changed & VIP_SET_ATTACH) == 0 || program[0] == '\0') {
        return true;
    }
    if (included_program_find(PURPOSE_PROVIDER, program) != nullptr) {
        return true;
    }
    return review_essential_name(review, vip, &ATTACH_NEED, program);
}

/* Returns the program that the VIP would run at `point`, which may be its group's, or "". */
static const char *get_hook_after_change(const struct vip_change *vip, enum hook_point point)
{
    if (vip->hooks[point].program[0] == '\0' && vip->group != NULL) {
        return vip->group->hooks[point].program;
    }
    return vip->hooks[point].program;
}

/* A hook that cannot be run stops nothing by itself, so only the loss of a hook that works is refused. */
static bool review_hook(struct review *review, const struct vip_change *vip, enum hook_point point)
{
    const struct hook *before = table_hook(review->table, &review->table->vips[vip->slot], point);
    const char *program = get_hook_after_change(vip, point);
    const char *similar = NULL;

    if (program[0] == '\0' || (before != NULL && streq(before->program, program)) ||
        !review_is_vip_serving(review, vip)) {
        return true;
    }
    if (before == NULL || do_all_nodes_lack(review, vip, INVENTORY_PROGRAMS, before->program, &similar)) {
        return review_needed_name(review, vip, &HOOK_NEED, program, OBJECTION_WARNS,
                                  FORMAT_TEMP("cannot run its %s hook yet", hook_point_text(point)));
    }
    return review_needed_name(review, vip, &HOOK_NEED, program, OBJECTION_REFUSES,
                              FORMAT_TEMP("would lose its %s hook", hook_point_text(point)));
}

bool review_host_needs_of_vip(struct review *review, const struct vip_change *vip)
{
    FOR_ALL(need, HOST_NEEDS) {
        if ((vip->changed & need->bit) != 0 && !review_need(review, vip, need)) {
            return false;
        }
    }
    for (enum hook_point point = 0; point < HOOK_POINTS_N && vip->slot != SLOT_NONE; point++) {
        if (!review_hook(review, vip, point)) {
            return false;
        }
    }
    return review_attach_program(review, vip);
}

/* Returns the keyword from which a program's name differs only in case or punctuation, or NULL. */
static const char *find_mistyped_arbiter_keyword(const char *program)
{
    static const char *const KEYWORDS[] = {"auto", "gateway", "none", "unset"};
    char letters[HOOK_PROGRAM_SIZE] = "";
    size_t len = 0;

    for (; *program != '\0'; program++) {
        if (isalnum((unsigned char)*program)) {
            letters[len++] = (char)tolower((unsigned char)*program);
        }
    }
    FOR_ALL(keyword, KEYWORDS) {
        if (streq(*keyword, letters)) {
            return *keyword;
        }
    }
    return NULL;
}

static bool is_program_on_any_node(const struct review *review, const char *program)
{
    FOR_NODES(node, review->table) {
        struct inventory inventory;

        if (api_get_inventory(review->call, node, INVENTORY_PROGRAMS, &inventory) &&
            inventory_contains(&inventory, program)) {
            return true;
        }
    }
    return false;
}

bool review_arbiter(struct review *review)
{
    static const struct objection MISTYPED = {
        .level = OBJECTION_REFUSES,
        .cause = ERROR_UNSAFE,
        .section = "settings",
        .attribute = "arbiter",
        .hint = "if you mean a program of that name, install it in hooks-dir first, or use --force",
    };
    static const struct objection MISSING = {
        .level = OBJECTION_WARNS,
        .cause = ERROR_PROGRAM_NOT_INSTALLED,
        .section = "settings",
        .attribute = "arbiter",
    };
    const struct settings *settings = review_get_settings(review);
    const char *program = settings->arbiter;

    if (!arbiter_is_named(settings) || streq(program, review->table->settings.arbiter)) {
        return true;
    }
    const char *keyword = find_mistyped_arbiter_keyword(program);
    if ((keyword != NULL && streq(keyword, program)) ||
        included_program_find(PURPOSE_ARBITER, program) != nullptr ||
        is_program_on_any_node(review, program)) {
        return true;
    }
    if (keyword == NULL) {
        return review->offline_errors != NULL ||
               review_object(
                   review, &MISSING,
                   "no node has the arbiter \"%s\" in hooks-dir yet; without it, the failure of either node "
                   "of a pair takes all exclusive VIPs down",
                   program);
    }
    return review_object(
        review, &MISTYPED,
        "the arbiter \"%s\" is neither a keyword nor an installed program; did you mean \"%s\"?", program,
        keyword);
}
