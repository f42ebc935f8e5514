/* Keeps vipd's BIRD off the BFD port while another daemon of the host uses that port; see bfd_guard.h. */

#include "daemon/bgp/bfd_guard.h"

#include <stdlib.h>

#include "io/net/listeners.h"

#define BFD_PORT 3784          /* RFC 5881 */
#define CHECK_INTERVAL_MS 5000 /* time between checks of the BFD port while nothing changes */

/* BFD that is already configured is turned off only after this many consecutive checks have found an extra
 * socket on the BFD port. One check is not enough, because BIRD may have opened its own socket since it was
 * last queried. */
#define SUSPICIONS_MAX 3

struct count_job
{
    struct job job;
    int n_sockets; /* the larger of the numbers of IPv4 and IPv6 sockets with the BFD port */
};

struct bfd_guard
{
    const struct context *context;
    void (*on_first_result)(void *ud);
    void *ud;
    struct count_job count;
    bool was_in_file;  /* BIRD's file had BFD when the check began. */
    int n_own_sockets; /* the sockets that vipd's BIRD had then */

    bool has_result;
    bool is_port_taken;
    unsigned n_suspicions; /* consecutive checks that have found another daemon's socket */
    uint64_t next_check_ms;
};

static void run_count_job(void *data)
{
    struct count_job *count = data;
    int n_ipv4 = listeners_count(IPPROTO_UDP, AF_INET, BFD_PORT);
    int n_ipv6 = listeners_count(IPPROTO_UDP, AF_INET6, BFD_PORT);

    count->n_sockets = MAX(n_ipv4, n_ipv6);
}

static void on_sockets_counted(void *ud)
{
    struct bfd_guard *guard = ud;
    bool has_other_socket = guard->count.n_sockets > guard->n_own_sockets;
    bool is_first = !guard->has_result;

    guard->has_result = true;
    if (has_other_socket && guard->was_in_file && guard->n_suspicions + 1 < SUSPICIONS_MAX) {
        guard->n_suspicions++;
    } else {
        guard->is_port_taken = has_other_socket;
        guard->n_suspicions = 0;
        guard->next_check_ms = daemon_now_ms() + CHECK_INTERVAL_MS;
    }
    if (is_first && !context_is_closed(guard->context)) {
        guard->on_first_result(guard->ud);
    }
}

bool bfd_guard_poll_port_use(struct bfd_guard *guard, bool is_in_file, bool is_running)
{
    if (!guard->context->table->settings.bgp_bfd) {
        guard->has_result = false;
        guard->is_port_taken = false;
        guard->n_suspicions = 0;
        guard->next_check_ms = 0;
        return false;
    }
    if (!guard->has_result) {
        guard->is_port_taken = !is_in_file; /* BIRD's BFD setting stays until the check has ended. */
    }
    if (job_is_pending(&guard->count.job) || daemon_now_ms() < guard->next_check_ms) {
        return false;
    }
    guard->was_in_file = is_in_file;
    guard->n_own_sockets = is_running ? 1 : 0;
    worker_queue(guard->context->workers[WORKER_BGP], &guard->count.job);
    return !guard->has_result;
}

bool bfd_guard_is_port_taken(const struct bfd_guard *guard)
{
    return guard->is_port_taken;
}

struct bfd_guard *bfd_guard_new(const struct context *context, void (*on_first_result)(void *ud), void *ud)
{
    struct bfd_guard *guard = daemon_alloc(sizeof *guard);

    guard->context = context;
    guard->on_first_result = on_first_result;
    guard->ud = ud;
    guard->count.job =
        (struct job){.work = run_count_job, .data = &guard->count, .done = on_sockets_counted, .ud = guard};
    return guard;
}

void bfd_guard_free(struct bfd_guard *guard)
{
    free(guard);
}
