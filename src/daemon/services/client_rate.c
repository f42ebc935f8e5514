/* Follows how often clients connect to a service. See client_rate.h. */

#include "daemon/services/client_rate.h"

#include "base/base.h"

/* A service is busy when clients have connected for BUSY_AFTER_MS, with no pause of BUSY_PAUSE_MS. */
#define BUSY_AFTER_MS 5000
#define BUSY_PAUSE_MS 2000
#define WINDOW_MS 2000
#define RATE_VALID_MS 10000 /* An older rate may be from an earlier stay of the VIP on this node. */
/* The clients keep coming after a change if their rate falls by at most this factor. */
#define DECLINE_MAX 5

static void add_to_window(struct client_rate *rate, uint64_t n_clients, uint64_t now_ms)
{
    uint64_t length_ms = now_ms - rate->window_start_ms;

    rate->n_in_window += n_clients;
    if (length_ms < WINDOW_MS) {
        return;
    }
    rate->window_rates[1] = rate->window_rates[0];
    rate->window_rates[0] = rate->n_in_window * 1000 / length_ms;
    rate->window_start_ms = now_ms;
    rate->n_in_window = 0;
}

static void compare_with_earlier_rate(struct client_rate *rate, uint64_t n_clients, uint64_t index,
                                      uint64_t now_ms)
{
    if (index > rate->index) {
        rate->index = index;
        rate->changed_ms = rate->last_client_ms;
        /* A burst in one window is not the usual rate. */
        rate->earlier_rate = MIN(rate->window_rates[0], rate->window_rates[1]);
        if (now_ms >= rate->last_client_ms + RATE_VALID_MS) {
            rate->earlier_rate = 0;
        }
        rate->n_since_change = 0;
    }
    rate->n_since_change += n_clients;
    if (rate->n_since_change * DECLINE_MAX * 1000 >= rate->earlier_rate * (now_ms - rate->changed_ms)) {
        rate->used_index = rate->index;
    }
}

void client_rate_record(struct client_rate *rate, uint64_t n_clients, uint64_t index, uint64_t now_ms)
{
    if (n_clients == 0) {
        return;
    }
    if (index >= rate->index) {
        compare_with_earlier_rate(rate, n_clients, index, now_ms);
    }
    add_to_window(rate, n_clients, now_ms);
    if (now_ms >= rate->last_client_ms + BUSY_PAUSE_MS) {
        rate->busy_since_ms = now_ms;
    }
    rate->last_client_ms = now_ms;
}

bool client_rate_is_busy(const struct client_rate *rate, uint64_t now_ms)
{
    return rate->last_client_ms >= rate->busy_since_ms + BUSY_AFTER_MS &&
           now_ms < rate->last_client_ms + BUSY_PAUSE_MS;
}
