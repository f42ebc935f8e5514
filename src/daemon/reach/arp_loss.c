/* Recognises the losses of a switch that limits ARP. See arp_loss.h. */

#include "daemon/reach/arp_loss.h"

bool arp_loss_record_late_reply(struct arp_loss *loss, uint32_t tick, bool was_overdrawn)
{
    bool was_suspected = arp_loss_is_suspected(loss, tick);

    if (!was_suspected && !was_overdrawn) {
        return false;
    }
    loss->late_reply_tick = tick;
    return !was_suspected;
}

bool arp_loss_is_suspected(const struct arp_loss *loss, uint32_t tick)
{
    return loss->late_reply_tick != 0 && tick - loss->late_reply_tick <= ARP_LOSS_TICKS;
}
