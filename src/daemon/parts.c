/* Memory and handles of the daemon's parts, which last as long as the node: no part frees or closes them itself. */

#include <stdlib.h>

#include "base/log.h"
#include "base/loop.h"
#include "daemon/daemon.h"

void *parts_memory(struct daemon *d, size_t size)
{
    void *memory = d->n_parts < LENGTH(d->parts) ? calloc(1, size) : NULL;
    if (!memory) { /* at the start, when this run holds nothing */
        log_write(LOG_FATAL, "what=\"no memory\"");
        log_stop();
        _Exit(1);
    }
    d->parts[d->n_parts++] = memory;
    return memory;
}

void parts_handle(struct daemon *d, void *handle, void *data)
{
    if (d->n_handles == LENGTH(d->handles)) {
        abort();
    }
    d->handles[d->n_handles] = handle;
    d->handles[d->n_handles++]->data = data;
}

void timer_open(struct daemon *d, uv_timer_t *timer, void *data)
{
    (void)uv_timer_init(&d->loop, timer); /* cannot fail */
    parts_handle(d, timer, data);
}

void idle_open(struct daemon *d, uv_idle_t *idle)
{
    (void)uv_idle_init(&d->loop, idle);
    parts_handle(d, idle, d);
}

void parts_close(struct daemon *d)
{
    while (d->n_handles > 0) {
        uv_close(d->handles[--d->n_handles], NULL);
    }
}

void parts_free(struct daemon *d)
{
    while (d->n_parts > 0) {
        free(d->parts[--d->n_parts]);
    }
}
