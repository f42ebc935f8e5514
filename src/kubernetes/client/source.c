/* The order of lists and watches. See source.h. */

#include "kubernetes/client/source.h"

#include "base/backoff.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

/* A watch from a version that the server does not have yet stays silent, so only a list reveals that. */
#define LIST_INTERVAL_MS (10 * 60 * 1000)
#define WATCH_INTERVAL_MIN_MS 1000
#define HEALTHY_WATCH_MS 10000

static const struct backoff RETRIES = {.first_ms = 500, .max_delay_ms = 8000};

void source_init(struct source *source, struct api *api, const struct object_kind *kind, const char *path)
{
    *source = (struct source){.cache.kind = kind, .api = api, .path = must_copy(path)};
}

void source_invalidate(struct source *source)
{
    api_end_watch(source->watch);
    source->watch = NULL;
    source->is_current = false;
}

void source_clear(struct source *source)
{
    source_invalidate(source);
    cache_clear(&source->cache);
    free(source->path);
}

static void back_off(struct source *source, const char *verb, const char *error)
{
    say("cannot %s the %ss, so nothing is changed: %s", verb, source->cache.kind->name, error);
    source_invalidate(source);
    source->n_failures++;
    source->next_request_ms = clock_boot_ms() + backoff_delay_ms(RETRIES, source->n_failures);
}

static void collect_ended_watch(struct source *source)
{
    if (clock_boot_ms() > source->watch_begun_ms + HEALTHY_WATCH_MS) {
        source->n_failures = 0;
    }
    switch (api_get_watch_state(source->watch)) {
    case WATCH_RUNNING:
        break;
    case WATCH_ENDED:
        api_end_watch(source->watch);
        source->watch = NULL;
        source->next_request_ms = source->watch_begun_ms + WATCH_INTERVAL_MIN_MS;
        break;
    case WATCH_FAILED:
        back_off(source, "watch", api_get_watch_error(source->watch));
        break;
    }
}

static void list_objects(struct source *source)
{
    uint64_t begun_ms = clock_boot_ms();

    if (!api_list(source->api, source->path, &source->cache)) {
        back_off(source, "list", api_get_error(source->api));
        return;
    }
    source->is_current = true;
    source->n_lists++;
    source->listed_ms = clock_boot_ms();
    source->list_duration_ms = source->listed_ms - begun_ms;
}

void source_advance(struct source *source)
{
    if (source->watch != NULL) {
        collect_ended_watch(source);
    }
    if (source->is_current && clock_boot_ms() > source->listed_ms + LIST_INTERVAL_MS) {
        source_invalidate(source);
    }
    if (source->watch != NULL || clock_boot_ms() < source->next_request_ms || api_is_paused(source->api)) {
        return;
    }
    if (!source->is_current) {
        list_objects(source);
    }
    if (source->is_current) {
        source->watch = api_begin_watch(source->api, source->path, &source->cache);
        source->watch_begun_ms = clock_boot_ms();
    }
}
