#include "daemon/control/liveness.h"

#include <errno.h>
#include <sys/socket.h>

#include "io/net/sockaddr.h"

/* A longer gap between two polls is a stall, during which the node's datagrams have stayed unread. */
#define POLL_GAP_MAX_MS 250u

void liveness_begin(struct liveness_test *test, const struct members *members, const struct table *table,
                    uint64_t named)
{
    uint64_t now_ms = daemon_now_ms();

    liveness_end(test);
    *test = (struct liveness_test){
        .named = named, .unprobed = named, .probed = SLOT_NONE, .begun_ms = now_ms, .counted_at_ms = now_ms};
    FOR_BITS(slot, named) {
        struct tested_node *node = &test->nodes[slot];
        struct endpoint endpoint;

        *node = (struct tested_node){.id = table->nodes[slot].id, .tcp_fd = -1};
        TEXT_COPY(node->name, table->nodes[slot].name);
        if (members_get_endpoint(members, node->id, &endpoint)) {
            node->tcp_fd = socket_to(NULL, &endpoint, SOCK_STREAM);
        }
    }
}

void liveness_end(struct liveness_test *test)
{
    FOR_BITS(slot, test->named) {
        fd_close(&test->nodes[slot].tcp_fd);
    }
    test->named = 0;
}

static void probe_next_node(struct liveness_test *test, struct presence *presence)
{
    if (test->unprobed == 0) {
        test->unprobed = test->named;
        test->n_rounds++;
    }
    test->probed = bits_pop_lowest(&test->unprobed);
    presence_solicit_peer_and_gateway(presence, test->nodes[test->probed].id);
}

bool liveness_advance(struct liveness_test *test, const struct members *members, struct presence *presence,
                      struct call *call)
{
    uint64_t now_ms = daemon_now_ms();

    if (test->probed != SLOT_NONE && liveness_refuse_if_alive(test, members, presence, call)) {
        return false;
    }
    if (presence_is_test_round_due(presence)) {
        probe_next_node(test, presence);
    }
    test->silence_ms += MIN(now_ms - test->counted_at_ms, POLL_GAP_MAX_MS);
    test->counted_at_ms = now_ms;
    return test->silence_ms >= LIVENESS_TEST_MS;
}

void liveness_refuse_running_daemon(struct call *call, const char *name)
{
    call_refuse(call, ERROR_PEER_ALIVE,
                "to move the VIPs off a running node, use vipctl drain; if its disk hangs, switch it off",
                "node %s is still running: its vipd is sending messages", name);
}

bool liveness_refuse_if_alive(struct liveness_test *test, const struct members *members,
                              const struct presence *presence, struct call *call)
{
    struct tested_node *node = &test->nodes[test->probed];
    const char *name = node->name;
    struct presence_reply reply = presence_get_last_peer_reply(presence);
    static const char HINT[] = "power off that host; if its vipd stays stopped, or another device responds "
                               "at its address, use --force to skip this test";

    if (members_get_heard_at_ms(members, node->id) > test->begun_ms) {
        liveness_refuse_running_daemon(call, name);
        return true;
    }
    if (call->request.force) {
        return false;
    }
    if (reply.at_ms >= test->begun_ms) {
        call_refuse(call, ERROR_PEER_ALIVE, HINT, "node %s seems to be running: %s responds to %s", name,
                    ADDR_TEXT(&reply.address), reply.address.family == 4 ? "ARP" : "neighbour discovery");
        return true;
    }
    int tcp_result = socket_await(node->tcp_fd, 0);
    if (tcp_result == 0 || tcp_result == -ECONNREFUSED) {
        call_refuse(call, ERROR_PEER_ALIVE, HINT, "node %s seems to be running: its host responds over TCP",
                    name);
        return true;
    }
    if (tcp_result != -ETIMEDOUT) {
        fd_close(&node->tcp_fd); /* The kernel reports the error only once. */
    }
    return false;
}
