/* What the core asks for, carried out: the duties of the daemon's pump.c and kernel.c. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "sim.h"
#include "table/format.h"
#include "wire/command.h"
#include "wire/report.h"

static uint8_t bytes[COMMAND_BYTES_MAX];

static void trigger(const struct sim_node *node, enum trigger what, int slot)
{
    int host = members_host_at(node->table, slot);

    if (host >= 0) {
        ambush_trigger(what, host);
    }
}

static void propose(struct sim_node *node, uint64_t token, const struct command *command)
{
    size_t len = 0;
    uint64_t index = 0;
    struct command in_cluster_format = *command;

    in_cluster_format.format = node->table->format;
    int rv = command_encode(&in_cluster_format, bytes, sizeof bytes, &len);

    if (rv == 0) {
        rv = consensus_submit(node->consensus, bytes, len, clock_own(node) / MS, &index);
    }
    if (rv != 0) {
        index = 0;
    } else if (command->type == COMMAND_FENCE) {
        trigger(node, TRIGGER_FENCE, command->fence.node);
    } else if (command->type == COMMAND_ADMIT) {
        trigger(node, TRIGGER_ADMIT, command->node.node);
    } else if (command->type == COMMAND_MOVE && command->move.moves[0].to >= 0) {
        trigger(node, TRIGGER_MOVE, command->move.moves[0].to);
    }
    world_note("propose", node->slot, (uint64_t)command->type, index);
    if (token != 0) {
        client_proposed(node, token, index);
    } else {
        struct event event = {.type = EV_PROPOSED, .proposed = {.token = 0, .index = index}};
        node_result(node, &event);
    }
}

static void report(struct sim_node *node, uint64_t to)
{
    uint8_t buf[REPORT_BYTES_MAX];
    size_t len;

    if (to == node->id) {
        node->report = *core_report(node->core);
        struct event event = {.type = EV_REPORT, .report = &node->report};
        node_event(node, &event);
    } else if (members_host(to) >= 0 && report_encode(core_report(node->core), FORMAT_LAST, buf, sizeof buf, &len) == 0) {
        net_send(node->slot, members_host(to), INPUT_REPORT, buf, len);
    }
}

static void address_result(struct sim_node *node, int address, bool wanted)
{
    struct event event = {.type = EV_KERNEL};

    event.kernel.addr = address_of(address);
    event.kernel.present = node->kernel.addresses[address].present;
    event.kernel.failed = event.kernel.present != wanted;
    event.kernel.error = wanted && event.kernel.failed ? EINVAL : 0;
    node_result(node, &event);
}

/* An addition that waits for the kernel's lock of the network configuration: the loop goes on without it (io/net/requester.h). */
static void add_late(struct sim_node *node, int address)
{
    struct event event = {.type = EV_KERNEL, .kernel = {.addr = address_of(address), .present = true, .late = true}};

    node->flying[address] = clock_own(node) + chance_below(&world.slow, world.slow_kernel ? 4 * world.unit : world.unit);
    if (RULE(N3_SERIAL)) {
        node_result(node, &event);
    }
}

bool act_waits(const struct sim_node *node)
{
    for (int address = 0; address < world.n_addresses; address++) {
        if (node->flying[address] != 0) {
            return world.slow_kernel;
        }
    }
    return false;
}

static void add(struct sim_node *node, uint16_t vip)
{
    int address = address_index(&stateless_get_vip_table(node)->vips[vip].address.addr);

    if (address < 0) {
        world_violated(VIOLATION_BUG, "%c adds the address of no VIP", 'a' + node->slot);
        return;
    }
    foreign_check_add(node, vip);
    if (act_waits(node)) {
        return; /* refused: the core asks again when the one under way is over */
    }
    if (!RULE(N3_SERIAL) || (world.slow_kernel && chance_permille(&world.slow, 300))) {
        add_late(node, address);
        return;
    }
    (void)kernel_add(node, address, true);
    address_result(node, address, true);
}

static void announce(struct sim_node *node, uint16_t vip)
{
    node->announcing[vip] = (struct announcing){
        .on = true,
        .left = stateless_get_vip_table(node)->settings.announce_count,
        .at = clock_own(node),
        .address = address_index(&stateless_get_vip_table(node)->vips[vip].address.addr),
    };
}

void act_defend(struct sim_node *node, int vip)
{
    if (node->announcing[vip].on) {
        node->announcing[vip].left = node->announcing[vip].left > 0 ? node->announcing[vip].left : 1;
        node->announcing[vip].at = clock_own(node);
    }
}

void act_links(struct sim_node *node)
{
    struct event event = {.type = EV_LINKS, .report = &node->report};

    memset(&node->report, 0, sizeof node->report);
    node->report.node = node->id;
    node->report.identity = node->identity;
    node->report.run = node->run;
    node->report.witness = node->founder_witness;
    memcpy(node->report.version, "sim", 4);
    node->report.reads_last = world.reach ? FORMAT_LAST : 0;
    node->report.n_links = 1;
    memcpy(node->report.links[0].name, "eth0", 5);
    node->report.links[0].up = node->kernel.link_up && !node->fence_refused;
    (void)node_fault_set(node->report.faults.fence, node->fence_refused ? "the verifier rejects the fence" : "");
    foreign_mac(node->slot, 0, node->report.links[0].mac);
    node->report.links[0].n_prefixes = 1;
    node->report.links[0].prefixes[0] =
        (struct prefix){.addr = {.family = 4, .bytes = {10, 0, 0, (uint8_t)(node->slot + 1)}}, .len = 24};
    pair_add_gateway(&node->report.links[0]);
    prober_update_link_isolation(node, &node->report.links[0]);
    node_event(node, &event);
}

/* N5_ABSOLUTE broken: what is left of the lease is handed on, and counts from when it gets there. */
static void lease(struct sim_node *node, const struct action *action)
{
    uint64_t end = action->lease_end;

    if (!RULE(N5_ABSOLUTE) && end > node->step_at) {
        end = clock_own(node) + (end - node->step_at);
    }
    if (end != 0) {
        oracle_check_lease(node);
    }
    foreign_check_gate(node, end);
    kernel_lease(node, end);
}

static void send_heartbeat(struct sim_node *node, const struct action *action)
{
    uint8_t buf[DATAGRAM_MAX];
    struct heartbeat heartbeat = action->heartbeat;

    if (world.automatic && world.pace && !world.calm && node->slot % 2 == 0) {
        heartbeat.timeout_ms = UINT32_MAX; /* No request may endanger safety. */
    }
    foreign_sent(node, action->heartbeat.seq);
    if (members_host(action->to) >= 0) {
        size_t len = heartbeat_encode(&heartbeat, FORMAT_LAST, node->table->cluster_id, buf);
        net_send(node->slot, members_host(action->to), INPUT_DATAGRAM, buf, len);
        if (action->heartbeat.returns) {
            net_keep(node->slot, members_host(action->to), buf, len);
        }
    }
}

static void send_answer(const struct sim_node *node, const struct action *action)
{
    uint8_t buf[DATAGRAM_MAX];

    if (members_host(action->to) >= 0) {
        net_send(node->slot, members_host(action->to), INPUT_DATAGRAM, buf,
                 answer_encode(action->answer, FORMAT_LAST, node->table->cluster_id, buf));
    }
    if (action->answer->acked) {
        ambush_trigger(TRIGGER_ACK, node->slot);
    }
}

static void say(const struct sim_node *node, const struct action *action)
{
    static const char *const TEXTS[] = {
        [LOG_LEASE_GAINED] = "lease gained", [LOG_LEASE_LOST] = "lease lost",
        [LOG_HOLD] = "hold",                 [LOG_DROP] = "drop",
        [LOG_FENCE] = "fence",               [LOG_CLEAR] = "clear",
        [LOG_ADMIT] = "admit",               [LOG_MOVE] = "move",
        [LOG_LEADER] = "leader",             [LOG_FOLLOWER] = "follower",
        [LOG_MISSING] = "missing",           [LOG_HEARD] = "heard",
        [LOG_FOREIGN] = "foreign",           [LOG_READD] = "put back",
        [LOG_INTRUDER] = "intruder",         [LOG_TAKEN] = "taken",
        [LOG_DEFENDED] = "defended",         [LOG_YIELDED] = "yielded",
        [LOG_CONFLICT_END] = "conflict over", [LOG_VIP_REFUSED] = "refused",
        [LOG_CLOCK_STEADY] = "clock steady", [LOG_CLOCK_SLEWED] = "clock slewed",
        [LOG_CLOCK_UNFIT] = "clock unfit",   [LOG_LISTED] = "listed",
        [LOG_VOTER] = "voter",               [LOG_UNLISTED] = "unlisted",
        [LOG_REMOVED] = "removed",           [LOG_CHECK_FAILS] = "check fails",
        [LOG_CHECK_PASSES] = "check passes", [LOG_DISK_LATE] = "disk late",
        [LOG_DISK_WELL] = "disk well",       [LOG_DISK_DEAD] = "disk dead",
        [LOG_MAINTENANCE] = "maintenance",   [LOG_MAINTENANCE_LOST] = "maintenance lost",
        [LOG_SPLIT_BRAIN] = "split brain",   [LOG_RIVAL] = "rival",
        [LOG_RESIGNED] = "resigns",
        [LOG_LINK_TAKE] = "takes by link",   [LOG_LINK_YIELD] = "yields on link",
    };

    if (world.stalls && action->log.id == LOG_LEASE_LOST) {
        stalls_check_lost_lease(node->slot);
    }
    if (action->log.id == LOG_RESIGNED) {
        hung_disk_record_resignation();
    }
    if (world.voters && action->log.id == LOG_LEASE_LOST) {
        voters_check_lost_lease(node->slot);
    }
    world_say(node->slot, "says: %s%s%c%s%s %llu", TEXTS[action->log.id], action->log.node >= 0 ? " node " : "",
              action->log.node >= 0 ? members_letter(node->table, action->log.node) : ' ', action->log.vip >= 0 ? " vip " : "",
              action->log.vip >= 0 ? stateless_get_vip_table(node)->vips[action->log.vip].name : "", (unsigned long long)action->log.value);
}

unsigned act_execute(struct sim_node *node, const struct action *action)
{
    int address;
    struct event event = {.type = EV_PROPOSED};

    if (action->type != ACT_LOG) {
        world_note("act", node->slot, (uint64_t)action->type, action->to);
    }
    if (world.clients && sender_execute(node, action)) {
        return 1;
    }
    switch (action->type) {
    case ACT_HEARTBEAT:
        send_heartbeat(node, action);
        break;
    case ACT_ANSWER:
        send_answer(node, action);
        break;
    case ACT_LEASE:
        lease(node, action);
        break;
    case ACT_SUCCESSORS: /* The simulated kernel silences every holder that hangs. */
        break;
    case ACT_LINK_DEADLINE:
        kernel_set_link_deadline(node, action->link.deadline);
        break;
    case ACT_ADDR_DEL:
        address = address_index(&action->addr);
        if (act_waits(node)) {
            break;
        }
        (void)kernel_del(node, address, true);
        address_result(node, address, false);
        break;
    case ACT_ADDR_ADD:
        add(node, action->vip);
        break;
    case ACT_PROBE:
        foreign_probe(node, action);
        break;
    case ACT_ANNOUNCE:
        announce(node, action->vip);
        break;
    case ACT_SILENCE:
        node->announcing[action->vip].on = false;
        break;
    case ACT_BEACON:
        foreign_send_beacon(node, action);
        break;
    case ACT_ECHO:
        foreign_send_echo(node, action->vip);
        break;
    case ACT_WATCH:
        watch_set_owners(node, action->number);
        break;
    case ACT_DEFEND:
        act_defend(node, action->vip);
        break;
    case ACT_HOOK:
    case ACT_RESET:
        hooks_ask(node, action);
        break;
    case ACT_CONFIGURE:
        fsm_configure(node, action->to, action->configure);
        break;
    case ACT_PROPOSE:
        propose(node, action->propose.token, action->propose.command);
        break;
    case ACT_BARRIER:
        event.proposed.index = consensus_barrier(node->consensus);
        node_result(node, &event);
        break;
    case ACT_REPLY:
        client_outcome(node, action->reply.token, &action->reply.outcome);
        break;
    case ACT_REPORT:
        report(node, action->to);
        break;
    case ACT_ELECT:
        if (consensus_elect(node->consensus, clock_own(node) / MS) < 0) {
            node_stop(node);
        }
        break;
    case ACT_TRANSFER:
        if (consensus_transfer(node->consensus, action->to, clock_own(node) / MS) < 0) {
            node_stop(node);
        }
        break;
    case ACT_ASK_ARBITER:
        pair_ask_arbiter(node);
        break;
    case ACT_SOLICIT:
        pair_solicit(node, action->to);
        break;
    case ACT_TAKE_OVER:
        pair_take_over(node, action->number);
        break;
    case ACT_YIELD:
        yield_to_branch(node, (uint32_t)action->number);
        break;
    case ACT_LOG:
        say(node, action);
        break;
    case ACT_EXIT:
        node_stop(node);
        break;
    }
    return 1;
}
