/* The frames of announcements: built for the interface as it is in this turn, and sent with one system call for each batch. */

#include "io/net/announce_private.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <net/if.h>
#include <string.h>

void announce_forget_devices(struct announce *an)
{
    an->devices_n = 0;
}

static struct device *device_named(struct announce *an, const char *name)
{
    for (int i = 0; i < an->devices_n; i++) {
        if (strcmp(an->devices[i].name, name) == 0) {
            return &an->devices[i];
        }
    }
    if (an->devices_n == DEVS_PER_TURN) {
        announce_forget_devices(an);
    }
    struct device *device = &an->devices[an->devices_n++];
    *device = (struct device){0};
    memcpy(device->name, name, DEV_SIZE);
    device->err = device_address(an->fd, name, &device->is);
    return device;
}

/* The frame of the next message has been built. */
static void put(struct batch *batch, const struct device *device, uint8_t family, size_t size)
{
    int m = batch->messages_n++, item = batch->n - 1;
    batch->to[m] = (struct sockaddr_ll){.sll_family = AF_PACKET,
                                        .sll_ifindex = device->is.ifindex,
                                        .sll_protocol = htons(family == 4 ? ETH_P_ARP : ETH_P_IPV6),
                                        .sll_halen = ARP_ND_MAC_SIZE};
    memcpy(batch->to[m].sll_addr, batch->frames[m], ARP_ND_MAC_SIZE);
    batch->iov[m] = (struct iovec){.iov_base = batch->frames[m], .iov_len = size};
    batch->item_of[m] = item;
    batch->items[item].frames++;
}

static void gather_announcement(const struct announce *an, const struct vip_entry *vip, const struct device *device)
{
    struct batch *batch = an->batch;
    if (vip->addr.family == 6) {
        put(batch, device, 6, arp_nd_build_na(batch->frames[batch->messages_n], device->is.mac, &vip->addr, device->router));
        return;
    }
    int turn = vip->left > 0 ? (vip->burst.count - vip->left) % 2 : 0;
    for (int reply = 0; reply < 2; reply++) {
        if (an->per_s == 0 || reply == turn) {
            put(batch, device, 4, arp_nd_build_arp(batch->frames[batch->messages_n], device->is.mac, &vip->addr, reply));
        }
    }
}

static void gather_questions(struct announce *an, uint16_t key, const struct device *device)
{
    static const uint8_t UNKNOWN[ARP_ND_MAC_SIZE];
    struct batch *batch = an->batch;
    const struct addr *vip = &an->vips[key].addr;
    struct announce_user users[ANNOUNCE_USERS_MAX];
    int n = an->ops.users == NULL ? 0 : an->ops.users(an->ud, key, &an->vips[key].users_at, users);
    for (int i = 0; i < n; i++) {
        uint8_t *frame = batch->frames[batch->messages_n];
        size_t size = arp_nd_build_question(frame, device->is.mac, vip, &users[i].addr);
        if (memcmp(users[i].mac, UNKNOWN, sizeof(UNKNOWN)) != 0) {
            memcpy(frame, users[i].mac, sizeof(UNKNOWN));
        }
        put(batch, device, vip->family, size);
    }
}

void announce_gather(struct announce *an, uint16_t key, int parts)
{
    struct batch *batch = an->batch;
    const struct vip_entry *vip = &an->vips[key];
    struct device *device = device_named(an, vip->dev);
    if (vip->addr.family == 6 && !device->router_known) {
        char own[IF_NAMESIZE]; /* it may be named by an alternative one */
        device->router = if_indextoname((unsigned)device->is.ifindex, own) != NULL && device_switch(6, own, "forwarding") > '0';
        device->router_known = true;
    }
    int item = batch->n++;
    batch->items[item].key = key;
    batch->items[item].parts = parts;
    batch->items[item].err = device->err;
    batch->items[item].frames = 0;
    if (device->err < 0 || !device->is.ethernet) {
        return;
    }
    if (parts & ANNOUNCES) {
        gather_announcement(an, vip, device);
    }
    if (parts & ASKS_USERS) {
        gather_questions(an, key, device);
    }
}

bool announce_is_full(const struct batch *batch)
{
    return batch->n == BATCH || batch->messages_n > FRAMES_MAX - ANNOUNCE_USERS_MAX;
}

/* Asks for each announcement and leaves the messages of those that may go. It comes after everything that takes time,
 * right before the system call. */
static int ask(struct announce *an)
{
    struct batch *batch = an->batch;
    for (int i = 0; i < batch->n; i++) {
        if (batch->items[i].frames > 0 && !an->ops.may(an->ud, batch->items[i].key)) {
            batch->items[i].err = REFUSED;
        }
    }
    int n = 0;
    for (int m = 0; m < batch->messages_n; m++) {
        if (batch->items[batch->item_of[m]].err == 0) {
            batch->messages[n].msg_hdr = (struct msghdr){.msg_name = &batch->to[m],
                                                         .msg_namelen = sizeof(batch->to[m]),
                                                         .msg_iov = &batch->iov[m],
                                                         .msg_iovlen = 1};
            batch->item_of[n++] = batch->item_of[m];
        }
    }
    return n;
}

void announce_send_batch(struct announce *an)
{
    struct batch *batch = an->batch;
    int n = ask(an);
    for (int at = 0; at < n;) {
        int sent = sendmmsg(an->fd, batch->messages + at, (unsigned)(n - at), MSG_DONTWAIT);
        if (sent > 0) {
            at += sent;
        } else if (errno != EINTR) {
            batch->items[batch->item_of[at++]].err = -errno; /* that message failed; the others may do better */
        }
    }
}
