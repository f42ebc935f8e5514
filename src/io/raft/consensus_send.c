#include <stdlib.h>
#include <string.h>

#include "io/raft/consensus_private.h"

#define SPARE_ONE_IN 3

/* Messages on their way out. They are encoded at once, because the log may change before they may be sent: those that
 * rest on a term or a vote wait until it is on disk, and all behind them, so that their order stays.
 *
 * A follower that has everything needs a heartbeat only to go on believing in its leader, and to show that nothing was lost. So of the
 * heartbeats that are due to nothing but the time it gets one in SPARE_ONE_IN, and one each RARE_MS where the two hear each other by the datagrams of
 * the ownership protocol, too: consensus_heard().
 *
 * The library takes a server for lost that has said nothing since it last looked at the time, and holds back its next entry until
 * a heartbeat is due. That is who was spared, and whoever's heartbeats are due at other times than others', as they
 * are after an absence. So it hears the last answer again, as if that had come twice, while that is no older than a
 * server which is well lets it become. */

/* Room for `len` bytes in a letter that is on its way already; NULL: as good as lost. */
static uint8_t *post_letter(struct consensus *c, uint64_t to, size_t len)
{
    uint64_t after = c->held_job > c->job_done ? c->held_job : 0;

    if (after != 0 && c->letters_bytes + len > c->options.held_bytes) {
        c->stats.held_back++;
        return NULL;
    }
    struct consensus_letter *letter = malloc(sizeof *letter + len);
    if (letter == NULL) {
        return NULL;
    }
    letter->next = NULL;
    letter->to = to;
    letter->after = after;
    letter->len = len;
    if (c->letters == NULL) {
        c->letters = letter;
    } else {
        c->letters_last->next = letter;
    }
    c->letters_last = letter;
    c->letters_bytes += len;
    return letter->frame;
}

static void post_frame(struct consensus *c, const struct raft_message *message, const struct raft_buffer *configuration)
{
    size_t len = raft_message_size(message, configuration);

    if (len == 0) {
        abort(); /* all that can be long is bounded before it gets into the log */
    }
    uint8_t *frame = post_letter(c, message->server_id, len);
    if (frame != NULL) {
        raft_message_encode(message, configuration, frame);
    }
}

void consensus_post_bytes(struct consensus *c, uint64_t to, const void *bytes, size_t len)
{
    uint8_t *frame = post_letter(c, to, len);

    if (frame != NULL) {
        memcpy(frame, bytes, len);
    }
}

/* Returns the follower record of a server of the configuration, or NULL for any other id. */
static struct consensus_follower *find_configured_follower(struct consensus *c, uint64_t id)
{
    if (consensus_server(c, id) == NULL) {
        return NULL;
    }
    return consensus_follower(c, id);
}

bool consensus_deliver(struct consensus *c)
{
    struct consensus_letter *letter = c->letters;

    if (letter == NULL || letter->after > c->job_done) {
        return false;
    }
    c->letters = letter->next;
    c->letters_bytes -= letter->len;
    c->stats.sent++;
    bool reached = c->ops->send(c->ud, letter->to, letter->frame, letter->len);
    struct consensus_follower *follower = find_configured_follower(c, letter->to);
    if (follower != NULL && !reached) {
        follower->away = true;
    }
    free(letter);
    return true;
}

void consensus_letters_free(struct consensus *c)
{
    while (c->letters != NULL) {
        struct consensus_letter *letter = c->letters;
        c->letters = letter->next;
        free(letter);
    }
}

struct consensus_follower *consensus_follower(struct consensus *c, uint64_t id)
{
    FOR_FIRST(follower, c->followers, CONSENSUS_SERVERS_MAX) {
        if (follower->id == id) {
            return follower;
        }
    }
    for (size_t i = 0; i < CONSENSUS_SERVERS_MAX; i++) {
        if (consensus_server(c, c->followers[i].id) == NULL) { /* never used, or its server is gone */
            c->followers[i] = (struct consensus_follower){.id = id};
            return &c->followers[i];
        }
    }
    return NULL;
}

/* As many of the n entries as fit into one frame, at least one; a configuration begins a frame of its own (wire/
 * raft_message.c says why). Fills c->scratch. */
static unsigned fill_frame(struct consensus *c, uint64_t first, unsigned n)
{
    size_t size = RAFT_MESSAGE_APPEND_FIXED;
    unsigned i;

    for (i = 0; i < n && i < RAFT_MESSAGE_ENTRIES_MAX; i++) {
        const struct consensus_slot *slot = consensus_log_get(&c->log, first + i);
        if (slot == NULL) {
            abort(); /* the library asks for what its own log has, and ours has the same */
        }
        size += RAFT_MESSAGE_ENTRY_FIXED + raft_message_pad(slot->blob->len);
        if (i > 0 && (size > RAFT_MESSAGE_APPEND_MAX || slot->type == CONSENSUS_CHANGE)) {
            break;
        }
        c->scratch[i] = (struct raft_entry){.term = slot->term,
                                            .type = (enum raft_entry_type)slot->type,
                                            .buf = {.base = slot->blob->data, .len = slot->blob->len}};
    }
    return i;
}

/* From one heartbeat to the next of a server that has everything: it forgets a leader, or stands for election, after an election timeout of
 * silence at the earliest, and hears of it twice in that time. One that follows by consensus_heard() needs one to show that the connection is well. */
static uint64_t seldom_ms(const struct consensus *c, const struct consensus_follower *follower)
{
    uint64_t heartbeat = c->options.heartbeat_ms;
    uint64_t seldom = SPARE_ONE_IN * heartbeat * 2 <= c->options.election_ms ? SPARE_ONE_IN * heartbeat : heartbeat;

    bool is_heard = c->now_ms - follower->heard_ms < MAX(seldom, c->options.election_ms / 2);
    bool follows = is_heard && (follower->waits_ms == 0 || c->now_ms - follower->waits_ms < c->options.election_ms);

    return follows && seldom < RARE_MS ? RARE_MS : seldom;
}

/* Whether a heartbeat need not be sent: the server has said that it has everything, and was told so. */
static bool spare(const struct consensus *c, const struct consensus_follower *follower, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    const struct raft_server *server = consensus_server(c, message->server_id);
    uint64_t heartbeat = c->options.heartbeat_ms, last = consensus_log_last(&c->log);

    return c->ticking && append->n_entries == 0 && server != NULL && follower->sound &&
           follower->waits_ms == 0 && follower->answer.term == append->term && follower->answer.last_log_index == last &&
           append->prev_log_index == last && follower->told >= append->leader_commit &&
           c->now_ms - follower->asked_ms + heartbeat / 2 < seldom_ms(c, follower);
}

void consensus_answered(struct consensus *c, uint64_t id, const struct raft_append_entries_result *result)
{
    struct consensus_follower *follower = find_configured_follower(c, id);

    if (follower != NULL) {
        follower->waits_ms = 0;
        follower->sound = result->rejected == 0;
        follower->answered_ms = c->now_ms;
        follower->answer = *result;
    }
}

bool consensus_answers(struct consensus *c, uint64_t id)
{
    const struct consensus_follower *follower = find_configured_follower(c, id);

    return follower != NULL && follower->sound && follower->answer.term == raft_current_term(&c->raft) &&
           c->now_ms - follower->answered_ms < seldom_ms(c, follower) + c->options.heartbeat_ms / 2;
}

static bool votes(const struct raft_configuration *configuration, uint64_t id)
{
    FOR_FIRST(server, configuration->servers, configuration->n) {
        if (server->id == id) {
            return server->role == RAFT_VOTER;
        }
    }
    return false;
}

/* The first entry that a server must not have yet, or UINT64_MAX. Who finds in its log that it has lost its vote stands for
 * election no more, and votes for nobody with a shorter log: were that not committed, for which it is not needed, and those
 * who have it gone, nobody might ever lead again, though enough voters are left. So it hears of that when it is committed. */
static uint64_t first_withheld(const struct consensus *c, uint64_t id)
{
    uint64_t index = c->raft.configuration_uncommitted_index;
    bool demoted = index > raft_commit_index(&c->raft) && votes(&c->raft.configuration_committed, id) &&
                   !votes(&c->raft.configuration, id);

    return demoted ? index : UINT64_MAX;
}

/* What is left of a message to a server that must not have all of it is a heartbeat at least. */
static void withhold(struct consensus *c, struct consensus_follower *follower, struct raft_append_entries *append)
{
    uint64_t first = first_withheld(c, follower->id);

    if (append->prev_log_index + append->n_entries < first) {
        return;
    }
    follower->withheld = true;
    if (append->prev_log_index >= first) {
        append->prev_log_index = first - 1;
        append->prev_log_term = consensus_term_of(c, first - 1);
    }
    append->n_entries = (unsigned)(first - 1 - append->prev_log_index);
}

static void post_append(struct consensus *c, const struct raft_message *message)
{
    struct raft_message part = *message;
    struct raft_append_entries *append = &part.append_entries;
    struct consensus_follower *follower = consensus_follower(c, message->server_id);

    if (follower != NULL) {
        withhold(c, follower, append);
        if (follower->away) {
            /* The library sends new entries with each heartbeat, even to servers that have never run. */
            append->n_entries = 0;
        }
    }
    unsigned left = append->n_entries;
    uint64_t reach = append->prev_log_index + append->n_entries;
    uint64_t tells = MIN(reach, append->leader_commit);

    if (follower != NULL && spare(c, follower, message)) {
        return;
    }
    if (follower != NULL) {
        follower->told = MAX(tells, follower->told);
        follower->asked_ms = c->now_ms;
        if (follower->waits_ms == 0) {
            follower->waits_ms = c->now_ms;
        }
    }
    do {
        append->entries = c->scratch;
        append->n_entries = 0;
        if (left > 0) {
            append->n_entries = fill_frame(c, append->prev_log_index + 1, left);
        }
        post_frame(c, &part, NULL);
        left -= append->n_entries;
        if (append->n_entries > 0) {
            append->prev_log_index += append->n_entries;
            append->prev_log_term = c->scratch[append->n_entries - 1].term;
        }
    } while (left > 0);
}

/* The library takes a snapshot for lost when it hears nothing for a heartbeat, which a long one may well cause, and sends
 * it again and again: once in install_ms is enough, or when the connection was lost. */
static bool install_is_under_way(struct consensus *c, uint64_t id)
{
    struct consensus_follower *follower = consensus_follower(c, id);

    if (follower == NULL) {
        return false;
    }
    if (follower->away) {
        return true; /* once it is connected it is sent at once */
    }
    if (follower->install_ms != 0 && c->now_ms - follower->install_ms < c->options.install_ms) {
        return true;
    }
    follower->install_ms = c->now_ms > 0 ? c->now_ms : 1;
    return false;
}

static void post_install(struct consensus *c, const struct raft_message *message)
{
    struct raft_message full = *message;

    if (c->snapshot == NULL || c->snapshot->snapshot.index != full.install_snapshot.last_index) {
        abort(); /* the library knows of one snapshot, and it is this one */
    }
    if (install_is_under_way(c, message->server_id)) {
        return;
    }
    const struct consensus_snapshot *snapshot = &c->snapshot->snapshot;
    struct raft_buffer configuration = {.base = c->snapshot->configuration, .len = snapshot->configuration_len};
    full.install_snapshot.conf_index = snapshot->configuration_index;
    full.install_snapshot.data = (struct raft_buffer){.base = c->snapshot->data, .len = snapshot->len};
    post_frame(c, &full, &configuration);
}

/* A refused pre-vote tells the term of the one who refuses. The library echoes the term that was asked about, and two
 * voters then refuse each other for ever when one has the longer log and the other the higher term. */
static void post_vote_result(struct consensus *c, const struct raft_message *message)
{
    struct raft_message result = *message;

    if (result.request_vote_result.pre_vote && !result.request_vote_result.vote_granted &&
        result.request_vote_result.term < raft_current_term(&c->raft)) {
        result.request_vote_result.term = raft_current_term(&c->raft);
    }
    post_frame(c, &result, NULL);
}

/* A vote request promises nothing, so it overtakes the messages that wait for the disk (consensus_election.c). */
static void post_vote_request(struct consensus *c, const struct raft_message *message)
{
    size_t len = raft_message_size(message, NULL);
    struct consensus_letter *letter = malloc(sizeof *letter + len);

    consensus_election_note_request(c, &message->request_vote);
    if (letter == NULL) {
        return; /* The candidate repeats a request that is lost. */
    }
    *letter = (struct consensus_letter){.next = c->letters, .to = message->server_id, .len = len};
    raft_message_encode(message, NULL, letter->frame);
    if (c->letters == NULL) {
        c->letters_last = letter;
    }
    c->letters = letter;
    c->letters_bytes += len;
}

/* The library sends it after any acknowledgement, and once. A server that still writes ignores it. */
static void post_timeout_now(struct consensus *c, const struct raft_message *message)
{
    if (consensus_is_leader(c) && consensus_match(c, message->server_id) < consensus_log_last(&c->log)) {
        c->raft.leader_state.transferring = false;
    } else {
        post_frame(c, message, NULL);
    }
}

void consensus_post(struct consensus *c, const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_REQUEST_VOTE_RESULT:
        post_vote_result(c, message);
        return;
    case RAFT_APPEND_ENTRIES:
        post_append(c, message);
        return;
    case RAFT_INSTALL_SNAPSHOT:
        post_install(c, message);
        return;
    case RAFT_APPEND_ENTRIES_RESULT:
        c->answer = message->append_entries_result;
        c->answer_ms = c->now_ms;
        post_frame(c, message, NULL);
        return;
    case RAFT_TIMEOUT_NOW:
        post_timeout_now(c, message);
        return;
    case RAFT_REQUEST_VOTE:
        post_vote_request(c, message);
        return;
    }
}

/* Tells the leader of an old term that there is a newer one. The library would, too, but with an index out of
 * uninitialised memory, which a leader that has come back in that newer term takes for an acknowledgement. */
void consensus_refuse(struct consensus *c, uint64_t to)
{
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES_RESULT, .server_id = to};

    message.append_entries_result.term = raft_current_term(&c->raft);
    message.append_entries_result.rejected = 1;
    message.append_entries_result.capacity = CAPACITY;
    consensus_post(c, &message);
}

/* Tells a follower at once what is committed: the library does so with the next entries or heartbeat. It is what a
 * heartbeat would say to a follower of whom no more is known than what it has acknowledged; with what was withheld from it,
 * for the library takes that for sent. */
static void post_commit(struct consensus *c, const struct raft_server *server)
{
    if (server->id == c->raft.id || server->role == RAFT_SPARE) {
        return;
    }
    uint64_t commit = raft_commit_index(&c->raft), match = consensus_match(c, server->id);
    struct consensus_follower *follower = consensus_follower(c, server->id);

    if (follower == NULL) {
        return;
    }
    bool late = follower->withheld && first_withheld(c, server->id) == UINT64_MAX;
    if (!late && MIN(match, commit) <= follower->told) {
        return;
    }
    uint64_t behind = 0;
    if (late) {
        behind = consensus_log_last(&c->log) - match;
        follower->withheld = false;
    }
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = server->id};
    message.append_entries = (struct raft_append_entries){
        .term = raft_current_term(&c->raft),
        .prev_log_index = match,
        .prev_log_term = consensus_term_of(c, match),
        .n_entries = (unsigned)MIN(behind, INFLIGHT_ENTRIES),
        .leader_commit = commit,
    };
    if (message.append_entries.prev_log_term != 0) {
        post_append(c, &message);
    }
}

bool consensus_post_commit(struct consensus *c)
{
    if (!c->commit_news) {
        return false;
    }
    c->commit_news = false;
    for (unsigned i = 0; c->raft.state == RAFT_LEADER && i < c->raft.configuration.n; i++) {
        post_commit(c, &c->raft.configuration.servers[i]);
    }
    return true;
}

void consensus_post_commit_to(struct consensus *c, uint64_t id)
{
    const struct raft_server *server = consensus_server(c, id);

    if (server != NULL) {
        post_commit(c, server);
    }
}

/* What the library sent to all when this leadership began: its entries. It waits for a heartbeat before it tries again. */
static void post_beginning(struct consensus *c, uint64_t id)
{
    uint64_t own = consensus_log_last(&c->log) + 1 - c->barrier;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = id};

    message.append_entries = (struct raft_append_entries){
        .term = raft_current_term(&c->raft),
        .prev_log_index = c->barrier - 1,
        .prev_log_term = consensus_term_of(c, c->barrier - 1),
        .n_entries = (unsigned)MIN(own, INFLIGHT_ENTRIES),
        .leader_commit = raft_commit_index(&c->raft),
    };
    if (message.append_entries.prev_log_term != 0) {
        post_append(c, &message);
    }
}

void consensus_post_greeting(struct consensus *c, uint64_t id)
{
    const struct raft_server *server = consensus_server(c, id);

    if (server != NULL && server->role != RAFT_SPARE && consensus_match(c, id) == 0 && c->barrier > 1) {
        post_beginning(c, id);
    } else {
        consensus_post_commit_to(c, id);
    }
}
