/* Stores the alerts as a COMMAND_DELIVERY, which has the alerts and the receivers. See lost_alerts.h. */

#include "daemon/cluster/lost_alerts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "wire/command.h"

#define STORE_KEY "lost-alerts"
#define SCRATCH_BYTES (2 * sizeof(struct lost_alerts))

static void remove_resolved_alerts(struct lost_alerts *lost)
{
    uint32_t n_kept = 0;

    FOR_FIRST(alert, lost->items, lost->n) {
        if (alert_is_announced(alert)) {
            lost->items[n_kept] = *alert;
            n_kept++;
        }
    }
    lost->n = n_kept;
}

/* Returns 0 or a negative errno. If the alerts are too long for the store, the last ones are left out. */
static int encode_alerts(const struct lost_alerts *lost, void *ret, size_t *ret_len)
{
    struct command command = {
        .type = COMMAND_DELIVERY,
        .format = FORMAT_FIRST_PEER,
        .delivery = {.n_items = RECEIVERS_MAX, .n_alerts = lost->n, .alerts = lost->items},
    };

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        command.delivery.items[slot].created = lost->receivers[slot];
    }
    int err = command_encode(&command, ret, STORE_VALUE_MAX, ret_len);
    while (err == -ENOBUFS && command.delivery.n_alerts > 0) {
        command.delivery.n_alerts--;
        err = command_encode(&command, ret, STORE_VALUE_MAX, ret_len);
    }
    return err;
}

void lost_alerts_store(struct storage *storage, struct lost_alerts *lost)
{
    AUTO_FREE void *bytes = daemon_alloc(STORE_VALUE_MAX);
    size_t len = 0;

    remove_resolved_alerts(lost);
    int err = encode_alerts(lost, bytes, &len);
    if (err == 0) {
        err = store_set(storage_store(storage), STORE_KEY, bytes, len);
    }
    /* After an error, an alert gets no resolution, or gets it twice. */
    (void)log_error(LOG_STORE, "the alerts that await a resolution cannot be stored", err);
}

void lost_alerts_keep(struct storage *storage, const struct table *table)
{
    AUTO_FREE struct lost_alerts *lost = daemon_alloc(sizeof *lost);

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        lost->receivers[slot] = table->receivers[slot].created;
    }
    lost->n = table->alerts.n;
    memcpy(lost->items, table->alerts.items, lost->n * sizeof lost->items[0]);
    remove_resolved_alerts(lost);
    if (lost->n > 0) {
        lost_alerts_store(storage, lost);
    }
}

struct lost_alerts *lost_alerts_load(struct storage *storage)
{
    AUTO_FREE void *bytes = daemon_alloc(STORE_VALUE_MAX);
    size_t len = 0;

    if (store_get(storage_store(storage), STORE_KEY, bytes, STORE_VALUE_MAX, &len) != 0) {
        return NULL; /* This node has never lost an alert. */
    }
    AUTO_FREE void *scratch = daemon_alloc(SCRATCH_BYTES);
    struct command command;
    int err = command_decode(bytes, len, scratch, SCRATCH_BYTES, &command);
    if (log_error(LOG_STORE, "the alerts that await a resolution cannot be read", err) != 0) {
        return NULL;
    }
    if (command.type != COMMAND_DELIVERY || command.delivery.n_alerts == 0) {
        return NULL;
    }
    struct lost_alerts *lost = daemon_alloc(sizeof *lost);
    for (uint32_t slot = 0; slot < command.delivery.n_items; slot++) {
        lost->receivers[slot] = command.delivery.items[slot].created;
    }
    lost->n = command.delivery.n_alerts;
    memcpy(lost->items, command.delivery.alerts, lost->n * sizeof lost->items[0]);
    return lost;
}
