#include "io/net/device.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* Reads it, or writes *value. */
static int use_switch(int family, const char *dev, const char *name, int how, char *value)
{
    char path[96];
    snprintf(path, sizeof path, "/proc/sys/net/ipv%d/conf/%s/%s", family, dev, name);
    int fd = open(path, how | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    ssize_t size = how == O_RDONLY ? read(fd, value, 1) : write(fd, value, 1);
    int err = size == 1 ? 0 : size < 0 ? -errno : -EIO;
    close(fd);
    return err;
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
    return all > own ? all : own;
}

int device_set_switch(int family, const char *dev, const char *name, int value)
{
    return use_switch(family, dev, name, O_WRONLY, &(char){(char)value});
}

int device_address(int fd, const char *dev, struct device_address *ret)
{
    struct ifreq index = {0};
    snprintf(index.ifr_name, sizeof index.ifr_name, "%s", dev);
    struct ifreq hardware = index;
    if (ioctl(fd, SIOCGIFINDEX, &index) < 0 || ioctl(fd, SIOCGIFHWADDR, &hardware) < 0) {
        return -errno;
    }
    *ret = (struct device_address){.ifindex = index.ifr_ifindex, .ethernet = hardware.ifr_hwaddr.sa_family == ARPHRD_ETHER};
    memcpy(ret->mac, hardware.ifr_hwaddr.sa_data, sizeof ret->mac);
    return 0;
}
