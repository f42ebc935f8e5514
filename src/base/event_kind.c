/* Makes a table of the rows of event_catalogue.h. */

#include "base/event_kind.h"

#include "base/base.h"

#define VIP_ON_NODE (EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_ON_NODE)

const struct event_kind EVENT_KINDS[] = {
#define X(name, ...) [name] = {__VA_ARGS__},
#include "base/event_catalogue.h"
#undef X
};
static_assert(countof(EVENT_KINDS) == HISTORY_KINDS_N, "HISTORY_KINDS_N counts the rows");

const char *history_kind_text(enum history_kind kind)
{
    return kind < HISTORY_KINDS_N ? EVENT_KINDS[kind].word : "unknown";
}
