#ifndef VIPD_DAEMON_SERVICES_CLIENT_RATE_H
#define VIPD_DAEMON_SERVICES_CLIENT_RATE_H

/* Follows how often clients connect to a service, so that a change which shuts most of them out can be
 * undone. See docs/design/changes.md. A zeroed struct has seen no client. */

#include <stdint.h>

struct client_rate
{
    uint64_t last_client_ms;
    uint64_t busy_since_ms; /* since when clients have connected without a pause */

    uint64_t window_start_ms;
    uint64_t n_in_window;
    uint64_t window_rates[2]; /* the clients per second in the last two complete windows */

    uint64_t index;        /* the log index of the newest definition under which a client has connected */
    uint64_t changed_ms;   /* the time of the last client before that definition */
    uint64_t earlier_rate; /* the clients per second at that time */
    uint64_t n_since_change;
    uint64_t used_index; /* the last definition under which the clients have kept coming */
};

/* Records that clients have connected under the service's definition with the log index `index`. */
void client_rate_record(struct client_rate *rate, uint64_t n_clients, uint64_t index, uint64_t now_ms);

/* Returns whether clients have been connecting steadily until now. */
bool client_rate_is_busy(const struct client_rate *rate, uint64_t now_ms);

#endif
