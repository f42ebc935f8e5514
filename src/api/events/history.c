/* What happened: the replicated history, in pages from its end, or followed from a place in it.
 *
 * An event's number is the same in every node's table, so a client that follows them may ask any node, and goes on at
 * another one, or after a restart, where it was. Nothing is kept for it here: who reads too slowly finds that the ring has
 * gone on, and is told how many events it missed. */

#include "api/events/history.h"

#include <string.h>

#include "api/api.h"
#include "api/events/event.h"
#include "api/events/event_group.h"
#include "api/events/move_cause.h"
#include "api/events/notice_events.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "base/buffer.h"
#include "ownership/core.h"
#include "table/author.h"
#include "table/history.h"
#include "table/outage_members.h"
#include "wire/value.h"

#define RELATED_ENTRIES_MAX 512 /* The search for the cause of an event goes back by at most this many entries. */
#define PAGE_MEMBERS_MAX 40000  /* A reply ends early once its outages have named this many VIPs. */

/* What was changed of a VIP, in the words of `vip set`. */
static struct value *changed_attributes(const struct api_call *call, const struct history *entry)
{
    char list[ATTRIBUTES_MAX * ATTRIBUTE_KEY_SIZE];
    struct buffer to = buffer_from_array(list, sizeof list);

    api_write_changed_attributes(entry, ",", &to);
    return api_split_comma_list(call, list);
}

/* How long its stages took, as far as the answering node measured it. */
static void put_stages(const struct api_call *call, struct value *row, uint64_t entry, enum history_kind kind)
{
    /* The JSON key for the duration of the first stage. Other kinds of event have no stages. */
    static const char *const FIRST_STAGE_KEYS[HISTORY_KINDS_N] = {
        [HISTORY_MOVE] = "released_ms",
        [HISTORY_FENCE] = "silent_ms",
        [HISTORY_CLEAR] = "fenced_ms",
        [HISTORY_ADMIT] = "fenced_ms",
    };
    const char *first = FIRST_STAGE_KEYS[kind];
    struct core_stages stages;

    core_stages(call->core, entry, &stages);
    if (first != NULL && stages.first_ms != CORE_STAGE_UNKNOWN) {
        value_put_uint(call->arena, row, first, stages.first_ms);
    }
    if (stages.held_ms != CORE_STAGE_UNKNOWN) {
        value_fill(call->arena, row, "held_ms %u", stages.held_ms);
    }
}

/* Adds to a failover the time in which the old owner was already silent. */
static void put_silence_before_move(const struct api_call *call, struct value *row, const struct history_event *move)
{
    FOR_ENTRIES_BEFORE(entry, call->table, move->entry, RELATED_ENTRIES_MAX) {
        if (entry->kind == HISTORY_FENCE && entry->to == move->from) {
            put_stages(call, row, entry_number, HISTORY_FENCE);
            return;
        }
    }
}

static struct value *list_outage_members(const struct api_call *call, const struct history *outage)
{
    struct value *names = value_array(call->arena);
    struct outage_members members = { .entry = outage };

    while (outage_members_read_next(call->table, &members)) {
        value_push(call->arena, names, value_string(call->arena, members.name));
    }
    return names;
}

static struct value *history_row(const struct api_call *call, const struct history_event *event)
{
    const struct table *table = call->table;
    const struct history *entry = &table->history[event->entry % HISTORY_MAX];
    const char *was = event->first ? table_history_was(table, event->entry % HISTORY_MAX) : "";

    struct notice_event news = { .severity = SEVERITY_INFO };
    struct history said = *entry;
    char text[API_EVENT_MESSAGE_SIZE];

    (void)notice_classify_event(table, event->entry, &news);
    said.from = event->from;
    said.to = event->to;
    memcpy(said.subject, event->subject, sizeof said.subject);
    api_describe_event(table, &said, was, news.severity == SEVERITY_INFO, text);
    struct value *row =
        value_row(call->arena, "number %ju, index %ju, at_ms %jd, kind %s, subject %s, text %s, severity %s, over %d", event->number, entry->index,
                  entry->at_ms, history_kind_text(entry->kind), event->subject, text, severity_text(news.severity), news.over);
    value_fill(call->arena, row, "cause %s?", api_get_event_cause(table, &said, news.severity == SEVERITY_INFO));
    if (entry->kind == HISTORY_MOVE) {
        struct move_explanation why = api_explain_move(table, &said);
        value_fill(call->arena, row, "why %s, gap_ms %u?", why.message, event->first ? entry->gap_ms : 0);
    }
    if (event_group_accepts_kind(entry->kind)) {
        const struct event_group group = event_group_find(table, event->entry, event->from);
        value_fill(call->arena, row, "part_of %s", FORMAT_TEMP("%ju/%d", group.first_entry, group.from));
    }
    if (entry->kind == HISTORY_OUTAGE) {
        value_fill(call->arena, row, "from %jd, until %jd, vips %p, n_vips %u", entry->at_ms - entry->took_ms, entry->at_ms,
                   list_outage_members(call, entry), entry->missed);
        value_fill(call->arena, row, "at_most %d?", entry->includes_takeover || entry->lacks_report);
    }
    if (entry->kind == HISTORY_MOVE || entry->kind == HISTORY_VIP_DELETE) {
        value_fill(call->arena, row, "from %s, to %s, reason %s", table_name_at(table, event->from, entry->index),
                   table_name_at(table, event->to, entry->index), reason_text(entry->reason));
    }
    if (entry->kind >= HISTORY_TAKEN && entry->kind <= HISTORY_CONFLICT_END) {
        value_fill(call->arena, row, "mac %s", MAC_TEXT(entry->mac));
    }
    if ((EVENT_KINDS[entry->kind].flags & EVENT_ON_NODE) != 0 || (entry->kind == HISTORY_TIMING && entry->to != SLOT_NONE)) {
        value_fill(call->arena, row, "node %s", table_name_at(table, entry->to, entry->index));
    }
    value_fill(call->arena, row, "took_ms %u?", entry->took_ms);
    if (event->first) {
        put_stages(call, row, event->entry, entry->kind);
    }
    if (entry->kind == HISTORY_MOVE && entry->reason == REASON_CRASH) {
        put_silence_before_move(call, row, event);
    }
    if (entry->kind == HISTORY_VIP_SET) {
        value_fill(call->arena, row, "changed %p, was %s?", changed_attributes(call, entry), was);
    }
    if (api_is_pin_event(entry)) {
        value_fill(call->arena, row, "pinned %s", entry->to >= 0 ? api_get_node_name_at_index(table, entry->to, entry->index) : "");
    }
    if (entry->kind == HISTORY_SERVICE_SET && was[0] != '\0') {
        value_fill(call->arena, row, "changed %p", api_split_comma_list(call, was));
    }
    if (history_has_backend(entry->kind)) {
        value_fill(call->arena, row, "backend %s", was);
    }
    const struct author author = author_from_stored(entry->who, entry->sudo_user);
    return value_fill(call->arena, row, "who %s?, sudo_user %s?", author.who, author.sudo_user);
}

#define NAMES_MAX 16 /* names that a VIP had, of which its history is told; older ones are left out */

/* What a history request asks for. */
struct filter
{
    const char *subject; /* or NULL */
    const char *other_name;
    bool of_service; /* the subject is one: VIPs may have its name, too */
    const char *kind; /* or NULL */
    int64_t since_ms;
    struct
    {
        const char *name;
        uint64_t from, end; /* the entries in which the VIP has that name */
    } names[NAMES_MAX];     /* the newest one first; n == 0: it is not about a VIP */
    unsigned n;
    uint64_t looked; /* the entries from this one on were searched for names */
};

/* The names that the VIP had from the entry on, newest first; those of entries before it are found when they are asked for.
 * One entry may swap names: what else it says under the old name is about the other VIP. */
static void find_names(const struct table *table, struct filter *filter, uint64_t entry)
{
    uint64_t oldest = history_get_oldest_entry_number(table), end = MAX(entry, oldest);

    while (filter->looked > end) {
        uint64_t at = --filter->looked;
        const struct history *event = &table->history[at % HISTORY_MAX];
        const char *was;

        if (event->kind != HISTORY_VIP_SET || !streq(event->subject, filter->names[filter->n - 1].name)) {
            continue;
        }
        was = table_history_was(table, at % HISTORY_MAX);
        if (was[0] == '\0') {
            continue;
        }
        filter->names[filter->n - 1].from = at;
        if (filter->n == NAMES_MAX) {
            filter->looked = 0;
            return;
        }
        while (filter->looked > oldest && table->history[(filter->looked - 1) % HISTORY_MAX].index == event->index) {
            filter->looked--;
        }
        filter->names[filter->n].name = was;
        filter->names[filter->n++].end = filter->looked;
    }
}

static void begin_names(const struct table *table, struct filter *filter, const char *name)
{
    filter->names[0].name = name;
    filter->names[0].end = UINT64_MAX;
    filter->n = 1;
    filter->looked = table->n_history;
}

/* What the VIP was called in that entry; NULL: it is not known. */
static const char *name_in(const struct table *table, struct filter *filter, uint64_t entry)
{
    find_names(table, filter, entry);
    FOR_FIRST(name, filter->names, filter->n) {
        if (entry >= name->from && entry < name->end) {
            return name->name;
        }
    }
    return NULL;
}

static bool is_named(const struct table *table, struct filter *filter, const struct history_event *event)
{
    const char *name = name_in(table, filter, event->entry);

    return name != NULL && (streq(event->subject, name) || outage_has_member(table, history_get_entry(table, event->entry), name));
}

static bool is_of_service(enum history_kind kind)
{
    return (kind >= HISTORY_SERVICE_ADD && kind <= HISTORY_SERVICE_UNDRAIN) || (EVENT_KINDS[kind].flags & EVENT_OF_SERVICE) != 0;
}

static bool has_wanted_kind(const struct filter *filter, enum history_kind kind)
{
    return filter->kind == NULL || streq(filter->kind, history_kind_text(kind));
}

static bool history_matches(const struct table *table, const struct history_event *event, struct filter *filter)
{
    const struct history *entry = &table->history[event->entry % HISTORY_MAX];

    if (entry->at_ms < filter->since_ms || (filter->of_service && !is_of_service(entry->kind))) {
        return false;
    }
    if (!has_wanted_kind(filter, entry->kind)) {
        return false;
    }
    if (filter->n > 0) {
        return is_named(table, filter, event);
    }
    return filter->subject == NULL || streq(event->subject, filter->subject) ||
           (filter->other_name != NULL && streq(event->subject, filter->other_name));
}

/* Back to an entry that may tell of the VIP: those of one to which little happens are far back. */
static void pass_others(struct history_iterator *walk, struct filter *filter)
{
    while (filter->n > 0 && walk->nth == 0 && walk->entry > history_get_oldest_entry_number(walk->table)) {
        const char *name = name_in(walk->table, filter, walk->entry - 1);

        if (name != NULL && history_entry_may_mention_name(walk->table, walk->entry - 1, name)) {
            return;
        }
        walk->entry--;
    }
}

/* Collects the newest entries below `before` that match, oldest first; *ret_next is 0 or where to go on. */
static struct value *history_rows(const struct api_call *call, struct filter *filter, uint64_t before,
                                  uint32_t max, uint64_t *ret_next)
{
    struct value *rows = value_array(call->arena), *newer = NULL;
    struct history_iterator walk;
    struct history_event event;
    uint32_t n = 0, n_members = 0;

    history_seek_event(&walk, call->table, before);
    *ret_next = 0;
    while (n < max && n_members < PAGE_MEMBERS_MAX) {
        pass_others(&walk, filter);
        if (!history_read_previous_event(&walk, &event)) {
            *ret_next = 0;
            break;
        }
        *ret_next = event.number;
        if (history_matches(call->table, &event, filter)) {
            struct value *row = history_row(call, &event);
            if (row == NULL) {
                break; /* the arena is full, and says so */
            }
            row->next = newer;
            newer = row;
            n++;
            n_members += history_get_entry(call->table, event.entry)->missed;
        }
    }
    for (struct value *row = newer, *next; row != NULL; row = next) {
        next = row->next;
        row->next = NULL;
        value_push(call->arena, rows, row);
    }
    *ret_next = *ret_next > history_get_oldest_event_number(call->table) ? *ret_next : 0;
    return rows;
}

static struct filter filter_of(const struct api_call *call)
{
    const struct table *table = call->table;
    /* Behind a position all counts: another leader's clock may say less than what was read from this one's. */
    bool any_time = api_get_arg(call, "position") != NULL;
    struct filter filter = { .subject = api_get_string_arg(call, "vip"),
                             .kind = api_get_string_arg(call, "kind"),
                             .since_ms = any_time ? INT64_MIN : value_as_int(api_get_arg(call, "since_ms"), INT64_MIN) };
    int slot = filter.subject != NULL ? api_find_vip_slot(table, filter.subject) : SLOT_NONE;

    if (filter.subject == NULL && api_get_arg(call, "service") != NULL) {
        filter.subject = api_get_string_arg(call, "service");
        filter.of_service = true;
    } else if (filter.subject == NULL) {
        filter.subject = api_get_string_arg(call, "node");
        slot = filter.subject != NULL ? table_node_find(table, filter.subject) : SLOT_NONE;
        filter.other_name = slot != SLOT_NONE ? table->nodes[slot].name : NULL;
    } else { /* it may have been given by its address, or be one that is no more */
        begin_names(table, &filter, slot != SLOT_NONE ? table->vips[slot].name : filter.subject);
    }
    return filter;
}

struct value *api_list_vip_history(const struct api_call *call, const char *vip, uint32_t max)
{
    struct filter filter = { .since_ms = INT64_MIN };
    uint64_t next;

    begin_names(call->table, &filter, vip);
    return history_rows(call, &filter, UINT64_MAX, max, &next);
}

/* When the oldest event happened that is still there. */
static int64_t oldest_ms(const struct table *table)
{
    struct history_iterator walk;

    history_seek_event(&walk, table, 0);
    return table->history[walk.entry % HISTORY_MAX].at_ms;
}

static bool has_known_kind(const struct filter *filter)
{
    for (int kind = 0; kind < HISTORY_KINDS_N; kind++) {
        if (has_wanted_kind(filter, (enum history_kind)kind)) {
            return true;
        }
    }
    return false;
}

/* {rows, next?: {before}, missed?}: the newest rows; the next ones are older, and before the last ones so many events are not kept. */
struct value *api_list_history(const struct api_call *call)
{
    struct filter filter = filter_of(call);
    struct value *result = value_map(call->arena);
    uint64_t next;

    if (!has_known_kind(&filter)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "for example move or outage; vipctl history -o json shows each event's kind",
                   "\"%.60s\" is not a kind of event", filter.kind);
        return NULL;
    }
    value_fill(call->arena, result, "rows %p",
               history_rows(call, &filter, value_as_uint(api_get_arg(call, "before"), UINT64_MAX), api_get_row_limit(call), &next));
    if (next > 0) {
        value_fill(call->arena, result, "next %p", value_row(call->arena, "before %ju", next));
    } else if (history_get_oldest_event_number(call->table) > 0 && filter.since_ms < oldest_ms(call->table)) {
        value_fill(call->arena, result, "missed %ju", history_get_oldest_event_number(call->table));
    }
    return result;
}

/* ------------------------------------------------------------------------------------------------------------ events */

/* What a client that follows has not been told yet. */
struct rest
{
    uint64_t from;   /* the first event that is still there */
    uint64_t missed; /* how many before it are not */
};

/* The number of the last recovery, or `otherwise`. The cluster went on from what one node had: numbers behind it may have been
 * other events before. */
static uint64_t recovered_at(const struct table *table, uint64_t otherwise)
{
    FOR_ENTRIES_BEFORE(entry, table, table->n_history, HISTORY_MAX) {
        if (entry->kind == HISTORY_RECOVER) {
            return entry->number;
        }
    }
    return otherwise;
}

/* From the client's position on; false: it has none yet. */
static bool rest_of(const struct table *table, const struct value *position, struct rest *ret)
{
    uint64_t cluster = value_get_uint(position, "cluster", 0);
    uint64_t oldest = history_get_oldest_event_number(table);

    if (!value_is(position, VALUE_MAP)) {
        return false;
    }
    *ret = (struct rest){ .from = value_get_uint(position, "number", 0) };
    if (cluster != 0 && table->cluster_id != 0 && cluster != table->cluster_id) {
        uint64_t at = table_was(table, cluster) ? recovered_at(table, oldest) : oldest;
        ret->from = MIN(at, ret->from);
    }
    if (ret->from < oldest) {
        ret->missed = oldest - ret->from;
        ret->from = oldest;
    }
    return true;
}

bool api_events_due(const struct api_view *view, const struct control_request *request)
{
    const struct api_call call = api_make_call(view, request, NULL, NULL);
    struct filter filter = filter_of(&call);
    struct history_iterator walk;
    struct history_event event;
    struct rest rest;

    if (!rest_of(view->table, api_get_arg(&call, "position"), &rest) || rest.missed > 0) {
        return true;
    }
    history_seek_event(&walk, view->table, rest.from);
    while (history_read_next_event(&walk, &event)) {
        if (history_matches(view->table, &event, &filter)) {
            return true;
        }
    }
    return false;
}

/* The rows from *at on that match, and in *at how far they go. */
static struct value *rows_from(const struct api_call *call, struct filter *filter, uint64_t *at)
{
    struct value *rows = value_array(call->arena);
    uint32_t n = 0, n_members = 0, max = api_get_row_limit(call);
    struct history_iterator walk;
    struct history_event event;

    history_seek_event(&walk, call->table, *at);
    while (n < max && n_members < PAGE_MEMBERS_MAX && history_read_next_event(&walk, &event)) {
        *at = event.number + 1;
        if (history_matches(call->table, &event, filter)) {
            value_push(call->arena, rows, history_row(call, &event));
            n++;
            n_members += history_get_entry(call->table, event.entry)->missed;
        }
    }
    return rows;
}

/* {rows, position: {cluster, number}, quorum, missed?}: from the position that the request has, else the newest rows. */
struct value *api_list_events(const struct api_call *call)
{
    struct filter filter = filter_of(call);
    struct value *result = value_map(call->arena), *position = value_map(call->arena);
    struct rest rest;
    uint64_t at = history_get_next_event_number(call->table), next;

    if (rest_of(call->table, api_get_arg(call, "position"), &rest)) {
        at = rest.from;
        value_fill(call->arena, result, "rows %p, missed %ju?", rows_from(call, &filter, &at), rest.missed);
    } else {
        value_fill(call->arena, result, "rows %p", history_rows(call, &filter, at, api_get_row_limit(call), &next));
    }
    value_fill(call->arena, position, "cluster %ju, number %ju", call->table->cluster_id, at);
    return value_fill(call->arena, result, "position %p, quorum %d", position, api_has_quorum(call->view));
}

uint32_t api_events_ms(const struct control_request *request)
{
    uint32_t ms = request->timeout_ms;

    return ms == 0 || ms > API_EVENTS_MS ? API_EVENTS_MS : ms;
}
