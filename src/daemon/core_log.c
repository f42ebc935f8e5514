#include "daemon/core_log.h"

#include <string.h>

#include "base/big_endian.h"

/* The fields that follow a message's text. */
enum log_fields
{
    FIELDS_NODE = 0,
    FIELDS_VIP,
    FIELDS_MOVE,
    FIELDS_CONFLICT, /* a VIP, and the MAC address of the other host that has its address */
    FIELDS_REFUSAL,  /* a VIP, and the kernel's error */
    FIELDS_TERM,
    FIELDS_CLOCK,
    FIELDS_CHECK,
    FIELDS_MAINTENANCE_STEP,
    FIELDS_FENCED_NODE,
};

/* The fields of each log message. A message that is not listed here gets FIELDS_NODE, a node's name. */
static const enum log_fields FIELDS_OF_MESSAGE[LOG_IDS_N] = {
    [LOG_HOLD] = FIELDS_VIP,
    [LOG_DROP] = FIELDS_VIP,
    [LOG_READD] = FIELDS_VIP,
    [LOG_INTRUDER] = FIELDS_VIP,
    [LOG_FENCE] = FIELDS_FENCED_NODE,
    [LOG_MOVE] = FIELDS_MOVE,
    [LOG_LEADER] = FIELDS_TERM,
    [LOG_FOLLOWER] = FIELDS_TERM,
    [LOG_FOREIGN] = FIELDS_CONFLICT,
    [LOG_TAKEN] = FIELDS_CONFLICT,
    [LOG_LINK_TAKE] = FIELDS_VIP,
    [LOG_LINK_YIELD] = FIELDS_CONFLICT,
    [LOG_RIVAL] = FIELDS_CONFLICT,
    [LOG_DEFENDED] = FIELDS_CONFLICT,
    [LOG_YIELDED] = FIELDS_CONFLICT,
    [LOG_CONFLICT_END] = FIELDS_CONFLICT,
    [LOG_VIP_REFUSED] = FIELDS_REFUSAL,
    [LOG_CLOCK_STEADY] = FIELDS_CLOCK,
    [LOG_CLOCK_SLEWED] = FIELDS_CLOCK,
    [LOG_CLOCK_UNFIT] = FIELDS_CLOCK,
    [LOG_CHECK_FAILS] = FIELDS_CHECK,
    [LOG_CHECK_PASSES] = FIELDS_CHECK,
    [LOG_MAINTENANCE] = FIELDS_MAINTENANCE_STEP,
};

/* These macros give the format and the values of the fields with which a message about a VIP begins. */
#define VIP_FORMAT "vip=%s address=%s"
#define VIP_VALUES(vip) (vip).name, PREFIX_TEXT(&(vip).address)

static void write_message(const struct modules *modules, const struct action *action)
{
    const struct table *table = modules->vip_context->table;
    enum log_id id = action->log.id;
    uint64_t value = action->log.value;
    bool has_node = action->log.node >= 0 && action->log.node < NODES_MAX;
    const char *node = has_node ? table->nodes[action->log.node].name : "-";
    uint8_t mac[MAC_SIZE];

    switch (FIELDS_OF_MESSAGE[id]) {
    case FIELDS_NODE:
        log_write(id, "node=%s", node);
        break;
    case FIELDS_VIP:
        log_write(id, VIP_FORMAT, VIP_VALUES(table->vips[action->log.vip]));
        break;
    case FIELDS_MOVE:
        log_write(id, VIP_FORMAT " to=%s reason=%s", VIP_VALUES(table->vips[action->log.vip]), node,
                  reason_text((enum reason)value));
        break;
    case FIELDS_CONFLICT:
        big_endian_put(mac, value, MAC_SIZE);
        log_write(id, VIP_FORMAT " mac=%s", VIP_VALUES(table->vips[action->log.vip]), MAC_TEXT(mac));
        break;
    case FIELDS_REFUSAL:
        log_write(id, VIP_FORMAT " error=\"%s\"", VIP_VALUES(table->vips[action->log.vip]),
                  strerror((int)value));
        break;
    case FIELDS_TERM:
        log_write(id, "term=%ju", value);
        break;
    case FIELDS_CLOCK:
        log_write(id, "ppm=%ju", value);
        break;
    case FIELDS_CHECK:
        api_get_check_counters(modules->context->metrics, table, (int)value)->changes++;
        log_write(id, "check=%s why=\"%s\"", table->checks[value].spec.name,
                  health_results(modules->health)[value].detail);
        break;
    case FIELDS_MAINTENANCE_STEP:
        log_write(value == STEP_FAILED ? LOG_MAINTENANCE_FAILED : id, "node=%s step=%s", node,
                  step_state_text((enum step_state)value));
        break;
    case FIELDS_FENCED_NODE:
        log_write(id, "node=%s moves=%ju", node, value);
        break;
    }
}

void core_log_write(const struct modules *modules, const struct action *action)
{
    const struct context *context = modules->vip_context;

    if (action->log.id == LOG_READD && context_is_stopping(context)) {
        return; /* The address has vanished because kernel_release_all_vips() removed it. */
    }
    if (action->log.id == LOG_LEASE_LOST) {
        context->metrics->leases_lost++;
    }
    if (action->log.id == LOG_INTRUDER) {
        kernel_note_intruder(modules->kernel, &context->table->vips[action->log.vip]);
    }
    write_message(modules, action);
}
