/* This library makes the kernel refuse persistent tables of nftables, as Linux does before 6.9.
 * test_nftables.py loads it with LD_PRELOAD. */

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netlink.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#define TABLE_FLAG_PERSIST 0x4

ssize_t send(int fd, const void *bytes, size_t size, int flags)
{
    const struct
    {
        struct nlattr header;
        uint32_t value;
    } persistent = {{sizeof persistent, NFTA_TABLE_FLAGS}, htonl(NFT_TABLE_F_OWNER | TABLE_FLAG_PERSIST)};
    /* The netlink message that creates the nftables table is the first of its transaction, so only this many
     * bytes are searched. */
    const size_t table_message_end = 96;

    if (size > table_message_end && memmem(bytes, table_message_end, "vipd_fence_", strlen("vipd_fence_")) &&
        memmem(bytes, table_message_end, &persistent, sizeof persistent)) {
        errno = EOPNOTSUPP;
        return -1;
    }
    return sendto(fd, bytes, size, flags, NULL, 0);
}
