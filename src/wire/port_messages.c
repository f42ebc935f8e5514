/* Encodes and parses the probes and verdicts of ports. See port_messages.h. */

#include "wire/port_messages.h"

const struct value *port_probe_message_encode(const struct port_probe_message *message,
                                              struct value_arena *arena)
{
    return value_row(arena, "at %s, udp %d, asked_ms %ju, result %u", ENDPOINT_TEXT(&message->at),
                     message->is_udp, message->asked_ms, message->result);
}

bool port_probe_message_parse(const struct value *args, struct port_probe_message *ret)
{
    uint64_t result = value_get_uint(args, "result", UINT64_MAX);
    struct endpoint at;

    if (result > UINT8_MAX || endpoint_parse(value_get_string(args, "at", ""), &at) != 0) {
        return false;
    }
    *ret = (struct port_probe_message){.at = at,
                                       .is_udp = value_get_bool(args, "udp", false),
                                       .asked_ms = value_get_uint(args, "asked_ms", 0),
                                       .result = (uint8_t)result};
    return true;
}

const struct value *port_updates_encode(const struct port_update *updates, size_t n,
                                        struct value_arena *arena)
{
    struct value *rows = value_array(arena);

    FOR_FIRST(update, updates, n) {
        value_push(arena, rows,
                   value_row(arena,
                             "vip %u, moved %ju, port %u, udp %d?, sign %u?, facts %u?, impact %u?, "
                             "since_arrival %d?, ends_trial %d?, forgotten %d?",
                             update->vip, update->moved, update->number, update->is_udp, update->sign,
                             update->facts, update->impact, update->fails_since_arrival, update->ends_trial,
                             update->is_forgotten));
    }
    return value_row(arena, "updates %p", rows);
}

static bool parse_update(const struct value *row, struct port_update *ret)
{
    uint64_t vip = value_get_uint(row, "vip", VIPS_MAX);
    uint64_t number = value_get_uint(row, "port", 0);
    uint64_t sign = value_get_uint(row, "sign", PORT_SIGN_NONE);
    uint64_t facts = value_get_uint(row, "facts", 0);
    uint64_t impact = value_get_uint(row, "impact", PORT_IMPACT_NONE);

    if (vip >= VIPS_MAX || number == 0 || number > UINT16_MAX) {
        return false;
    }
    if (sign >= PORT_SIGNS_N || facts > PORT_FACTS_ALL || impact > PORT_IMPACT_OUTAGE) {
        return false;
    }
    *ret = (struct port_update){.moved = value_get_uint(row, "moved", 0),
                                .vip = (uint16_t)vip,
                                .number = (uint16_t)number,
                                .is_udp = value_get_bool(row, "udp", false),
                                .sign = (enum port_sign)sign,
                                .facts = (uint8_t)facts,
                                .impact = (enum port_impact)impact,
                                .fails_since_arrival = value_get_bool(row, "since_arrival", false),
                                .ends_trial = value_get_bool(row, "ends_trial", false),
                                .is_forgotten = value_get_bool(row, "forgotten", false)};
    return true;
}

unsigned port_updates_parse(const struct value *args, struct port_update ret[PORT_UPDATES_MAX])
{
    unsigned n = 0;

    FOR_ITEMS(row, value_get(args, "updates")) {
        if (n < PORT_UPDATES_MAX && parse_update(row, &ret[n])) {
            n++;
        }
    }
    return n;
}
