#include "base/buffer.h"
#include "io/net/device.h"

#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

/* Reads it, or writes *value. */
static int use_switch(int family, const char *dev, const char *name, int how, char *value)
{
    AUTO_CLOSE int fd = open(PHRASE("/proc/sys/net/ipv%d/conf/%s/%s", family, dev, name), how | O_CLOEXEC);
    ssize_t size = fd < 0 ? -1 : how == O_RDONLY ? read(fd, value, 1) : write(fd, value, 1);
    return size == 1 ? 0 : size < 0 ? -errno : -EIO;
}

int device_switch(int family, const char *dev, const char *name)
{
    char value = '0';
    int err = use_switch(family, dev, name, O_RDONLY, &value);
    return err < 0 ? err : value;
}

int device_switch_in_effect(const char *dev, const char *name)
{
    int all = device_switch(4, "all", name), own = device_switch(4, dev, name);
    return MAX(all, own);
}

int device_set_switch(int family, const char *dev, const char *name, int value)
{
    return use_switch(family, dev, name, O_WRONLY, &(char){(char)value});
}

int device_address(int fd, const char *dev, struct device_address *ret)
{
    struct ifreq index = {0};
    TEXT_COPY(index.ifr_name, dev);
    struct ifreq hardware = index;
    if (ioctl(fd, SIOCGIFINDEX, &index) < 0 || ioctl(fd, SIOCGIFHWADDR, &hardware) < 0) {
        return -errno;
    }
    *ret = (struct device_address){.ifindex = index.ifr_ifindex, .ethernet = hardware.ifr_hwaddr.sa_family == ARPHRD_ETHER};
    memcpy(ret->mac, hardware.ifr_hwaddr.sa_data, sizeof ret->mac);
    return 0;
}

int device_send(int fd, const struct device_address *device, const uint8_t *frame, size_t size)
{
    struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = device->ifindex};

    memcpy(&to.sll_protocol, frame + 2 * ETH_ALEN, sizeof to.sll_protocol);
    return sendto(fd, frame, size, MSG_DONTWAIT, (struct sockaddr *)&to, sizeof to) < 0 ? -errno : 0;
}
