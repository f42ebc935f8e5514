/* Writes Events. See events.h. */

#include "kubernetes/client/events.h"

#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define MESSAGE_SIZE 1000
#define REPEAT_AFTER_MS (30 * 60 * 1000) /* The API server normally keeps an event for an hour. */
#define FORGET_AFTER_PASSES 5

struct posted_warning
{
    uint64_t posted_ms;
    uint64_t pass; /* the last one that has had this Warning */
    char key[];
};

static bool post_event(struct events *events, const struct object *object, const char *type,
                       const char *reason, const char *message)
{
    AUTO_FREE char *path = must_format("/api/v1/namespaces/%s/events", object->namespace);
    AUTO_FREE char *prefix = must_format("%.200s-", object->name);
    char printable[MESSAGE_SIZE];
    char now[CLOCK_TIMESTAMP_SIZE];

    TEXT_COPY(printable, message);
    say_make_printable(printable);
    clock_format_timestamp(now);
    AUTO_JSON json_t *involved =
        json_pack("{s:s, s:s, s:s, s:s, s:s}", "apiVersion", "v1", "kind", object->kind->name, "namespace",
                  object->namespace, "name", object->name, "uid", object->uid);
    AUTO_JSON json_t *event = must_exist(
        json_pack("{s:s, s:s, s:{s:s}, s:O, s:s, s:s, s:s, s:{s:s, s:s}, s:s, s:s, s:i}", "apiVersion", "v1",
                  "kind", "Event", "metadata", "generateName", prefix, "involvedObject", involved, "type",
                  type, "reason", reason, "message", printable, "source", "component", "vipd", "host",
                  events->node, "firstTimestamp", now, "lastTimestamp", now, "count", 1));

    say("%s %s/%s: %s: %s", object->kind->name, object->namespace, object->name, reason, printable);
    int status = api_call(events->api, "POST", path, event, NULL);
    if (!api_is_success(status)) {
        say("cannot post an event: %s", api_get_error(events->api));
    }
    /* A namespace that is being deleted refuses events for good. */
    return api_is_success(status) || api_is_refusal(status);
}

bool events_post_normal(struct events *events, const struct object *object, const char *reason,
                        const char *message)
{
    return post_event(events, object, "Normal", reason, message);
}

static bool post_unless_recent(struct events *events, const struct object *object, const char *type,
                               const char *reason, uint64_t digest, const char *message)
{
    AUTO_FREE char *key = must_format("%s %s %" PRIx64, object->uid, reason, digest);
    struct posted_warning *posted = map_get(&events->warnings, key);

    if (posted == NULL || clock_boot_ms() >= posted->posted_ms + REPEAT_AFTER_MS) {
        if (!post_event(events, object, type, reason, message)) {
            return false;
        }
        size_t key_size = strlen(key) + 1;
        posted = must_exist(calloc(1, sizeof *posted + key_size));
        memcpy(posted->key, key, key_size);
        posted->posted_ms = clock_boot_ms();
        free(map_put(&events->warnings, key, posted));
    }
    posted->pass = events->pass;
    return true;
}

bool events_post_state(struct events *events, const struct object *object, const char *reason,
                       uint64_t digest, const char *message)
{
    return post_unless_recent(events, object, "Normal", reason, digest, message);
}

bool events_post_warning(struct events *events, const struct object *object, const char *reason,
                         uint64_t digest, const char *message)
{
    return post_unless_recent(events, object, "Warning", reason, digest, message);
}

void events_end_pass(struct events *events)
{
    AUTO_FREE struct posted_warning **all = map_list_values(&events->warnings);
    size_t n_warnings = events->warnings.n_entries;

    events->pass++;
    for (size_t i = 0; i < n_warnings; i++) {
        if (events->pass > all[i]->pass + FORGET_AFTER_PASSES) {
            free(map_remove(&events->warnings, all[i]->key));
        }
    }
}
