/* ACT_LOG: what the core reports to people. A message has the name of a node, unless FIELDS says otherwise. */

#include "daemon/vip/kernel.h"

#include "base/big_endian.h"

enum fields
{
    OF_NODE = 0,
    OF_VIP,
    OF_MOVE,
    OF_HOST, /* another host that has or announces the VIP's address */
    OF_REFUSAL,
    OF_TERM,
    OF_CLOCK,
    OF_CHECK,
    OF_STEP,
    OF_FENCE,
};

static const enum fields FIELDS[LOG_IDS_N] = {
    [LOG_HOLD] = OF_VIP, [LOG_DROP] = OF_VIP, [LOG_READD] = OF_VIP, [LOG_INTRUDER] = OF_VIP,
    [LOG_FENCE] = OF_FENCE,
    [LOG_MOVE] = OF_MOVE,
    [LOG_LEADER] = OF_TERM, [LOG_FOLLOWER] = OF_TERM,
    [LOG_FOREIGN] = OF_HOST, [LOG_TAKEN] = OF_HOST, [LOG_DEFENDED] = OF_HOST, [LOG_YIELDED] = OF_HOST, [LOG_CONFLICT_END] = OF_HOST,
    [LOG_VIP_REFUSED] = OF_REFUSAL,
    [LOG_CLOCK_STEADY] = OF_CLOCK, [LOG_CLOCK_SLEWED] = OF_CLOCK, [LOG_CLOCK_UNFIT] = OF_CLOCK,
    [LOG_CHECK_FAILS] = OF_CHECK, [LOG_CHECK_PASSES] = OF_CHECK,
    [LOG_MAINTENANCE] = OF_STEP,
};

static void note_intruder(struct daemon *d, const struct vip *vip)
{
    TEXT_COPY(d->intruder.dev, kernel_dev_of(d, &vip->address.addr));
    d->intruder.family = vip->address.addr.family;
    d->intruder.at_ms = daemon_wall_ms();
    TEXT_PRINT(d->intruder.what, "%s, the address of VIP %s, on %s", ADDR_TEXT(&vip->address.addr), vip->name, d->intruder.dev);
}

static void write_about_vip(const struct vip *vip, enum log_id id, enum fields fields, const char *node, uint64_t value)
{
    char more[128] = "";
    uint8_t mac[MAC_SIZE];

    big_endian_put(mac, value, MAC_SIZE);
    if (fields == OF_MOVE) {
        TEXT_PRINT(more, " to=%s reason=%s", node, reason_text((enum reason)value));
    } else if (fields == OF_HOST) {
        TEXT_PRINT(more, " mac=%s", MAC_TEXT(mac));
    } else if (fields == OF_REFUSAL) {
        TEXT_PRINT(more, " error=\"%s\"", strerror((int)value));
    }
    log_write(id, "vip=%s address=%s%s", vip->name, PREFIX_TEXT(&vip->address), more);
}

void core_log_write(struct daemon *d, const struct action *action)
{
    enum log_id id = action->log.id;
    enum fields fields = FIELDS[id];
    const char *node = action->log.node >= 0 && action->log.node < NODES_MAX ? d->table->nodes[action->log.node].name : "-";
    uint64_t value = action->log.value;

    d->metrics.leases_lost += id == LOG_LEASE_LOST;
    if (id == LOG_INTRUDER) {
        note_intruder(d, &d->table->vips[action->log.vip]);
    }
    switch (fields) {
    case OF_VIP:
    case OF_MOVE:
    case OF_HOST:
    case OF_REFUSAL:
        if (id != LOG_READD || !d->stopping) { /* kernel_release() removes the addresses itself */
            write_about_vip(&d->table->vips[action->log.vip], id, fields, node, value);
        }
        break;
    case OF_TERM:
    case OF_CLOCK:
        log_write(id, "%s=%ju", fields == OF_TERM ? "term" : "ppm", value);
        break;
    case OF_CHECK:
        api_metrics_check(&d->metrics, d->table, (int)value)->changes++;
        log_write(id, "check=%s why=\"%s\"", d->table->checks[value].spec.name, LOG_QUOTED(d->checks[value].detail));
        break;
    case OF_STEP:
        log_write(value == STEP_FAILED ? LOG_MAINTENANCE_FAILED : id, "node=%s step=%s", node, step_state_text((enum step_state)value));
        break;
    case OF_FENCE:
        log_write(id, "node=%s moves=%ju", node, value);
        break;
    case OF_NODE:
        log_write(id, "node=%s", node);
    }
}
