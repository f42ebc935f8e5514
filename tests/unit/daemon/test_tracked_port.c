/* Tests a node's verdicts on a port, with stories in which a server, a firewall and clients change. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/ports/tracked_port.h"

constexpr uint64_t START_MS = 1000000;
constexpr uint64_t SURVEY_MS = 250;
constexpr uint64_t SECOND_MS = 1000;

/* Each character stands for one second, and the last one of an input lasts to the end. */
struct story
{
    const char *name;
    uint16_t udp_port; /* 0 stands for a TCP port. */
    uint8_t facts;     /* what the table has at the start */
    /* `H` holder, `P` paused holder, `U` holder with units, `s` standby, `u` unjudged. A move changes the
     * case. */
    const char *role;
    /* `*` on all addresses, `v` at the VIP, `f` behind a forward, `e` replies from elsewhere, `1` never
     * replies, `-` stopped */
    const char *server;
    /* `.` open, `X` drops all, `n` drops the nodes, `V` drops at the VIP, `o` drops at the own address */
    const char *firewall;
    const char *clients; /* `c` clients come, `b` only a banned host does, `.` nobody */
    /* at the end of each second: `w` works, `?` unknown, `f` fails, `F` fails while clients try */
    const char *verdicts;
};

constexpr uint8_t EVERYWHERE =
    PORT_FACT_PROBE_AT_VIP | PORT_FACT_PROBE_AT_NODE | PORT_FACT_SOCKET | PORT_FACT_WILDCARD_SOCKET;
constexpr uint8_t AT_VIP = PORT_FACT_PROBE_AT_VIP | PORT_FACT_SOCKET;

/* clang-format off */
static const struct story STORIES[] = {
    {"a server stops, and returns",               0, 0, "H", "**-----*",  ".",         "c",    "wwwwwFFw"},
    {"it stops while nobody comes",               0, 0, "H", "**-",       ".",         "c......c", "wwwwwffF"},
    {"it restarts",                               0, 0, "H", "**--*-*",   ".",         "c",    "wwwwwwwwwww"},
    {"it restarts after its last client",         0, 0, "H", "**-*",      ".",         "ccc.", "wwwwwwwww"},
    {"it stops during a pause",                   0, 0, "PPPPPPPH", "**-", ".",        "c",    "wwwww????FF"},
    {"a firewall begins to drop",                 0, 0, "H", "*",         "..XXXXX.",  "c",    "wwwwwFFw"},
    {"it drops only at the VIP",                  0, 0, "H", "v",         "..V",       "c",    "wwwwwF"},
    {"it drops only at the own address",          0, 0, "H", "*",         "..o",       "c.",   "wwwwwwwwwwwwwwwwww"},
    {"it begins to admit only clients",           0, 0, "H", "*",         "..n",       "c",    "wwwwwwwwwwwwwwwwww"},
    {"its probes then no longer count",           0, 0, "HHHHHHHHHHHHHHs", "*", "..n", "c",    "wwwwwwwwwwwwwwwww??"},
    {"it has always admitted only clients",       0, 0, "H", "*",         "nnX",       "c",    "wwwww???"},
    {"a banned host tries",                       0, 0, "H", "f",         ".",         "ccb",  "wwwwwwwwww"},
    {"a container stops",                         0, 0, "H", "ff-",       ".",         "c",    "wwwwwF"},
    {"a server moves into a container",           0, 0, "H", "**f",       ".",         "ccc.", "wwwwwwwwww"},
    {"a name server replies from elsewhere",     53, 0, "H", "e",         ".",         "c",    "???FF"},
    {"a UDP server falls silent",               123, 0, "H", "**1",       ".",         "c",    "wwwwwwww??"},
    {"a server that never replies stops",       514, 0, "H", "11-----1",  ".",         "c",    "?????FFFFF?"},

    {"a standby's server stops",         0, EVERYWHERE, "s", "**-----*",  ".",         ".",    "wwwwwwww"},
    {"it has never run",                 0, EVERYWHERE, "s", "-----*",    ".",         ".",    "??fffw"},
    {"a standby's firewall drops",       0, EVERYWHERE, "s", "*",         "X",         ".",    "??fff"},
    {"a server may start on arrival",    0, EVERYWHERE, "u", "-",         ".",         ".",    "??????"},
    {"a server may bind on arrival",     0, AT_VIP,     "s", "-",         ".",         ".",    "??????"},
    {"but not if a standby has bound",   0, AT_VIP,     "s", "v-",        ".",         ".",    "???fff"},
    {"it binds a second after arrival",  0, AT_VIP,   "sH", "--v",        ".",         ".c",   "??wwwww"},
    {"units take their time",            0, AT_VIP,   "sU", "-------v",   ".",         ".c",   "???????w"},
    {"a failure is remembered",          0, AT_VIP,   "sHHHHHs", "v",     "V",         ".c",   "????FFffffffff"},
    {"until the server restarts",        0, EVERYWHERE, "sHHHHHs", "********-*", "V",  ".c",   "wwwwFFfffww"},
    {"a stray client tries once",        0, 0,        "sH", "*",          "X",         "cc...........c", "??????????????????"},
    {"clients get nothing after a move", 0, 0,        "sH", "*",          "X",         "c",    "????FF"},
};
/* clang-format on */

struct world
{
    char role, server, firewall, clients;
    uint32_t inode;
    struct fence_port_counts counts;
    struct port_sample sample;
};

static char get_input(const char *input, size_t second)
{
    return input[MIN(second, strlen(input) - 1)];
}

static bool is_holder(char role)
{
    return role == 'H' || role == 'P' || role == 'U';
}

static enum probe_result probe(const struct world *world, bool is_at_vip)
{
    if (world->firewall == 'X' || world->firewall == 'n' || world->firewall == (is_at_vip ? 'V' : 'o')) {
        return PROBE_SILENT;
    }
    if (world->server == '-' || (world->server == 'v' && !is_at_vip)) {
        return PROBE_REFUSED;
    }
    return world->server == 'e' && is_at_vip ? PROBE_ANSWERED_ELSEWHERE : PROBE_ANSWERED;
}

static void probe_if_due(const struct world *world, enum probe_need need, bool is_at_vip,
                         struct probe_record *record)
{
    const uint64_t intervals_ms[] = {UINT32_MAX, is_at_vip ? 500 : 10000, 2000, 500};
    uint64_t now_ms = world->sample.now_ms + 1;

    if (need != PROBE_NEED_NONE &&
        (record->asked_ms == 0 || now_ms >= record->asked_ms + intervals_ms[need])) {
        *record = (struct probe_record){now_ms, now_ms, probe(world, is_at_vip)};
    }
}

static void send_client(struct world *world)
{
    bool is_dropped = world->clients == 'b' || world->firewall == 'X' || world->firewall == 'V';

    if (world->clients == '.' || !is_holder(world->role)) {
        return;
    }
    world->counts.n_unanswered++;
    if (!is_dropped && strchr("*vf", world->server) != nullptr) {
        world->counts.n_unanswered = 0;
        world->counts.n_replies++;
    }
}

static void begin_second(struct world *world, const struct story *story, size_t second)
{
    char role = get_input(story->role, second);
    char server = get_input(story->server, second);
    struct port_sample *sample = &world->sample;

    if (second == 0 || is_holder(role) != is_holder(world->role)) {
        sample->moved++;
        world->counts = (struct fence_port_counts){.tenure = sample->moved};
    }
    world->inode += world->server == '-' || second == 0;
    world->role = role;
    world->server = server;
    world->firewall = get_input(story->firewall, second);
    world->clients = get_input(story->clients, second);
    sample->role = role == 's' ? PORT_ROLE_STANDBY : PORT_ROLE_UNJUDGED;
    sample->role = is_holder(role) ? PORT_ROLE_HOLDER : sample->role;
    sample->is_paused = role == 'P';
    sample->has_units = role == 'U';
    sample->sockets = (struct port_sockets){0};
    if (server != '-' && server != 'f') {
        sample->sockets = (struct port_sockets){.for_vip = world->inode, .is_wildcard = server != 'v'};
    }
}

static char describe_verdict(const struct tracked_port *port)
{
    if (port_sign_get_state(port->sign) == PORT_FAILS) {
        return port->tenure.are_clients_trying ? 'F' : 'f';
    }
    return port->sign == PORT_SIGN_NONE ? '?' : 'w';
}

static bool is_story_true(const struct story *story)
{
    struct world world = {.sample = {.now_ms = START_MS, .facts = story->facts}};
    struct tracked_port port;
    char verdicts[32] = "";

    world.sample.counts = &world.counts;
    tracked_port_init(&port, story->udp_port != 0 ? story->udp_port : 80, story->udp_port != 0);
    for (size_t second = 0; second < strlen(story->verdicts); second++) {
        begin_second(&world, story, second);
        for (uint64_t ms = 0; ms < SECOND_MS; ms += SURVEY_MS) {
            send_client(&world);
            if (world.clients == 'c' && !is_holder(world.role)) {
                port.answered_ms = world.sample.now_ms;
            }
            tracked_port_update(&port, &world.sample);
            world.sample.facts = port.facts;
            probe_if_due(&world, tracked_port_need_vip_probe(&port, true), true, &port.tenure.at_vip);
            probe_if_due(&world, tracked_port_need_node_probe(&port), false, &world.sample.at_node);
            world.sample.now_ms += SURVEY_MS;
        }
        verdicts[second] = describe_verdict(&port);
    }
    if (!streq(verdicts, story->verdicts)) {
        print_error("%s: the verdicts were %s, and not %s\n", story->name, verdicts, story->verdicts);
        return false;
    }
    return true;
}

static void test_stories(void **state)
{
    unsigned n_false = 0;

    FOR_ALL(story, STORIES) {
        n_false += !is_story_true(story);
    }
    assert_int_equal(n_false, 0);
}

/* Gives the port one more client, and two surveys with that socket. */
static bool is_learnt_after_client(struct tracked_port *port, struct fence_port_counts *counts,
                                   uint32_t inode)
{
    struct port_sample sample = {
        .moved = counts->tenure, .role = PORT_ROLE_HOLDER, .counts = counts, .sockets.for_vip = inode};

    counts->n_clients++;
    counts->n_replies++;
    for (int i = 0; i < 2; i++) {
        sample.now_ms = MAX(port->sampled_ms, START_MS) + SECOND_MS;
        tracked_port_update(port, &sample);
    }
    return tracked_port_can_be_learnt(port);
}

static void test_a_port_is_learnt_from_three_clients_of_one_socket(void **state)
{
    struct fence_port_counts counts = {.tenure = 1};
    struct tracked_port port;

    tracked_port_init(&port, 30000, false);
    for (uint32_t inode = 1; inode < 10; inode++) {
        assert_false(is_learnt_after_client(&port, &counts, inode));
    }
    assert_false(is_learnt_after_client(&port, &counts, 9));
    assert_true(is_learnt_after_client(&port, &counts, 9));
}

static void test_a_port_without_a_socket_is_learnt_unless_it_refuses_a_probe(void **state)
{
    struct fence_port_counts counts = {.tenure = 1, .n_clients = 2, .n_replies = 2};
    struct tracked_port port;

    tracked_port_init(&port, 443, false);
    assert_false(is_learnt_after_client(&port, &counts, 0));
    assert_int_equal(tracked_port_need_vip_probe(&port, false), PROBE_NEED_ROUTINE);
    port.tenure.at_vip = (struct probe_record){port.sampled_ms, port.sampled_ms, PROBE_REFUSED};
    assert_false(tracked_port_can_be_learnt(&port));
    port.tenure.at_vip.result = PROBE_SILENT;
    assert_true(tracked_port_can_be_learnt(&port));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stories),
        cmocka_unit_test(test_a_port_is_learnt_from_three_clients_of_one_socket),
        cmocka_unit_test(test_a_port_without_a_socket_is_learnt_unless_it_refuses_a_probe),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
