#ifndef VIPD_IO_CHECK_HTTPS_MESSAGE_H
#define VIPD_IO_CHECK_HTTPS_MESSAGE_H

/* The messages between the daemon and vipd-https, whose standard input is a SOCK_SEQPACKET socket.
 *
 * For each run, the daemon sends one byte there, with the TCP connection and a new channel. The channel
 * already contains a struct https_request. vipd-https writes one byte to it when the handshake begins, and
 * later a struct check_result. The daemon cancels a run by closing the channel.
 *
 * During an upgrade, a running daemon may start the vipd-https of the next version. */

#include <sys/socket.h>

#include "io/check/http.h"

#define HTTPS_MESSAGE_VERSION 1

struct https_request
{
    uint32_t version;
    uint32_t is_insecure;
    struct http_query query; /* The certificate must match query.host. */
    char ca_path[PATH_MAX];  /* "" stands for the system's certificate authorities. */
};

/* The SCM_RIGHTS control message of a run. */
struct https_descriptors
{
    struct cmsghdr header;
    int connection;
    int channel;
};
static_assert(sizeof(struct https_descriptors) == CMSG_LEN(2 * sizeof(int)),
              "the struct has the layout of cmsg(3)");

#endif
