#ifndef VIPD_IO_NET_KERNEL_REASON_H
#define VIPD_IO_NET_KERNEL_REASON_H

/* Holds the kernel's message for a rejected netlink request (the extended ack), such as "Invalid prefsrc
 * address". */

#include "base/base.h"

#define KERNEL_REASON_SIZE 128

struct kernel_reason
{
    char text[KERNEL_REASON_SIZE]; /* The string is empty if the kernel sent only an errno. */
};

/* Returns the kernel's message if there is one, and otherwise strerror() of `err`, which is -errno. */
static inline const char *kernel_reason_to_string(const struct kernel_reason *reason, int err)
{
    return reason->text[0] != '\0' ? reason->text : strerror(-err);
}

#endif
