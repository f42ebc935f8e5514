/* Sysctls, the hardware address and raw frames of one network interface; see device.h. */

#include "io/net/device.h"

#include <errno.h>
#include <string.h>

#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

#include "base/buffer.h"

#define ETHERTYPE_OFFSET (2 * ETH_ALEN)

/* Opens a sysctl of the interface. Returns the descriptor or -errno. */
static int open_sysctl(int family, const char *dev, const char *name, int flags)
{
    int fd = open(FORMAT_TEMP("/proc/sys/net/ipv%d/conf/%s/%s", family, dev, name), flags | O_CLOEXEC);

    return fd < 0 ? -errno : fd;
}

int device_read_sysctl(int family, const char *dev, const char *name)
{
    AUTO_CLOSE int fd = open_sysctl(family, dev, name, O_RDONLY);
    char value = '0';

    if (fd < 0) {
        return fd;
    }
    ssize_t n_read = read(fd, &value, sizeof value);
    if (n_read < 0) {
        return -errno;
    }
    return n_read == 0 ? -EIO : value;
}

int device_read_effective_sysctl(const char *dev, const char *name)
{
    int value_for_all = device_read_sysctl(4, "all", name);
    int value_for_interface = device_read_sysctl(4, dev, name);

    return MAX(value_for_all, value_for_interface);
}

int device_write_sysctl(int family, const char *dev, const char *name, int value)
{
    AUTO_CLOSE int fd = open_sysctl(family, dev, name, O_WRONLY);
    const char character = (char)value;

    if (fd < 0) {
        return fd;
    }
    ssize_t n_written = write(fd, &character, sizeof character);
    if (n_written < 0) {
        return -errno;
    }
    return n_written == 0 ? -EIO : 0;
}

int device_query_address(int fd, const char *dev, struct device_address *ret)
{
    struct ifreq index_request = {0};

    TEXT_COPY(index_request.ifr_name, dev);
    struct ifreq hardware_request = index_request;
    if (ioctl(fd, SIOCGIFINDEX, &index_request) < 0) {
        return -errno;
    }
    if (ioctl(fd, SIOCGIFHWADDR, &hardware_request) < 0) {
        return -errno;
    }
    *ret = (struct device_address){
        .ifindex = index_request.ifr_ifindex,
        .ethernet = hardware_request.ifr_hwaddr.sa_family == ARPHRD_ETHER,
    };
    memcpy(ret->mac, hardware_request.ifr_hwaddr.sa_data, sizeof ret->mac);
    return 0;
}

bool device_is_enabled(const char *dev)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq request = {0};

    if (fd < 0) {
        return false;
    }
    TEXT_COPY(request.ifr_name, dev);
    if (ioctl(fd, SIOCGIFFLAGS, &request) < 0) {
        return false;
    }
    return (request.ifr_flags & IFF_UP) != 0;
}

int device_send_frame(int fd, const struct device_address *device, const uint8_t *frame, size_t size)
{
    struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = device->ifindex};

    memcpy(&to.sll_protocol, frame + ETHERTYPE_OFFSET, sizeof to.sll_protocol);
    if (sendto(fd, frame, size, MSG_DONTWAIT, (struct sockaddr *)&to, sizeof to) < 0) {
        return -errno;
    }
    return 0;
}
