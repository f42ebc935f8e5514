/* This file remembers the results of clients' requests, so that a retried request is executed only once. */

#include <string.h>

#include "table/apply/apply.h"

#include "table/detail.h"
#include "table/format.h"

/*
 * Returns the stored result of a request, or NULL, in a cluster that still uses data format 1. That format
 * has no client sessions: it keeps the last DEDUP_MAX requests of all clients in a ring.
 */
static const struct dedup *find_request_result_in_format1_ring(const struct table *table, uint64_t request)
{
    FOR_ALL(entry, table->dedup) {
        if (entry->request == request) {
            return entry;
        }
    }
    return NULL;
}

/*
 * Stores the command's result in the client's session, together with the response if it succeeded, or with
 * the error message if it failed.
 */
static void store_result_in_session(const struct apply *apply)
{
    const struct command *command = apply->command;
    const struct outcome *outcome = apply->outcome;
    const char *response = command->answer;
    uint32_t size = command->answer_size;

    if (outcome->code != OUTCOME_DONE) {
        response = outcome->detail;
        size = (uint32_t)strlen(outcome->detail);
    }
    sessions_record_result(&apply->table->sessions, command->request, (int)outcome->code, outcome->index,
                           apply->index, response, size);
}

void apply_store_request_result(const struct apply *apply)
{
    struct table *table = apply->table;
    const struct command *command = apply->command;

    /*
     * The result of a stale command is not stored: the command had no effect, and the leader may propose it
     * again with the same request id.
     */
    if (command->request == 0 || apply->outcome->code == OUTCOME_STALE) {
        return;
    }
    if (table->format >= SESSIONS_FORMAT) {
        store_result_in_session(apply);
        return;
    }
    struct dedup *entry = &table->dedup[table->n_dedup % DEDUP_MAX];
    table->n_dedup++;
    entry->request = command->request;
    entry->code = apply->outcome->code;
    entry->index = apply->outcome->index;
}

void apply_migrate_requests_to_sessions(const struct apply *apply)
{
    struct table *table = apply->table;
    uint64_t oldest = table->n_dedup < DEDUP_MAX ? 0 : table->n_dedup - DEDUP_MAX;

    for (uint64_t i = oldest; i < table->n_dedup; i++) {
        const struct dedup *entry = &table->dedup[i % DEDUP_MAX];

        sessions_record_result(&table->sessions, entry->request, (int)entry->code, entry->index, apply->index,
                               NULL, 0);
    }
    memset(table->dedup, 0, sizeof table->dedup);
    table->n_dedup = 0;
}

/* Copies a rejected request's error message into a zeroed ret->detail. Returns false if it is unavailable. */
static bool copy_error_message(const struct table *table, const struct session *session, struct outcome *ret)
{
    if (session->answer_size >= sizeof ret->detail) {
        return false;
    }
    return sessions_copy_response(&table->sessions, session, ret->detail);
}

bool table_find_request_result(const struct table *table, uint64_t request, struct outcome *ret)
{
    const struct session *session = NULL;

    if (request == 0) {
        return false;
    }
    if (table->format < SESSIONS_FORMAT) {
        const struct dedup *entry = find_request_result_in_format1_ring(table, request);

        if (entry == NULL) {
            return false;
        }
        detail_say(ret, entry->code, "this request has already been processed");
        ret->index = entry->index;
        return true;
    }
    switch (sessions_find_request(&table->sessions, request, &session)) {
    case SESSION_NEW:
        return false;
    case SESSION_SUPERSEDED:
        detail_say(ret, OUTCOME_FAILED, "a later request from the same client has already been processed");
        ret->index = 0;
        return true;
    case SESSION_DUPLICATE:
        break;
    }
    *ret = (struct outcome){.code = (enum outcome_code)session->code, .index = session->index};
    if (ret->code == OUTCOME_DONE) {
        return true;
    }
    if (!copy_error_message(table, session, ret)) {
        detail_say(ret, ret->code, "this request has already been refused");
    }
    return true;
}
