/* What clients asked for before is remembered with its answer, so that a repeated request is done once. */

#include "table/apply.h"

#include "table/detail.h"

/* Format 1 remembers the last DEDUP_MAX requests, whoever they came from. */
static const struct dedup *find_request(const struct table *table, uint64_t request)
{
    for (int i = 0; request != 0 && i < DEDUP_MAX; i++) {
        if (table->dedup[i].request == request) {
            return &table->dedup[i];
        }
    }
    return NULL;
}

/* A stale command did nothing and may be decided anew under the same request, so it is not remembered. */
void apply_remember(const struct apply *apply)
{
    struct table *table = apply->table;
    const struct command *command = apply->command;

    if (command->request == 0 || apply->outcome->code == OUTCOME_STALE) {
        return;
    }
    if (table->format >= 2) {
        bool done = apply->outcome->code == OUTCOME_DONE;
        sessions_remember(&table->sessions, command->request, (int)apply->outcome->code, apply->outcome->index, apply->index,
                          done ? (const char *)command->answer : apply->outcome->detail,
                          done ? command->answer_size : (uint32_t)strlen(apply->outcome->detail));
        return;
    }
    struct dedup *entry = &table->dedup[table->n_dedup++ % DEDUP_MAX];
    entry->request = command->request;
    entry->code = apply->outcome->code;
    entry->index = apply->outcome->index;
}

void apply_take_over_requests(const struct apply *apply)
{
    struct table *table = apply->table;

    for (uint64_t i = table->n_dedup < DEDUP_MAX ? 0 : table->n_dedup - DEDUP_MAX; i < table->n_dedup; i++) {
        const struct dedup *entry = &table->dedup[i % DEDUP_MAX];

        sessions_remember(&table->sessions, entry->request, (int)entry->code, entry->index, apply->index, NULL, 0);
    }
    memset(table->dedup, 0, sizeof table->dedup);
    table->n_dedup = 0;
}

bool table_done_before(const struct table *table, uint64_t request, struct outcome *ret)
{
    const struct dedup *old = find_request(table, request);
    const struct session *session = NULL;

    if (request == 0) {
        return false;
    }
    if (table->format < 2) {
        if (old != NULL) {
            detail_say(ret, old->code, "this request was decided before");
            ret->index = old->index;
        }
        return old != NULL;
    }
    switch (sessions_find(&table->sessions, request, &session)) {
    case SESSION_NEW:
        return false;
    case SESSION_LATER:
        detail_say(ret, OUTCOME_FAILED, "a later request of the same client was decided before");
        ret->index = 0;
        return true;
    case SESSION_SAME:
        break;
    }
    *ret = (struct outcome){.code = (enum outcome_code)session->code, .index = session->index};
    if (ret->code != OUTCOME_DONE && (session->answer_size >= sizeof ret->detail ||
                                      !sessions_answer(&table->sessions, session, ret->detail))) {
        detail_say(ret, ret->code, "this request was refused before");
    }
    return true;
}
