/* ACT_LOG: what the core reports to people. A row for each message says which one of the log it is, and which fields it has. */

#include "daemon/daemon.h"

#include <string.h>

#include "base/big_endian.h"
#include "base/log.h"

enum fields
{
    OF_NODE,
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

static const struct
{
    enum log_id id;
    enum fields fields;
} MESSAGES[] = {
    [LOG_CORE_LEASE_GAINED] = {LOG_LEASE_GAINED, OF_NODE},
    [LOG_CORE_LEASE_LOST] = {LOG_LEASE_LOST, OF_NODE},
    [LOG_CORE_HOLD] = {LOG_HOLD, OF_VIP},
    [LOG_CORE_DROP] = {LOG_DROP, OF_VIP},
    [LOG_CORE_FENCE] = {LOG_FENCE, OF_FENCE},
    [LOG_CORE_CLEAR] = {LOG_CLEAR, OF_NODE},
    [LOG_CORE_ADMIT] = {LOG_ADMIT, OF_NODE},
    [LOG_CORE_MOVE] = {LOG_MOVE, OF_MOVE},
    [LOG_CORE_LEADER] = {LOG_LEADER, OF_TERM},
    [LOG_CORE_FOLLOWER] = {LOG_FOLLOWER, OF_TERM},
    [LOG_CORE_MISSING] = {LOG_MISSING, OF_NODE},
    [LOG_CORE_HEARD] = {LOG_HEARD, OF_NODE},
    [LOG_CORE_FOREIGN] = {LOG_FOREIGN, OF_HOST},
    [LOG_CORE_READD] = {LOG_READD, OF_VIP},
    [LOG_CORE_INTRUDER] = {LOG_INTRUDER, OF_VIP},
    [LOG_CORE_TAKEN] = {LOG_TAKEN, OF_HOST},
    [LOG_CORE_DEFENDED] = {LOG_DEFENDED, OF_HOST},
    [LOG_CORE_YIELDED] = {LOG_YIELDED, OF_HOST},
    [LOG_CORE_CONFLICT_END] = {LOG_CONFLICT_END, OF_HOST},
    [LOG_CORE_REFUSED] = {LOG_VIP_REFUSED, OF_REFUSAL},
    [LOG_CORE_CLOCK_STEADY] = {LOG_CLOCK_STEADY, OF_CLOCK},
    [LOG_CORE_CLOCK_SLEWED] = {LOG_CLOCK_SLEWED, OF_CLOCK},
    [LOG_CORE_CLOCK_UNFIT] = {LOG_CLOCK_UNFIT, OF_CLOCK},
    [LOG_CORE_LISTED] = {LOG_LISTED, OF_NODE},
    [LOG_CORE_VOTER] = {LOG_VOTER, OF_NODE},
    [LOG_CORE_UNLISTED] = {LOG_UNLISTED, OF_NODE},
    [LOG_CORE_REMOVED] = {LOG_REMOVED, OF_NODE},
    [LOG_CORE_CHECK_FAILS] = {LOG_CHECK_FAILS, OF_CHECK},
    [LOG_CORE_CHECK_PASSES] = {LOG_CHECK_PASSES, OF_CHECK},
    [LOG_CORE_DISK_LATE] = {LOG_DISK_LATE, OF_NODE},
    [LOG_CORE_DISK_WELL] = {LOG_DISK_WELL, OF_NODE},
    [LOG_CORE_DISK_DEAD] = {LOG_DISK_DEAD, OF_NODE},
    [LOG_CORE_MAINTENANCE] = {LOG_MAINTENANCE, OF_STEP},
    [LOG_CORE_MAINTENANCE_LOST] = {LOG_MAINTENANCE_LOST, OF_NODE},
};

static const char *node_name(const struct daemon *d, int slot)
{
    return slot >= 0 && slot < NODES_MAX ? d->table->nodes[slot].name : "-";
}

static void write_about_vip(const struct daemon *d, enum log_id id, enum fields fields, const struct action *action)
{
    const struct vip *vip = &d->table->vips[action->log.vip];
    uint64_t value = action->log.value;
    char address[PREFIX_TEXT_MAX];

    prefix_format(&vip->address, address);
    if (fields == OF_MOVE) {
        log_write(id, "vip=%s address=%s to=%s reason=%s", vip->name, address, node_name(d, action->log.node), reason_text((enum reason)value));
    } else if (fields == OF_HOST) {
        uint8_t mac[MAC_SIZE];
        char host[MAC_TEXT_SIZE];

        big_endian_put(mac, value, MAC_SIZE);
        log_write(id, "vip=%s address=%s mac=%s", vip->name, address, mac_format(mac, host));
    } else if (fields == OF_REFUSAL) {
        log_write(id, "vip=%s address=%s error=\"%s\"", vip->name, address, strerror((int)value));
    } else {
        log_write(id, "vip=%s address=%s", vip->name, address);
    }
}

static void write_message(const struct daemon *d, enum log_id id, enum fields fields, const struct action *action)
{
    const char *node = node_name(d, action->log.node);
    uint64_t value = action->log.value;
    char why[LOG_QUOTED_SIZE];

    switch (fields) {
    case OF_VIP:
    case OF_MOVE:
    case OF_HOST:
    case OF_REFUSAL:
        write_about_vip(d, id, fields, action);
        break;
    case OF_TERM:
        log_write(id, "term=%llu", (unsigned long long)value);
        break;
    case OF_CLOCK:
        log_write(id, "ppm=%llu", (unsigned long long)value);
        break;
    case OF_CHECK:
        log_write(id, "check=%s why=\"%s\"", d->table->checks[value].spec.name, log_quoted(health_detail(d, (int)value), why));
        break;
    case OF_STEP:
        log_write(value == STEP_FAILED ? LOG_MAINTENANCE_FAILED : id, "node=%s step=%s", node, step_state_text((enum step_state)value));
        break;
    case OF_FENCE:
        log_write(id, "node=%s moves=%llu", node, (unsigned long long)value);
        break;
    case OF_NODE:
        log_write(id, "node=%s", node);
        break;
    }
}

static void note_intruder(struct daemon *d, int slot)
{
    const struct vip *vip = &d->table->vips[slot];
    char text[ADDR_TEXT_MAX];

    snprintf(d->intruder.dev, sizeof d->intruder.dev, "%s", netlink_dev_of(d->netlink, &vip->address.addr));
    d->intruder.family = vip->address.addr.family;
    d->intruder.at_ms = daemon_wall_ms();
    snprintf(d->intruder.what, sizeof d->intruder.what, "%s, the address of VIP %s, on %s", addr_format(&vip->address.addr, text), vip->name, d->intruder.dev);
}

void core_log_write(struct daemon *d, const struct action *action)
{
    enum log_id id = MESSAGES[action->log.id].id;

    if (id == LOG_LEASE_LOST) {
        d->metrics.leases_lost++;
    } else if (id == LOG_CHECK_FAILS || id == LOG_CHECK_PASSES) {
        api_metrics_check(&d->metrics, d->table, (int)action->log.value)->changes++;
    } else if (id == LOG_INTRUDER) {
        note_intruder(d, action->log.vip);
    }
    if (id != LOG_READD || !d->stopping) { /* kernel_release() removes the addresses itself */
        write_message(d, id, MESSAGES[action->log.id].fields, action);
    }
}
