#ifndef VIPD_DAEMON_SERVICES_BACKEND_SILENCE_H
#define VIPD_DAEMON_SERVICES_BACKEND_SILENCE_H

/* Decides from the counts of flows whether a backend is silent, which means that it passes its check but
 * answers no client. The functions do no I/O, and their times are those of CLOCK_BOOTTIME. */

#include "io/balance/balance.h"

struct backend_silence
{
    bool is_silent;
    bool is_hung;       /* It is silent because it takes requests and replies to none, unlike another one. */
    uint32_t replied_s; /* when it last replied to a request, or 0 if it leaves many unanswered */
    bool is_conclusive; /* of a silent backend: see struct balance_silence */
    uint32_t since_s;   /* when the first client got no reply */
    uint32_t n_connections;   /* those that it has left unanswered since, until the verdict */
    uint32_t answered_s;      /* when the backend last established a connection, or 0 */
    uint32_t excused_until_s; /* Clients before this time prove nothing, because the backend was down. */
};

/* The connections that a service's backends have left unanswered since any of them last answered one. A few
 * clients would take long to prove the silence of each backend on its own. */
struct pool_silence
{
    uint32_t replied_s; /* the latest of the backends */
    uint32_t answered_s;
    uint32_t since_s; /* the time of the oldest connection */
    uint32_t n_connections;
};

struct pool_silence backend_silence_sum_up(const struct backend_silence *const *backends, size_t n);

/* Updates the verdict with the result of a scan. */
void backend_silence_update(struct backend_silence *silence, const struct balance_count *count,
                            const struct pool_silence *pool, bool is_udp, uint32_t now_s);

/* Returns whether the backend has established a connection since it was last excused. */
bool backend_silence_has_answered(const struct backend_silence *silence);

/* Ends the verdict, and discards the evidence until now. */
void backend_silence_excuse(struct backend_silence *silence, uint32_t now_s);

/* The last trial connection that a service has offered to one of its silent backends. */
struct silence_trial
{
    uint32_t offered_s;
    uint64_t n_flows; /* the service's total of flows at that time */
    int position;     /* that of the backend */
};

/* Returns the position of the backend in `candidates` whose turn it is to get a trial connection, or -1 if no
 * trial is due. `n_flows` is the service's total of flows. */
int backend_silence_choose_trial(struct silence_trial *trial, uint32_t candidates, uint64_t n_flows,
                                 uint32_t now_s);

#endif
