#include "daemon/control/liveness.h"

#include <errno.h>
#include <sys/socket.h>

#include "io/net/sockaddr.h"

/* A longer gap between two polls is a stall, during which the node's datagrams have stayed unread. */
#define POLL_GAP_MAX_MS 250u

void liveness_begin(struct liveness_test *test, const struct members *members, uint64_t id, const char *name)
{
    struct endpoint endpoint;
    uint64_t now_ms = daemon_now_ms();

    liveness_end(test);
    *test = (struct liveness_test){.id = id, .begun_ms = now_ms, .counted_at_ms = now_ms, .tcp_fd = -1};
    TEXT_COPY(test->name, name);
    if (members_get_endpoint(members, id, &endpoint)) {
        test->tcp_fd = socket_to(NULL, &endpoint, SOCK_STREAM);
    }
}

void liveness_end(struct liveness_test *test)
{
    if (test->id != 0) {
        fd_close(&test->tcp_fd);
        test->id = 0;
    }
}

bool liveness_count_silence(struct liveness_test *test)
{
    uint64_t now_ms = daemon_now_ms();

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
    const char *name = test->name;
    struct presence_reply reply = presence_get_last_peer_reply(presence);
    static const char HINT[] = "power off that host; if its vipd stays stopped, or another device responds "
                               "at its address, use --force to skip this test";

    if (members_get_heard_at_ms(members, test->id) > test->begun_ms) {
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
    int tcp_result = socket_await(test->tcp_fd, 0);
    if (tcp_result == 0 || tcp_result == -ECONNREFUSED) {
        call_refuse(call, ERROR_PEER_ALIVE, HINT, "node %s seems to be running: its host responds over TCP",
                    name);
        return true;
    }
    if (tcp_result != -ETIMEDOUT) {
        fd_close(&test->tcp_fd); /* The kernel reports the error only once. */
    }
    return false;
}
