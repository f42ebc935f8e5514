/* Asks other nodes for probes. See remote_probes.h. */

#include "daemon/ports/remote_probes.h"

#include "daemon/cluster/forward.h"
#include "ownership/holder/stopped_servers.h"
#include "wire/port_messages.h"

constexpr uint64_t RESULT_TIMEOUT_MS = 1500; /* After this time, another node is asked. */
constexpr uint64_t SURVEY_JITTER_MS = 200;
constexpr uint64_t UNANSWERED_INTERVAL_MS = 60000; /* A firewall may log each probe that it drops. */
constexpr unsigned UNANSWERED_TURNS_N = 3;
constexpr uint64_t URGENT_SPACING_MS = 125;
constexpr uint64_t ROUTINE_SPACING_MS = 500;
constexpr uint64_t BURST_N = 16;
constexpr size_t MESSAGE_ARENA_BYTES = 1 << 16;

static const uint64_t INTERVALS_MS[] = {
    [PROBE_NEED_ROUTINE] = 10000 - SURVEY_JITTER_MS,
    [PROBE_NEED_REPEATED] = 2000,
    [PROBE_NEED_URGENT] = 500,
};

/* Probes of VIPs cause ARP, so there are only a few a second. They take turns. */
struct vip_lane
{
    uint64_t spacing_ms;
    uint64_t free_ms; /* when the probes so far would have been sent at that spacing */
    size_t next;      /* the index of the entry whose turn it is */
};

/* A port at one of this node's own addresses, which all its VIPs in that subnet share. */
struct node_port
{
    struct endpoint at;
    bool is_udp;
    const struct port_entry *user; /* any entry with this port; valid only in remote_probes_ask() */
    bool is_expected;              /* The probe has been answered on some holder. */
    bool is_expired;
    enum probe_need need;
    struct probe_request_state request;
    struct probe_record result;
    struct probe_record at_vip; /* the last result at a VIP where the probe has been answered before */
};

struct remote_probes
{
    const struct context *context;
    const struct members *members;
    struct vip_lane urgent;
    struct vip_lane routine;
    size_t n_node_ports;
    struct node_port node_ports[NODE_PORTS_MAX];
};

struct remote_probes *remote_probes_new(const struct context *context, const struct members *members)
{
    struct remote_probes *probes = daemon_alloc(sizeof *probes);

    probes->context = context;
    probes->members = members;
    probes->urgent.spacing_ms = URGENT_SPACING_MS;
    probes->routine.spacing_ms = ROUTINE_SPACING_MS;
    return probes;
}

void remote_probes_free(struct remote_probes *probes)
{
    free(probes);
}

/* Returns the index of the port, or the number of ports. */
static size_t find_node_port(const struct remote_probes *probes, const struct addr *addr, uint16_t number,
                             bool is_udp)
{
    FOR_FIRST(port, probes->node_ports, probes->n_node_ports) {
        if (port->at.port == number && port->is_udp == is_udp && addr_equal(&port->at.addr, addr)) {
            return (size_t)(port - probes->node_ports);
        }
    }
    return probes->n_node_ports;
}

static size_t find_port_of_entry(const struct remote_probes *probes, const struct port_entry *entry)
{
    return find_node_port(probes, &entry->node_address, entry->at.port, entry->is_udp);
}

void remote_probes_fill_sample(const struct remote_probes *probes, const struct port_entry *entry,
                               struct port_sample *sample)
{
    size_t index = find_port_of_entry(probes, entry);

    if (index < probes->n_node_ports) {
        sample->at_node = probes->node_ports[index].result;
        sample->at_other_vip = probes->node_ports[index].at_vip;
    }
}

/* ---------------------------------------------------------------- Requests */

/* Returns the running nodes that can reach the VIP's subnet from an address of their own. */
static uint64_t find_probers(const struct context *context, const struct port_entry *entry)
{
    const struct vip *vip = &context->table->vips[entry->slot];
    uint64_t running = core_get_running_peers(context->core, daemon_now());
    uint64_t probers = 0;

    FOR_BITS(node, running) {
        const struct link *link = table_link_for(context->table, node, vip);

        if (link != nullptr && link->up) {
            probers |= 1ull << node;
        }
    }
    return probers;
}

/* The node that was asked last is asked again only if it got an answer, so that the fault of one node does
 * not make a port fail. Returns whether a node was asked. */
static bool ask_node(const struct remote_probes *probes, uint64_t probers, struct port_probe_message message,
                     struct probe_request_state *request)
{
    if (probers == 0) {
        return false;
    }
    if (request->asked_ms != 0 && !request->was_answered) {
        request->turn++;
    }
    for (unsigned n_skipped = request->turn % (unsigned)__builtin_popcountll(probers); n_skipped > 0;
         n_skipped--) {
        (void)bits_pop_lowest(&probers);
    }
    message.asked_ms = daemon_now_ms();
    *request =
        (struct probe_request_state){.asked_ms = message.asked_ms, .turn = request->turn, .is_open = true};

    AUTO_ARENA(arena, MESSAGE_ARENA_BYTES);
    uint64_t id = probes->context->table->nodes[bits_pop_lowest(&probers)].id;
    return forward_notify_node(probes->members, id, "ports.probe",
                               port_probe_message_encode(&message, &arena), &arena);
}

static bool is_due(const struct probe_request_state *request, uint64_t interval_ms, uint64_t now_ms)
{
    uint64_t wait_ms = request->is_open ? RESULT_TIMEOUT_MS : interval_ms;

    return request->asked_ms == 0 || now_ms >= request->asked_ms + wait_ms;
}

static void note_need_of_entry(struct remote_probes *probes, const struct port_entry *entry)
{
    size_t index = find_port_of_entry(probes, entry);

    if (index == NODE_PORTS_MAX) {
        return;
    }
    struct node_port *port = &probes->node_ports[index];
    if (index == probes->n_node_ports) {
        *port = (struct node_port){.at = {.addr = entry->node_address, .port = entry->at.port},
                                   .is_udp = entry->is_udp};
        probes->n_node_ports++;
    }
    port->user = entry;
    port->is_expected |= (entry->tracked.facts & PORT_FACT_PROBE_AT_NODE) != 0;
    port->need = MAX(port->need, tracked_port_need_node_probe(&entry->tracked));
}

static void list_node_ports(struct remote_probes *probes, const struct port_list *list)
{
    FOR_FIRST(port, probes->node_ports, probes->n_node_ports) {
        port->user = nullptr;
        port->is_expected = false;
        port->need = PROBE_NEED_NONE;
    }
    FOR_FIRST(entry, list->entries, list->n) {
        if ((*entry)->is_learnt && (*entry)->tracked.has_probe) {
            note_need_of_entry(probes, *entry);
        }
    }
    for (size_t i = probes->n_node_ports; i > 0; i--) {
        if (probes->node_ports[i - 1].user == nullptr) {
            probes->n_node_ports--;
            probes->node_ports[i - 1] = probes->node_ports[probes->n_node_ports];
        }
    }
}

/* Returns whether further probes may be due. */
static bool ask_for_node_ports(struct remote_probes *probes, uint64_t now_ms)
{
    unsigned n_asked = 0;

    FOR_FIRST(port, probes->node_ports, probes->n_node_ports) {
        if (port->need == PROBE_NEED_NONE || port->at.addr.family == 0) {
            /* An old result would be taken for a new one when the port is needed again. */
            port->request = (struct probe_request_state){0};
            port->result = (struct probe_record){0};
            continue;
        }
        bool is_hopeless = !port->is_expected && port->request.turn >= UNANSWERED_TURNS_N;
        uint64_t interval_ms = INTERVALS_MS[port->need];
        if (is_hopeless && port->need == PROBE_NEED_ROUTINE) {
            interval_ms = UNANSWERED_INTERVAL_MS;
        }
        if (port->is_expired && port->is_expected) {
            interval_ms = INTERVALS_MS[PROBE_NEED_URGENT];
        }
        if (n_asked < BURST_N && is_due(&port->request, interval_ms, now_ms)) {
            port->is_expired = false;
            n_asked +=
                ask_node(probes, find_probers(probes->context, port->user),
                         (struct port_probe_message){.at = port->at, .is_udp = port->is_udp}, &port->request);
        }
    }
    return n_asked == BURST_N;
}

static bool ask_for_vip(const struct remote_probes *probes, struct port_entry *entry, uint64_t probers)
{
    int previous = (int)probes->context->table->vips[entry->slot].prev;

    /* Right after a move, the previous owner may still have the address. */
    if (entry->tracked.tenure.at_vip.asked_ms == 0 && previous != SLOT_NONE &&
        (probers & ~(1ull << previous)) != 0) {
        probers &= ~(1ull << previous);
    }
    return ask_node(probes, probers, (struct port_probe_message){.at = entry->at, .is_udp = entry->is_udp},
                    &entry->request);
}

/* Returns whether any VIP needs a probe of that lane, and can get it. */
static bool ask_for_vips(struct remote_probes *probes, struct vip_lane *lane, const struct port_list *list,
                         uint64_t now_ms)
{
    bool is_needed = false;

    lane->free_ms = MAX(lane->free_ms, now_ms);
    for (size_t n = 0; n < list->n && lane->free_ms < now_ms + BURST_N * lane->spacing_ms; n++) {
        struct port_entry *entry = list->entries[lane->next % list->n];
        enum probe_need need = tracked_port_need_vip_probe(&entry->tracked, entry->is_learnt);

        lane->next++;
        if (!entry->is_judged || need == PROBE_NEED_NONE ||
            (need == PROBE_NEED_URGENT) != (lane == &probes->urgent)) {
            continue;
        }
        uint64_t probers = find_probers(probes->context, entry);
        /* A VIP has no probes at rest, so a routine one is wanted at once. */
        uint64_t interval_ms = INTERVALS_MS[need == PROBE_NEED_ROUTINE ? PROBE_NEED_URGENT : need];
        is_needed |= probers != 0;
        if (is_due(&entry->request, interval_ms, now_ms) && ask_for_vip(probes, entry, probers)) {
            lane->free_ms += lane->spacing_ms;
        }
    }
    return is_needed || lane->free_ms >= now_ms + BURST_N * lane->spacing_ms;
}

enum probe_need remote_probes_ask(struct remote_probes *probes, const struct port_list *list)
{
    uint64_t now_ms = daemon_now_ms();

    list_node_ports(probes, list);
    bool has_node_probes = ask_for_node_ports(probes, now_ms);
    bool has_urgent_probes = ask_for_vips(probes, &probes->urgent, list, now_ms);
    bool has_routine_probes = ask_for_vips(probes, &probes->routine, list, now_ms);
    if (has_node_probes || has_urgent_probes) {
        return PROBE_NEED_URGENT;
    }
    return has_routine_probes ? PROBE_NEED_ROUTINE : PROBE_NEED_NONE;
}

void remote_probes_expire(struct remote_probes *probes)
{
    FOR_FIRST(port, probes->node_ports, probes->n_node_ports) {
        port->is_expired = true;
    }
}

/* ---------------------------------------------------------------- Results */

/* A probe that was not sent leaves an earlier result in force. Returns whether the result is news. */
static bool store_result(const struct port_probe_message *message, struct probe_request_state *request,
                         struct probe_record *record)
{
    enum probe_result result = (enum probe_result)message->result;

    if (!request->is_open || request->asked_ms != message->asked_ms) {
        return false;
    }
    request->is_open = false;
    request->was_answered = result == PROBE_ANSWERED;
    if (result == PROBE_NOT_SENT && record->asked_ms != 0) {
        return false;
    }
    bool is_news = record->asked_ms == 0 || record->result != result;
    *record =
        (struct probe_record){.asked_ms = message->asked_ms, .ended_ms = daemon_now_ms(), .result = result};
    return is_news;
}

bool remote_probes_receive(struct remote_probes *probes, const struct port_list *list,
                           const struct value *args)
{
    struct port_probe_message message;

    if (!port_probe_message_parse(args, &message) || message.result > PROBE_NOT_SENT) {
        return false;
    }
    size_t index = find_node_port(probes, &message.at.addr, message.at.port, message.is_udp);
    if (index < probes->n_node_ports) {
        return store_result(&message, &probes->node_ports[index].request, &probes->node_ports[index].result);
    }
    struct port_entry *entry = port_list_find(list, probes->context->table, &message.at, message.is_udp);
    if (entry == nullptr || message.asked_ms < entry->tracked.tenure.ready_ms) {
        return false;
    }
    struct probe_record *record = &entry->tracked.tenure.at_vip;
    bool is_news = store_result(&message, &entry->request, record);
    index = find_port_of_entry(probes, entry);
    if (index < probes->n_node_ports && record->asked_ms == message.asked_ms &&
        (entry->tracked.facts & PORT_FACT_PROBE_AT_VIP) != 0) {
        probes->node_ports[index].at_vip = *record;
    }
    return is_news;
}
