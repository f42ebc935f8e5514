/* Notifications: the leader tells receivers what happened.
 *
 * Happy path: events come into the history, the cluster settles, COMMAND_DELIVERY says which of them a message has, a program of its own
 * sends it, and another COMMAND_DELIVERY says that it is out. Failure modes: the program says no, or hangs and is killed: it is tried again,
 * later and later, and given up in the end, which is counted and told; this node leads no more: the program goes on, and the new leader is
 * told what came of it; this node dies: the new leader sends the same message, with the same id, as soon as the node is known to be gone, or
 * after the time that a program has. So each event is told at least once, and a second time only in the latter case. */

#include "daemon/control/notification_program.h"

#define LOOK_MS 100u
#define QUIET_MS 1500u     /* without an event: then a message has what belongs together */
#define GATHER_MS 10000u   /* it waits no longer for the cluster to settle */
#define AGAIN_MS 2000u     /* from one look to the next whether VIPs that were told to be down are held again */
#define OFTEN_MS 600000u   /* OFTEN messages within that are often: then the next one gathers for ... */
#define OFTEN_GATHER_MS 60000u

#define REPORT_BYTES 4096
#define PROGRAM "vipd-notify"

/* ---------------------------------------------------------------- what is due */

static bool is_often(const struct sending *s, uint64_t now)
{
    return s->n_begun >= OFTEN && now - s->begun[s->n_begun % OFTEN] < OFTEN_MS;
}

/* A VIP that nobody can hold is no reason to wait. Looks at every VIP, once for all receivers. */
static bool look_for_moves(struct notices *n, uint64_t now)
{
    const struct daemon *d = n->d;
    char why[192];
    time_ns at = daemon_now();
    if (now < n->moves_until) {
        return n->moves;
    }
    n->moves = false;
    n->moves_until = now + LOOK_MS;
    FOR_USED_VIPS(slot, vip, d->table) {
        n->moves = n->moves || vip_state_moves(core_vip_state(d->core, slot, at, why));
    }
    return n->moves;
}

/* Whether what has happened belongs together and is over, so that a message can tell how it is. */
static bool gather(struct sending *s, const struct receiver *receiver, uint64_t now)
{
    struct daemon *d = s->d;
    const struct table *table = d->table;
    s->looked = MAX(s->looked, receiver->told);
    if (table->n_history > s->looked) {
        bool test = notice_has_test(table, receiver, s->looked, table->n_history);
        s->looked = table->n_history;
        s->last_ms = now;
        s->first_ms = s->first_ms ? s->first_ms : now;
        if (test) {
            return true;
        }
    }
    if (!s->first_ms && receiver->unheld > 0 && now >= s->again_ms && table->format >= 3) {
        struct api_view view = requests_view(d, false);
        struct notice_due due;
        s->again_ms = now + AGAIN_MS;
        notice_due(&view, receiver, table->n_history, &due);
        s->first_ms = s->last_ms = due.any ? now : 0; /* VIPs may be held again without an event */
    }
    if (!s->first_ms) {
        return false;
    }
    if (is_often(s, now)) {
        return now >= s->first_ms + OFTEN_GATHER_MS;
    }
    return now >= s->first_ms + GATHER_MS || (now >= s->last_ms + QUIET_MS && !look_for_moves(d->notices, now));
}

static bool decide(struct sending *s, const struct receiver *receiver, uint64_t now)
{
    struct daemon *d = s->d;
    if (!gather(s, receiver, now)) {
        return false;
    }
    struct api_view view = requests_view(d, false);
    struct notice_due due;
    notice_due(&view, receiver, d->table->n_history, &due);
    notices_item(s, receiver, due.any ? DELIVERY_BEGINS : DELIVERY_SKIPS);
    s->item.end = d->table->n_history;
    s->item.unheld = due.unheld;
    s->first_ms = s->last_ms = s->left = s->next_ms = s->tries = 0;
    if (due.any) {
        s->begun[s->n_begun++ % OFTEN] = now;
    }
    return true;
}

/* A message that another node began may be out: it is waited for its word, as long as the node is there to give it. */
static bool await_sender(struct sending *s, const struct receiver *receiver, uint64_t now)
{
    const struct daemon *d = s->d;
    const struct node *node = member_of(d, receiver->sender);
    if (receiver->sender == d->self) {
        return true;
    }
    s->other_ms = s->other_ms ? s->other_ms : now;
    return !node || node->status != NODE_ADMITTED || now >= s->other_ms + SEND_MS;
}

static void forget(struct sending *s, const struct receiver *receiver)
{
    child_abandon(s->child);
    *s = (struct sending){.d = s->d, .created = receiver->name[0] ? receiver->created : 0, .looked = receiver->told};
}

/* Whether that was some work. */
static bool look_at(struct sending *s, uint64_t now)
{
    struct daemon *d = s->d;
    const struct receiver *receiver = receiver_of(s);
    if (s->created != (receiver->name[0] ? receiver->created : 0)) {
        forget(s, receiver);
    }
    if (!s->created || s->item.what != DELIVERY_NONE || s->child) {
        return false;
    }
    if (!receiver->end) {
        s->other_ms = 0;
        return decide(s, receiver, now);
    }
    if (notice_has_test(d->table, receiver, MAX(s->looked, s->hurried), d->table->n_history)) {
        s->next_ms = now; /* somebody waits, and may have mended what was wrong */
        s->hurried = d->table->n_history; /* the test itself is not looked at yet: it gets a message of its own */
    }
    if (now < s->next_ms || !await_sender(s, receiver, now)) {
        return false;
    }
    notices_transmit(s, receiver);
    return true;
}

/* The table has it, or will never take it: it was decided on another state. */
static bool is_said(const struct sending *s)
{
    const struct receiver *receiver = receiver_of(s);
    if (s->item.what == DELIVERY_BEGINS && s->item.end == receiver->told) {
        return receiver->end != 0 || receiver->unheld == 0;
    }
    bool begins = s->item.what == DELIVERY_BEGINS || s->item.what == DELIVERY_SKIPS;
    return begins ? receiver->end != 0 || receiver->told >= s->item.end : receiver->end != s->item.end;
}

/* All that there is to say goes into one entry of the log. */
static void say(struct notices *n, uint64_t now)
{
    struct daemon *d = n->d;
    struct command command = {.type = COMMAND_DELIVERY, .at_ms = daemon_wall_ms(), .delivery = {.sender = d->self}};
    FOR_ALL(s, n->sending) {
        if (s->item.what == DELIVERY_NONE) {
            continue;
        }
        if (is_said(s)) {
            s->item = (struct delivery_item){.what = DELIVERY_NONE};
            s->said_ms = 0;
            n->next_ms = 0;
        } else if (!s->said_ms || now >= s->said_ms + 1000) {
            s->said_ms = now;
            command.delivery.items[command.delivery.n_items++] = s->item;
        }
    }
    if (command.delivery.n_items > 0 && !raft_propose(d, &command)) {
        FOR_ALL(s, n->sending) {
            s->said_ms = 0;
        }
    }
}

/* This node leads no more: what it has sent since then the leader of now has to know. */
static void hand_over(struct notices *n, uint64_t now)
{
    FOR_ALL(s, n->sending) {
        if (s->item.what != DELIVERY_DONE || is_said(s)) {
            s->item.what = DELIVERY_NONE;
        } else if (now >= s->said_ms + 1000) {
            s->said_ms = now;
            AUTO_ARENA(arena, REPORT_BYTES);
            (void)requests_tell(n->d, "notify.report",
                                value_row(&arena, "name %s, created %ju, end %ju, unheld %u", s->item.name, s->item.created, s->item.end, s->item.unheld), &arena);
        }
    }
}

void notices_poll(struct daemon *d)
{
    struct notices *n = d->notices;
    uint64_t now = daemon_now_ms();
    if (now < n->next_ms || d->shutting || d->table->format < 2) {
        return;
    }
    if (!core_is_leader(d->core)) {
        n->next_ms = now + LOOK_MS;
        n->at = 0;
        hand_over(n, now);
        return;
    }
    while (n->at < RECEIVERS_MAX) {
        if (look_at(&n->sending[n->at++], now)) {
            return;
        }
    }
    n->at = 0;
    n->next_ms = now + LOOK_MS;
    say(n, now);
}

/* ---------------------------------------------------------------- for people */

static bool state(const void *ud, int slot, struct api_notice_state *ret)
{
    const struct notices *n = ud;
    const struct sending *s = &n->sending[slot];
    uint64_t now = daemon_now_ms();
    if (!core_is_leader(n->d->core)) {
        return false;
    }
    bool mine = s->created && s->created == n->d->table->receivers[slot].created;
    *ret = (struct api_notice_state){.tries = mine ? s->tries : 0, .why = s->why,
                                     .next_ms = daemon_wall_ms() + (s->next_ms > now ? (int64_t)(s->next_ms - now) : 0)};
    return true;
}

/* ---------------------------------------------------------------- begin and end */

/* Beside this program, as in the build directory; or where it is installed: sbin/vipd, libexec/vipd/vipd-notify. */
static void find_program(struct notices *n)
{
    char own[PATH_MAX - 64];
    ssize_t len = readlink("/proc/self/exe", own, sizeof own - 1);
    char *slash = len > 0 ? memrchr(own, '/', (size_t)len) : NULL;
    int folder = slash ? (int)(slash - own) : 0;
    TEXT_PRINT(n->program, "%.*s/" PROGRAM, folder, own);
    if (access(n->program, X_OK) < 0) {
        TEXT_PRINT(n->program, "%.*s/../libexec/vipd/" PROGRAM, folder, own);
    }
}

void notices_open(struct daemon *d)
{
    struct notices *n = d->notices = parts_memory(d, sizeof *n);
    n->d = d;
    FOR_ALL(s, n->sending) {
        s->d = d;
    }
    find_program(n);
    d->notices_told = (struct api_notices){.ud = n, .state = state};
}

/* A message that is under way would hold up the end for seconds, and the next run would come after the lease. Whoever leads then sends it again. */
void notices_close(struct daemon *d)
{
    FOR_ALL(s, d->notices->sending) {
        child_abandon(s->child);
        s->child = NULL;
    }
}
