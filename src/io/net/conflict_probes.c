/* Sends the rounds of probes for address conflicts, and single requests. See conflict_probes.h. */

#include "io/net/conflict_probes.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "wire/arp_nd.h"

struct running_round
{
    struct probe_round round;
    int n_turns;
    bool has_sent;
    struct arp_ticket ticket;
};

struct conflict_probes
{
    struct arp_queue *queue;
    const struct conflict_probes_ops *ops;
    void *ud;
    struct running_round *rounds[VIPS_MAX];
};

bool conflict_probes_send(const struct conflict_probes *probes, const struct probe_frame *request)
{
    struct device_address device;
    uint8_t frame[ARP_ND_LONG_FRAME_MAX];

    if (arp_queue_query_device(probes->queue, request->dev, &device) < 0) {
        return false;
    }
    if (!device.ethernet) {
        return true;
    }
    size_t size = arp_nd_build_question(frame, device.mac, request->sender, request->target);
    if (request->is_marked) {
        arp_nd_mark_probe(frame, probes->ops->is_last_resort(probes->ud, request->key));
    }
    if (request->payload != nullptr) {
        size = arp_nd_attach_payload(frame, size, request->payload, request->payload_size);
    }
    return arp_queue_send(probes->queue, ARP_SOCKET_PROBES, request->dev, &device, frame, size) >= 0;
}

static void end_round(struct conflict_probes *probes, uint16_t key)
{
    if (probes->rounds[key] != nullptr) {
        arp_queue_cancel(probes->queue, &probes->rounds[key]->ticket);
        free(probes->rounds[key]);
        probes->rounds[key] = nullptr;
    }
}

/* Each interval begins when a frame has been sent, so a wait in the queue never counts as silence (N8). */
static void take_turn(void *ud, uint16_t key)
{
    struct conflict_probes *probes = ud;
    struct running_round *running = probes->rounds[key];
    const struct probe_round round = running->round;

    if (!probes->ops->is_wanted(probes->ud, key)) {
        end_round(probes, key);
        return;
    }
    if (running->n_turns == round.n_frames) {
        bool has_failed = !running->has_sent;
        end_round(probes, key);
        probes->ops->finished(probes->ud, key, round.token, has_failed);
        return;
    }
    const struct probe_frame request = {.dev = round.dev,
                                        .target = &round.target,
                                        .sender =
                                            running->n_turns == 0 ? &round.first_sender : &round.later_sender,
                                        .is_marked = true,
                                        .key = key};
    running->has_sent |= conflict_probes_send(probes, &request);
    running->n_turns++;
    arp_queue_schedule(probes->queue, &running->ticket, round.dev, ARP_URGENT,
                       arp_queue_get_now_ms(probes->queue) + round.interval_ms);
}

int conflict_probes_start(struct conflict_probes *probes, uint16_t key, const struct probe_round *round)
{
    assert(key < VIPS_MAX && round->n_frames > 0 && round->interval_ms > 0);
    enum arp_priority priority = round->can_wait ? ARP_PROBE : ARP_URGENT;
    struct running_round *running = probes->rounds[key];

    if (running == nullptr) {
        running = malloc(sizeof *running);
        if (running == nullptr) {
            return -ENOMEM;
        }
        *running = (struct running_round){.ticket = {.take_turn = take_turn, .ud = probes, .key = key}};
        probes->rounds[key] = running;
    }
    running->round = *round;
    running->n_turns = 0;
    running->has_sent = false;
    if (running->ticket.is_queued) {
        /* The new round takes the place of the old one's next frame, so that replacements cause no flood. */
        arp_queue_schedule(probes->queue, &running->ticket, round->dev, priority, running->ticket.due_ms);
    } else {
        arp_queue_submit(probes->queue, &running->ticket, round->dev, priority);
    }
    return 0;
}

struct conflict_probes *conflict_probes_new(struct arp_queue *queue, const struct conflict_probes_ops *ops,
                                            void *ud)
{
    struct conflict_probes *probes = calloc(1, sizeof *probes);

    if (probes != nullptr) {
        probes->queue = queue;
        probes->ops = ops;
        probes->ud = ud;
    }
    return probes;
}

void conflict_probes_free(struct conflict_probes *probes)
{
    for (uint16_t key = 0; probes != nullptr && key < VIPS_MAX; key++) {
        end_round(probes, key);
    }
    free(probes);
}
