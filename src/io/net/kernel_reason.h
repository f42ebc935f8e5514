#ifndef VIPD_IO_NET_KERNEL_REASON_H
#define VIPD_IO_NET_KERNEL_REASON_H

/* The kernel's own explanation of why it refused a netlink request, such as "Invalid prefsrc address". */

#include "base/base.h"

#define KERNEL_REASON_SIZE 128

struct kernel_reason
{
    char text[KERNEL_REASON_SIZE]; /* empty if the kernel sent only an errno */
};

/* Returns the kernel's explanation of the error `err`, which is -errno, or else the errno's standard text. */
static inline const char *kernel_reason_text(const struct kernel_reason *reason, int err)
{
    return reason->text[0] != '\0' ? reason->text : strerror(-err);
}

#endif
