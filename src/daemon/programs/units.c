/*
 * Decides whether each systemd unit that follows a VIP must run or stop on this node, and sends these orders
 * to the helper vipd-units, together with the end of the lease. The units of a VIP are started one after the
 * other, and stopped in reverse. If one fails, all are stopped, the core (the ownership state machine) learns
 * of the failure, and they are tried again for as long as the VIP stays here.
 */

#include "daemon/programs/units.h"

#include <assert.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/backoff.h"
#include "daemon/programs/refusal_filter.h"
#include "daemon/programs/unit_health.h"
#include "daemon/timer.h"
#include "ownership/holder/unit_tenure.h"
#include "table/vip/fallback.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

#define RECONNECT_MS 1000
#define HELPER_RESTART_MS 5000  /* After vipd-units has ended, its socket may be missing this long. */
#define RECONNECT_SOON_MS 50    /* the interval between attempts to connect during that time */
#define RECOVERED_AFTER_MS 3000 /* Units that have failed must be active this long to count as running. */
#define ADOPTION_MS 5000        /* A new process leaves the units of its own VIPs alone this long. */

/* New connections are not refused during a transition: while units start, or stop for a move. */
#define TRANSITION_MAX_MS 30000
#define LISTEN_DELAY_MS 2000 /* A simple service is active before it listens. */
#define MOVE_DELAY_MS 2000   /* A VIP whose units fail moves within this time, if it can. */
#define FILTER_WAIT_MS 200   /* A stop waits this long at most for the refusal filter. */

/* In a planned move, new connections are not accepted either while the units stop or start. This pause also
 * affects other programs' ports, so it ends before a client repeats its SYN. */
#define PAUSE_MAX_MS 950
#define LAST_REQUESTS_MS 100 /* The pause begins this long before the stop. */

static const struct backoff RETRY = {.first_ms = 1000, .max_delay_ms = 30000, .window_ms = 60000};

/*
 * The state of one VIP that has systemd units. Times are those of daemon_now_ms(), or 0 if they are not set.
 */
struct unit_list
{
    int slot;
    uint64_t moved;
    unsigned first; /* the index of its first unit */
    unsigned n;
    bool has_run; /* This process has ordered one of the VIP's units to run. */
    bool has_failed;
    bool is_recovering; /* The units are stopped after a failure. */
    uint16_t n_failures;
    uint32_t n_failed_starts; /* see struct unit_health */
    uint64_t failed_ms;
    uint64_t active_since_ms;
    uint64_t stopping_since_ms;
    uint64_t transition_since_ms;
    bool is_pause_due;
    uint64_t paused_ms;   /* when the pause of new connections began */
    uint64_t unfailed_ms; /* when has_failed was last seen to be false */
    bool has_timed_out;
    struct unit_health health; /* has no checks unless all units are active */
    bool has_failed_check;     /* The units are stopping, and had failed an owner check before. */
    uint64_t ordered_ms;       /* when the order for one of the units last changed */
    bool must_kill;            /* The units that were ordered to stop have had their time. */
    struct unit_tenure tenure;
    bool was_vip_paused;  /* The VIP was paused at the last poll (docs/design/pause.md). */
    bool is_left_stopped; /* A unit has stopped during the pause, and only a person may start it. */

    /* These fields record what the last EV_UNITS event has reported to the core. */
    bool is_reported;
    bool reported_stopped;
    bool reported_failed;
};

struct unit_set
{
    unsigned n_lists;
    unsigned n_units;
    struct unit_list lists[UNITS_MAX];
    struct api_unit units[UNITS_MAX];
};

/* A connection to vipd-units. */
struct units_connection
{
    struct handles handles;
    uv_poll_t poll;
    struct units *units;
    bool has_replied;
};

struct units
{
    const struct context *context;
    struct refusal_filter *filter;
    struct timer poll_timer;
    uint64_t started_ms;
    uint64_t table_changed; /* table->changed when `set` was built */
    struct unit_set set;
    struct unit_set previous_set; /* used while `set` is rebuilt */
    uint64_t failed_checks;       /* see struct api_units */

    struct units_connection *connection; /* NULL if there is none */
    int connect_error;                   /* the errno of the last attempt to connect, or 0 */
    uint64_t connect_at_ms;
    uint64_t helper_due_ms; /* until when vipd-units may be restarting */
    uint64_t generation;    /* incremented whenever the orders change */
    uint64_t sent_generation;
    time_ns sent_lease_end;
    bool has_had_lease; /* Until this process has had a lease, that of the previous process applies. */
    struct unit_message message;
};

static void poll_units(void *ud)
{
    units_poll(ud);
}

struct units *units_new(const struct context *context)
{
    struct units *units = daemon_alloc(sizeof *units);

    units->context = context;
    units->filter = refusal_filter_new(context, poll_units, units);
    units->started_ms = daemon_now_ms();
    timer_init(&units->poll_timer, context, units);
    return units;
}

void units_free(struct units *units)
{
    refusal_filter_free(units->filter);
    free(units);
}

void units_close(struct units *units)
{
    handles_close(units->connection);
    units->connection = NULL;
}

static struct api_unit *find_unit(struct unit_set *set, const char *name)
{
    for (unsigned i = 0; i < set->n_units; i++) {
        if (streq(set->units[i].name, name)) {
            return &set->units[i];
        }
    }
    return NULL;
}

/* Returns whether the state means that the unit does not run, as far as vipd can know or change that. */
static bool is_unit_down(enum unit_state state)
{
    switch (state) {
    case UNIT_STATE_STOPPED:
    case UNIT_STATE_FAILED:
    case UNIT_STATE_MISSING:
    case UNIT_STATE_FORBIDDEN:
    case UNIT_STATE_UNREACHABLE:
        return true;
    case UNIT_STATE_UNKNOWN:
    case UNIT_STATE_STARTING:
    case UNIT_STATE_ACTIVE:
    case UNIT_STATE_STOPPING:
        return false;
    }
    return false;
}

static struct unit_list *find_unit_list_of_vip(struct unit_set *set, int slot)
{
    for (unsigned i = 0; i < set->n_lists; i++) {
        if (set->lists[i].slot == slot) {
            return &set->lists[i];
        }
    }
    return NULL;
}

/* ---------------------------------------------------- Building the set of units from the replicated table */

/* Returns whether the VIP's last move was planned, or undoes a planned one. */
static bool is_moving_as_planned(const struct vip *vip)
{
    return vip->owner != SLOT_NONE &&
           (reason_is_planned(vip->reason) || fallback_get_trial_origin(vip) != SLOT_NONE);
}

/* Appends a VIP and its units to units->set. What units->previous_set knows about them is kept. */
static void add_units_of_vip(struct units *units, int slot, const struct vip *vip)
{
    struct unit_set *set = &units->set;
    const struct unit_list *previous_list = find_unit_list_of_vip(&units->previous_set, slot);
    struct unit_list list = previous_list != NULL ? *previous_list : (struct unit_list){.slot = slot};
    const char *cursor = units_get_list(units->context->table, vip);
    char name[UNIT_NAME_SIZE];

    list.first = set->n_units;
    list.n = 0;
    while (set->n_units < UNITS_MAX && units_parse_next_name(&cursor, name)) {
        if (find_unit(set, name) != NULL) {
            continue; /* This VIP was deleted, and another one has the unit now. */
        }
        const struct api_unit *previous = find_unit(&units->previous_set, name);
        struct api_unit *unit = &set->units[set->n_units];
        if (previous != NULL) {
            *unit = *previous;
        } else {
            *unit = (struct api_unit){.order = UNIT_ORDER_KEEP, .state = UNIT_STATE_UNKNOWN};
            TEXT_COPY(unit->name, name);
            list.is_recovering = false;
        }
        unit->vip = slot;
        set->n_units++;
        list.n++;
    }
    if (list.moved != vip->moved) {
        list.moved = vip->moved;
        list.transition_since_ms = 0;
        list.is_pause_due = previous_list != NULL && is_moving_as_planned(vip);
        list.paused_ms = 0;
        list.has_failed = false;
        list.n_failed_starts = 0;
        list.is_recovering = false;
        list.is_reported = false;
        list.is_left_stopped = false;
    }
    set->lists[set->n_lists] = list;
    set->n_lists++;
}

static void add_units_of_all_vips(struct units *units, bool deleted)
{
    const struct table *table = units->context->table;

    FOR_USED_VIPS(slot, vip, table) {
        if (vip->deleted == deleted && units->set.n_lists < UNITS_MAX && units_follow_vip(table, vip)) {
            add_units_of_vip(units, slot, vip);
        }
    }
}

/* Rebuilds the set of systemd units if the replicated table has changed. This function posts no event to the
 * core. */
static void rebuild_units_if_table_changed(struct units *units)
{
    const struct table *table = units->context->table;

    if (!units->context->caught_up || units->table_changed == table->changed) {
        return;
    }
    units->table_changed = table->changed;
    units->failed_checks &= table->owner_checks;
    if (units->set.n_lists == 0 && !table_has_vip_strings(table)) {
        return;
    }
    bool had_units = units->set.n_lists > 0;
    if (had_units || units->previous_set.n_lists > 0) {
        units->previous_set = units->set;
    }
    units->set.n_lists = 0;
    units->set.n_units = 0;
    add_units_of_all_vips(units, false);
    add_units_of_all_vips(units, true);
    units->generation++;
}

/* ---------------------------------------------------------------- The connection to vipd-units */

static void set_state_of_all_units(struct units *units, enum unit_state state)
{
    for (unsigned i = 0; i < units->set.n_units; i++) {
        units->set.units[i].state = state;
    }
}

static void disconnect_and_reset_unit_states(struct units *units)
{
    units_close(units);
    set_state_of_all_units(units, UNIT_STATE_UNKNOWN);
}

static void store_unit_states(struct units *units, const struct unit_message *reply)
{
    if (reply->generation != units->generation) {
        return; /* The reply is to outdated orders; a newer one follows. */
    }
    for (uint32_t i = 0; i < reply->n_items; i++) {
        struct api_unit *unit = find_unit(&units->set, reply->items[i].name);
        if (unit != NULL) {
            unit->state = (enum unit_state)reply->items[i].state;
            unit->is_enabled = reply->items[i].is_enabled != 0;
        }
    }
}

static void on_reply(uv_poll_t *poll, int status, int events)
{
    struct units_connection *connection = poll->data;
    struct units *units = connection->units;

    ssize_t size = recv(connection->handles.fd, &units->message, sizeof units->message, MSG_TRUNC);
    if (size < 0 && errno == EAGAIN && status == 0) {
        return;
    }
    if (size <= 0 || !unit_message_is_valid(&units->message, (size_t)size)) {
        log_write(LOG_UNITS_LOST, "socket=%s", UNITS_SOCKET_PATH);
        if (connection->has_replied) {
            units->helper_due_ms = daemon_now_ms() + HELPER_RESTART_MS;
            units->connect_at_ms = 0;
        }
        disconnect_and_reset_unit_states(units);
        return;
    }
    connection->has_replied = true;
    store_unit_states(units, &units->message);
    units_poll(units);
}

/* Returns a connected socket, or -errno. A connection to a Unix socket is made or refused at once. */
static int open_socket(void)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = UNITS_SOCKET_PATH};
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return -errno;
    }
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) < 0) {
        return -errno;
    }
    return fd_take_ownership(&fd);
}

static int open_connection(struct units *units)
{
    struct units_connection *connection = HANDLES_NEW(struct units_connection, units->context->loop, NULL);

    if (connection == NULL) {
        return -ENOMEM;
    }
    connection->units = units;
    int err = handles_add_poll(connection, &connection->poll, open_socket(), on_reply);
    if (err < 0) {
        handles_close(connection);
        return err;
    }
    units->connection = connection;
    units->sent_generation = 0;
    set_state_of_all_units(units, UNIT_STATE_UNKNOWN);
    return 0;
}

static void connect_if_due(struct units *units)
{
    bool may_be_restarting = daemon_now_ms() < units->helper_due_ms;

    if (units->connection == NULL && daemon_now_ms() >= units->connect_at_ms) {
        units->connect_at_ms = daemon_now_ms() + (may_be_restarting ? RECONNECT_SOON_MS : RECONNECT_MS);
        units->connect_error = -open_connection(units);
    }
    if (units->connect_error != 0 && !may_be_restarting) {
        set_state_of_all_units(units, UNIT_STATE_UNREACHABLE);
    }
}

/* Returns whether a unit runs or is stopping, so that vipd-units would kill it at the end of the lease. */
static bool does_any_unit_need_lease(const struct units *units)
{
    FOR_FIRST(unit, units->set.units, units->set.n_units) {
        if (unit->order == UNIT_ORDER_RUN || !is_unit_down(unit->state)) {
            return true;
        }
    }
    return false;
}

static void send_desired_unit_states_if_changed(struct units *units, time_ns lease_end)
{
    struct unit_message *message = &units->message;
    bool is_renewal = does_any_unit_need_lease(units) && lease_end != units->sent_lease_end;

    units->has_had_lease |= lease_end != 0;
    if (units->connection == NULL || (units->sent_generation == units->generation && !is_renewal)) {
        return;
    }
    message->version = UNIT_MESSAGE_VERSION;
    message->n_items = units->set.n_units;
    message->generation = units->generation;
    message->lease_end_ns = lease_end;
    for (unsigned i = 0; i < units->set.n_units; i++) {
        const struct api_unit *unit = &units->set.units[i];
        const struct unit_list *list = find_unit_list_of_vip(&units->set, unit->vip);
        message->items[i] = (struct unit_item){.order = (uint8_t)unit->order,
                                               .may_continue = list->tenure.is_open,
                                               .has_deadline = units->has_had_lease,
                                               .must_kill = list->must_kill};
        if (unit->order == UNIT_ORDER_RUN) {
            message->items[i].must_not_start = list->is_left_stopped;
        }
        TEXT_COPY(message->items[i].name, unit->name);
    }
    /* After an error the next poll tries again, or on_reply() notices that the connection has ended. */
    if (send(units->connection->handles.fd, message, unit_message_get_size(message), MSG_NOSIGNAL) > 0) {
        units->sent_generation = units->generation;
        units->sent_lease_end = lease_end;
    }
}

/* ------------------------------------------------------------ Letting clients wait during a transition */

static bool is_in_transition(const struct units *units, const struct unit_list *list, uint64_t now_ms)
{
    const struct vip *vip = &units->context->table->vips[list->slot];

    if (!context_owns_vip(units->context, vip)) {
        return vip->owner != SLOT_NONE && context_host_has_vip(units->context, vip);
    }
    if (list->has_failed) {
        /* After its first failure here, the VIP is probably about to move. */
        return now_ms < list->unfailed_ms + MOVE_DELAY_MS;
    }
    return list->active_since_ms == 0 || now_ms < list->active_since_ms + LISTEN_DELAY_MS;
}

static void poll_again_at(struct units *units, uint64_t at_ms, uint64_t now_ms)
{
    assert(at_ms > now_ms);
    timer_start_unless_due_sooner(&units->poll_timer, poll_units, at_ms - now_ms);
}

static void update_refusal_filter(struct units *units)
{
    struct filtered_vips vips = {0};

    FOR_FIRST(list, units->set.lists, units->set.n_lists) {
        uint64_t now_ms = daemon_now_ms();
        if (!list->has_failed) {
            list->unfailed_ms = now_ms;
        }
        if (!is_in_transition(units, list, now_ms)) {
            list->transition_since_ms = 0;
            continue;
        }
        if (list->transition_since_ms == 0) {
            list->transition_since_ms = now_ms;
        }
        bitset_assign(vips.all, list->slot, now_ms < list->transition_since_ms + TRANSITION_MAX_MS);
        if (list->paused_ms != 0 && now_ms < list->paused_ms + PAUSE_MAX_MS) {
            bitset_assign(vips.paused, list->slot, true);
            poll_again_at(units, list->paused_ms + PAUSE_MAX_MS, now_ms);
        }
    }
    refusal_filter_set_vips(units->filter, &vips);
}

/* Stops accepting the VIP's new connections, once in each planned move. */
static void begin_pause_if_due(struct unit_list *list)
{
    if (list->is_pause_due) {
        list->is_pause_due = false;
        list->paused_ms = daemon_now_ms();
        list->transition_since_ms = list->paused_ms;
    }
}

/* Prepares the stop of a VIP's running units. Returns whether it must wait, because clients would fail. */
static bool delay_stop_for_clients(struct units *units, struct unit_list *list)
{
    if (list->active_since_ms == 0 || list->is_recovering) {
        return false;
    }
    begin_pause_if_due(list);
    uint64_t now_ms = daemon_now_ms();
    if (list->paused_ms != 0 && now_ms < list->paused_ms + LAST_REQUESTS_MS) {
        poll_again_at(units, list->paused_ms + LAST_REQUESTS_MS, now_ms);
        return true;
    }
    return refusal_filter_is_busy(units->filter) && now_ms < list->transition_since_ms + FILTER_WAIT_MS;
}

/* ---------------------------------------------------------------- Deciding which units must run or stop */

static const char *get_vip_name(const struct units *units, const struct unit_list *list)
{
    return units->context->table->vips[list->slot].name;
}

static void set_desired_unit_state(struct units *units, struct unit_list *list, struct api_unit *unit,
                                   enum unit_order order)
{
    if (unit->order == order) {
        return;
    }
    if (order == UNIT_ORDER_RUN) {
        log_write(LOG_UNIT_START, "unit=%s vip=%s", unit->name, get_vip_name(units, list));
    } else if (unit->order == UNIT_ORDER_RUN && !is_unit_down(unit->state)) {
        log_write(list->tenure.is_interrupted ? LOG_UNIT_SUSPEND : LOG_UNIT_STOP, "unit=%s vip=%s",
                  unit->name, get_vip_name(units, list));
    }
    unit->order = order;
    unit->state = UNIT_STATE_UNKNOWN;
    list->ordered_ms = daemon_now_ms();
    list->must_kill = false;
    units->generation++;
}

/* Returns the first unit of the list that should run and has failed, or NULL. */
static const struct api_unit *find_failed_unit(const struct units *units, const struct unit_list *list)
{
    for (unsigned i = list->first; i < list->first + list->n; i++) {
        const struct api_unit *unit = &units->set.units[i];
        if (unit->order == UNIT_ORDER_RUN && is_unit_down(unit->state) && unit->state != UNIT_STATE_STOPPED) {
            return unit;
        }
    }
    return NULL;
}

static void detect_unit_failure(struct units *units, struct unit_list *list)
{
    const struct api_unit *unit = find_failed_unit(units, list);
    uint64_t now_ms = daemon_now_ms();

    if (unit != NULL) {
        log_write(LOG_UNIT_FAILED, "unit=%s vip=%s why=\"%s\"", unit->name, get_vip_name(units, list),
                  api_describe_unit_fault(unit->state));
    } else if (unit_health_get_verdict(&list->health) != UNIT_VERDICT_BROKEN) {
        return;
    }
    if (list->health.is_overdue) {
        list->n_failed_starts++;
    }
    list->n_failures = backoff_count_failure(RETRY, list->n_failures, now_ms - list->failed_ms);
    list->failed_ms = now_ms;
    list->is_recovering = true;
    /* The failure is reported again: the core forgets it when the VIP moves. */
    list->is_reported = false;
    /* A failure during the daemon's shutdown does not count: when the host shuts down, systemd stops the unit
     * while the VIP is still being moved away. */
    list->has_failed = units->context->phase == PHASE_RUNNING;
}

/* During the pause of a VIP, its units stay under the lease, but nothing counts as their failure. */
static void overlook_unit_failure(const struct units *units, struct unit_list *list)
{
    enum unit_verdict verdict = unit_health_get_verdict(&list->health);

    if (verdict == UNIT_VERDICT_BROKEN || verdict == UNIT_VERDICT_NEVER_PASSED) {
        list->health = (struct unit_health){0};
    }
    list->has_failed = false;
    list->is_left_stopped |= find_failed_unit(units, list) != NULL;
}

/* After a pause, units that do not run are started as after a move, and have the usual time to pass. */
static void end_pause_of_vip(const struct units *units, struct unit_list *list)
{
    list->is_left_stopped = false;
    list->is_recovering |= find_failed_unit(units, list) != NULL;
    if (unit_health_get_verdict(&list->health) != UNIT_VERDICT_HEALTHY) {
        list->health = (struct unit_health){0};
    }
}

/* Orders a VIP's units to run, each once the units before it are active. Returns whether all are active. */
static bool start_units_in_order(struct units *units, struct unit_list *list)
{
    list->has_run = true;
    for (unsigned i = list->first; i < list->first + list->n; i++) {
        struct api_unit *unit = &units->set.units[i];
        set_desired_unit_state(units, list, unit, UNIT_ORDER_RUN);
        if (unit->state != UNIT_STATE_ACTIVE) {
            return false;
        }
    }
    return true;
}

/*
 * Orders each unit to stop once those after it have stopped. Without a lease, all are stopped at once.
 * Returns whether all have stopped.
 */
static bool stop_units_in_reverse(struct units *units, struct unit_list *list, bool has_lease)
{
    bool have_stopped = true;

    for (unsigned i = list->first + list->n; i > list->first; i--) {
        struct api_unit *unit = &units->set.units[i - 1];
        if (have_stopped || !has_lease || unit->order != UNIT_ORDER_RUN) {
            set_desired_unit_state(units, list, unit, UNIT_ORDER_STOP);
        }
        have_stopped = have_stopped && is_unit_down(unit->state);
    }
    return have_stopped;
}

/*
 * Returns whether an earlier daemon process may have left the VIP's units running, for this process to adopt.
 */
static bool may_have_units_to_adopt(const struct units *units, const struct unit_list *list)
{
    return !list->has_run && daemon_now_ms() < units->started_ms + ADOPTION_MS &&
           context_owns_vip(units->context, &units->context->table->vips[list->slot]);
}

/* Returns the VIP's owner checks, except for those that would only repeat what vipd-units reports. */
static uint64_t get_checks_to_run(const struct units *units, const struct unit_list *list)
{
    const struct table *table = units->context->table;

    return table_get_owner_checks(table, &table->vips[list->slot]) & table->owner_checks;
}

/* Returns the health of a VIP's active units. It first discards the results if their checks have changed. */
static enum unit_verdict update_health(const struct units *units, struct unit_list *list)
{
    uint64_t checks = get_checks_to_run(units, list);
    uint64_t changed = 0;

    FOR_BITS(check, checks) {
        changed = MAX(changed, units->context->table->checks[check].changed);
    }
    if (list->health.checks != checks || list->health.changed != changed) {
        list->health = (struct unit_health){.checks = checks,
                                            .changed = changed,
                                            .since_ms = daemon_now_ms(),
                                            .n_failed_starts = list->n_failed_starts};
    }
    return unit_health_get_verdict(&list->health);
}

static void update_units_that_should_run(struct units *units, struct unit_list *list)
{
    list->stopping_since_ms = 0;
    list->has_timed_out = false;
    list->has_failed_check = false;
    if (context_owns_vip(units->context, &units->context->table->vips[list->slot])) {
        begin_pause_if_due(list);
    }
    if (!start_units_in_order(units, list)) {
        list->active_since_ms = 0;
        list->health = (struct unit_health){0};
        return;
    }
    list->paused_ms = 0;
    list->is_left_stopped = false;
    enum unit_verdict verdict = update_health(units, list);
    if (verdict == UNIT_VERDICT_NEVER_PASSED && !list->was_vip_paused) {
        /* The units keep running for a while, because the application may only be slow. */
        list->has_failed = true;
    }
    if (verdict != UNIT_VERDICT_HEALTHY) {
        list->active_since_ms = 0;
        return;
    }
    list->n_failed_starts = 0;
    if (list->active_since_ms == 0) {
        list->active_since_ms = daemon_now_ms();
    }
    if (daemon_now_ms() >= list->active_since_ms + RECOVERED_AFTER_MS) {
        list->has_failed = false;
    }
}

/* An application that hangs does not react to a stop either, and its VIP would wait for systemd's timeout. */
static void order_kill_if_due(struct units *units, struct unit_list *list, uint64_t now_ms)
{
    uint32_t grace_ms = units->context->table->settings.unit_kill_after_ms;

    if (!list->has_failed_check || list->must_kill || grace_ms == 0) {
        return;
    }
    if (now_ms < list->ordered_ms + grace_ms) {
        poll_again_at(units, list->ordered_ms + grace_ms, now_ms);
        return;
    }
    log_write(LOG_UNIT_KILL, "vip=%s waited_ms=%u", get_vip_name(units, list), grace_ms);
    list->must_kill = true;
    units->generation++;
}

/* Orders a VIP's units to stop. Returns whether they have stopped, or UNIT_STOP_MAX_MS has passed. */
static bool update_units_that_should_stop(struct units *units, struct unit_list *list, bool has_lease)
{
    uint64_t now_ms = daemon_now_ms();

    list->active_since_ms = 0;
    list->has_failed_check |= list->health.failed != 0;
    list->health = (struct unit_health){0};
    if (stop_units_in_reverse(units, list, has_lease)) {
        list->has_failed_check = false;
        list->must_kill = false;
        list->stopping_since_ms = 0;
        list->has_timed_out = false;
        if (now_ms >= list->failed_ms + backoff_delay_ms(RETRY, list->n_failures)) {
            list->is_recovering = false;
        }
        return true;
    }
    order_kill_if_due(units, list, now_ms);
    if (list->stopping_since_ms == 0) {
        list->stopping_since_ms = now_ms;
    }
    if (!list->has_timed_out && now_ms >= list->stopping_since_ms + UNIT_STOP_MAX_MS) {
        log_write(LOG_UNIT_STUCK, "vip=%s waited_s=%d", get_vip_name(units, list), UNIT_STOP_MAX_MS / 1000);
        list->has_timed_out = true;
        (void)stop_units_in_reverse(units, list, false);
    }
    return list->has_timed_out;
}

/* A tenure begins only after all orders were sent, because vipd-units must see the end of the last one. */
static void update_tenure(struct units *units, struct unit_list *list, bool were_orders_sent, time_ns now)
{
    bool was_open = list->tenure.is_open;

    if (list->is_recovering) {
        list->tenure = (struct unit_tenure){0};
    } else if (was_open || were_orders_sent) {
        unit_tenure_update(&list->tenure, units->context->core, list->slot, now);
    }
    if (list->tenure.is_open != was_open) {
        units->generation++;
    }
}

/* Updates the orders for one VIP's units. Returns whether they count as stopped. */
static bool update_desired_unit_states_of_vip(struct units *units, struct unit_list *list,
                                              bool were_orders_sent, time_ns now)
{
    const struct core *core = units->context->core;
    bool should_run = core_may_run_units(core, list->slot, now);
    bool is_vip_paused = vip_is_paused(&units->context->table->vips[list->slot]);

    if (list->was_vip_paused && !is_vip_paused) {
        end_pause_of_vip(units, list);
    }
    list->was_vip_paused = is_vip_paused;
    if (is_vip_paused) {
        overlook_unit_failure(units, list);
    } else if (should_run) {
        detect_unit_failure(units, list);
    }
    update_tenure(units, list, were_orders_sent, now);
    if (should_run && !list->is_recovering) {
        update_units_that_should_run(units, list);
        return false;
    }
    if (may_have_units_to_adopt(units, list)) {
        return false;
    }
    bool has_lease = core_is_leased(core, now);
    if (has_lease && delay_stop_for_clients(units, list)) {
        return false;
    }
    return update_units_that_should_stop(units, list, has_lease);
}

/* ---------------------------------------------------- Polling, and reporting the units' state to the core */

static void report_unit_state_to_core(struct units *units, struct unit_list *list, bool have_stopped)
{
    if (list->is_reported && list->reported_stopped == have_stopped &&
        list->reported_failed == list->has_failed) {
        return;
    }
    list->is_reported = true;
    list->reported_stopped = have_stopped;
    list->reported_failed = list->has_failed;
    POST_EVENT(units->context, EV_UNITS,
               .units = {.vip = (uint16_t)list->slot,
                         .have_stopped = have_stopped,
                         .have_failed = list->has_failed});
}

void units_poll(struct units *units)
{
    rebuild_units_if_table_changed(units);
    /* This function runs at every wake-up, and the filter's sets are large. */
    bool uses_filter = units->set.n_lists > 0 || !refusal_filter_is_empty(units->filter);
    if (uses_filter && !context_is_stopping(units->context)) {
        update_refusal_filter(units);
    }
    if (units->set.n_lists == 0) {
        if (units->connection != NULL) {
            /* The empty list tells vipd-units that its units follow no VIP, and may stop at their own pace.
             */
            send_desired_unit_states_if_changed(units, 0);
            disconnect_and_reset_unit_states(units);
        }
        return;
    }
    if (context_is_stopping(units->context)) {
        return; /* The units run until the lease ends, which a restarted daemon renews. */
    }
    connect_if_due(units);
    bool were_orders_sent = units->sent_generation == units->generation;
    for (unsigned i = 0; i < units->set.n_lists; i++) {
        struct unit_list *list = &units->set.lists[i];
        bool have_stopped = update_desired_unit_states_of_vip(units, list, were_orders_sent, daemon_now());
        report_unit_state_to_core(units, list, have_stopped);
    }
    update_refusal_filter(units); /* A pause may have begun or ended. */
    send_desired_unit_states_if_changed(units, core_get_lease_end(units->context->core, daemon_now()));
}

/* Returns whether this node is about to hold the VIP, or holds it, and its units are not known to fail. */
static bool expects_units_to_run(const struct units *units, int slot)
{
    const struct context *context = units->context;
    const struct vip *vip = &context->table->vips[slot];

    if (!context_owns_vip(context, vip)) {
        return false;
    }
    const struct link *link = core_link_for(context->core, slot);
    return link != NULL && link->up && !conflict_withholds_address(vip->obstacles.conflict.kind) &&
           vip->obstacles.refusal.kind == REFUSAL_NONE;
}

static bool have_units_started(const struct units *units, const struct unit_list *list)
{
    for (unsigned i = list->first; i < list->first + list->n; i++) {
        const struct api_unit *unit = &units->set.units[i];
        if (unit->order != UNIT_ORDER_RUN || unit->state != UNIT_STATE_ACTIVE) {
            return false;
        }
    }
    return (get_checks_to_run(units, list) & ~list->health.passed) == 0;
}

static void append_vip_if_it_fits(struct lacks *vips, int slot)
{
    if (vips->n < LACKS_MAX) {
        vips->vips[vips->n] = (uint16_t)slot;
        vips->n++;
    }
}

bool units_list_starts(struct units *units, struct unit_starts *ret)
{
    unsigned n_starting = 0;

    /* The heartbeat that confirms a change must already know of new units. */
    rebuild_units_if_table_changed(units);
    *ret = (struct unit_starts){0};
    FOR_FIRST(list, units->set.lists, units->set.n_lists) {
        if (have_units_started(units, list) || !expects_units_to_run(units, list->slot)) {
            continue;
        }
        n_starting++;
        append_vip_if_it_fits(&ret->pending, list->slot);
        if (list->health.unready != 0) {
            append_vip_if_it_fits(&ret->failing, list->slot);
        }
    }
    if (n_starting > LACKS_MAX) {
        ret->pending.n = 0;
    }
    return n_starting > 0;
}

struct unit_checks units_get_checks(const struct units *units)
{
    struct unit_checks checks = {0};

    FOR_FIRST(list, units->set.lists, units->set.n_lists) {
        checks.wanted |= list->health.checks;
        checks.awaited |= list->health.checks & ~list->health.passed;
    }
    return checks;
}

void units_record_check_run(struct units *units, int check, bool has_succeeded, const char *detail)
{
    const struct check_spec *spec = &units->context->table->checks[check].spec;

    if (has_succeeded) {
        units->failed_checks &= ~(UINT64_C(1) << check);
    }
    FOR_FIRST(list, units->set.lists, units->set.n_lists) {
        if (!has_bit(list->health.checks, check)) {
            continue;
        }
        if (unit_health_record_run(&list->health, check, spec, has_succeeded, daemon_now_ms())) {
            log_write(LOG_UNIT_CHECK_FAILS, "check=%s vip=%s why=\"%s\"", spec->name,
                      get_vip_name(units, list), detail);
        }
        units->failed_checks |= list->health.failed;
    }
}

struct api_units units_get_states(const struct units *units)
{
    return (struct api_units){.units = units->set.units,
                              .n = units->set.n_units,
                              .connect_error = units->connect_error,
                              .failed_checks = units->failed_checks};
}
