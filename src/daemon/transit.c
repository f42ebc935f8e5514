/* Clients behind this host, like containers, go on with their connections when a VIP of services comes here (io/balance/transit.c). */

#include <stdio.h>

#include "base/log.h"
#include "daemon/services_private.h"

static void adopt(void *ud)
{
    struct services *s = ud;
    int r = balance_adopt(s->balance);
    snprintf(s->adopted, sizeof s->adopted, "%s", r ? balance_error() : "");
}

static void on_adopted(void *ud)
{
    const struct services *s = ud;
    if (s->adopted[0]) {
        log_write(LOG_SERVICES, "why=\"%s\"", s->adopted);
    }
}

void transit_look(struct daemon *d)
{
    struct services *s = d->services;
    if (!balance_has_arrivals(s->balance) || (!s->adopter && worker_start(&s->adopter, &d->loop))) {
        return; /* without a thread: the next turn */
    }
    if (worker_is_free(s->adopter)) {
        worker_run(s->adopter, adopt, on_adopted, s);
    }
}

void transit_stop(struct services *s)
{
    worker_stop(s->adopter);
    s->adopter = NULL;
}
