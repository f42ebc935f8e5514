/* Translates the requests that pause and resume VIPs. See vip_pause.h. */

#include "api/dispatch/vip_pause.h"

#include "api/api.h"
#include "api/dispatch/command.h"
#include "api/request/argument.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "ownership/leader/pauses.h"
#include "wire/value.h"

constexpr uint32_t PAUSE_MIN_LENGTH_MS = 1000;

/* Returns the length that the request asks for, or 0 after rejecting the request. */
static uint32_t read_length_ms(const struct api_call *call)
{
    const struct value *given = api_get_arg(call, "for_ms");
    uint64_t length_ms = given != nullptr ? value_as_uint(given, 0) : PAUSE_DEFAULT_MS;

    if (length_ms < PAUSE_MIN_LENGTH_MS || length_ms > PAUSE_MAX_LENGTH_MS) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "to prolong a pause, repeat the command",
                   "a pause lasts from 1s to 24h");
        return 0;
    }
    return (uint32_t)length_ms;
}

/* Marks the named VIPs in the set `ret`, and their groups in `ret_groups`. Returns false after rejecting the
 * request. */
static bool mark_named_vips(const struct api_call *call, uint64_t *ret, bool ret_groups[GROUPS_MAX])
{
    const struct value *first = api_get_vips_arg(call, API_VIPS_MAX);

    for (const struct value *named = first; named != nullptr; named = named->next) {
        int slot = api_resolve_vip(call, value_as_string(named, ""));
        if (slot == SLOT_NONE) {
            return false;
        }
        bitset_assign(ret, slot, true);
        if (call->table->vips[slot].group != SLOT_NONE) {
            ret_groups[call->table->vips[slot].group] = true;
        }
    }
    return first != nullptr;
}

bool api_pause_or_resume_vips(const struct api_call *call, struct command *command)
{
    struct pause_command pause = {.clock_ms = pauses_read_clock_ms(call->core, call->now),
                                  .vips = call->scratch->slots};
    uint64_t named[VIPS_MAX / 64] = {};
    bool groups[GROUPS_MAX] = {};

    if (streq(call->request->op, "vip.pause")) {
        pause.length_ms = read_length_ms(call);
        if (pause.length_ms == 0) {
            return false;
        }
    }
    if (!mark_named_vips(call, named, groups)) {
        return false;
    }
    /* A group moves as one, so a check of any other member would move the paused VIP. */
    FOR_VIPS(slot, vip, call->table) {
        bool is_meant = bitset_test(named, slot) || (vip->group != SLOT_NONE && groups[vip->group]);

        if (is_meant && (pause.length_ms != 0 || vip_is_paused(vip))) {
            call->scratch->slots[pause.n_vips] = (uint16_t)slot;
            pause.n_vips++;
        }
    }
    command->type = COMMAND_PAUSE;
    command->pause = pause;
    return true;
}
