/* Happy path: the socket becomes readable -> readable() -> one recvmmsg() per BATCH -> received() for each; sending is one
 * sendmmsg() per BATCH, at once.
 *
 * Failures: a datagram that cannot be sent (a filter, no route, full queues) is counted and skipped: its successor may go
 * elsewhere. A flood: what nobody wants the kernel drops at once (datagram_allow); at most READS_MAX are taken per turn of the
 * loop, the rest waits in the kernel or is dropped there. The kernel counts both (SO_RXQ_OVFL). An error that the network left on the socket is read off and counted. */

#include "io/peers/datagram.h"

#include <errno.h>
#include <linux/pkt_sched.h>
#include <netinet/ip.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/sockaddr.h"
#include "io/process/handles.h"

#define BATCH 32
#define UDP_HEADER 8 /* bytes: a socket's filter sees it */
#define READS_MAX (4 * BATCH)
#define RECEIVE_BUFFER (1 << 20)                  /* bytes: seconds of heartbeats of a full cluster */
#define SLOT_SIZE ((PACKET_MAX + 1 + 7) / 8 * 8) /* one byte more than allowed tells what is too long */

struct datagram
{
    struct handles handles;
    struct lasting_poll poll;
    struct endpoint at;
    datagram_received *received;
    void *ud;
    struct datagram_counters counters;
    uint32_t dropped_before; /* the kernel's count, which wraps */
    struct mmsghdr headers[BATCH];
    struct iovec vectors[BATCH];
    struct sockaddr_storage names[BATCH];
    alignas(struct cmsghdr) char controls[BATCH][CMSG_SPACE(sizeof(uint32_t))];
    alignas(8) uint8_t slots[BATCH][SLOT_SIZE];
};

/* ------------------------------------------------------------------------------------------------------- receiving */

static void note_overflow(struct datagram *datagram, struct msghdr *header)
{
    uint32_t count;

    for (struct cmsghdr *c = CMSG_FIRSTHDR(header); c != NULL; c = CMSG_NXTHDR(header, c)) {
        if (c->cmsg_level == SOL_SOCKET && c->cmsg_type == SO_RXQ_OVFL) {
            memcpy(&count, CMSG_DATA(c), sizeof count);
            datagram->counters.dropped += (uint32_t)(count - datagram->dropped_before);
            datagram->dropped_before = count;
        }
    }
}

/* Prepares the first `n` headers for recvmmsg(), which overwrites the lengths in those that it fills. */
static void prepare_receive(struct datagram *datagram, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        datagram->vectors[i] = (struct iovec){.iov_base = datagram->slots[i], .iov_len = PACKET_MAX + 1};
        datagram->headers[i] = (struct mmsghdr){
            .msg_hdr = {.msg_name = &datagram->names[i],
                        .msg_namelen = sizeof datagram->names[i],
                        .msg_iov = &datagram->vectors[i],
                        .msg_iovlen = 1,
                        .msg_control = datagram->controls[i],
                        .msg_controllen = sizeof datagram->controls[i]},
        };
    }
}

static void deliver(struct datagram *datagram, unsigned i)
{
    struct mmsghdr *header = &datagram->headers[i];
    struct endpoint from;

    note_overflow(datagram, &header->msg_hdr);
    if (header->msg_len > PACKET_MAX) {
        datagram->counters.oversize++;
    } else if (!sockaddr_to_endpoint(&datagram->names[i], &from)) {
        datagram->counters.failed++;
    } else {
        datagram->counters.received++;
        datagram->received(datagram->ud, &from, datagram->slots[i], header->msg_len);
    }
}

/* How many were taken; 0: there is nothing more. */
static unsigned receive_batch(struct datagram *datagram)
{
    int n = recvmmsg(datagram->handles.fd, datagram->headers, BATCH, MSG_DONTWAIT, NULL);
    if (n < 0) {
        if (errno != EAGAIN && errno != EINTR) {
            datagram->counters.failed++;
        }
        return 0;
    }
    for (unsigned i = 0; i < (unsigned)n && !datagram->handles.closed; i++) {
        deliver(datagram, i);
    }
    prepare_receive(datagram, (unsigned)n);
    return (unsigned)n;
}

static void readable(uv_poll_t *poll, int status, int events)
{
    struct datagram *datagram = poll->data;
    unsigned total = 0, n;

    if (status < 0) { /* POLLERR comes so: receiving takes the error off the socket */
        datagram->counters.failed++;
    }
    do {
        n = receive_batch(datagram);
        total += n;
    } while (n == BATCH && total < READS_MAX && !datagram->handles.closed);
}

/* --------------------------------------------------------------------------------------------------------- sending */

static void count_error(struct datagram_counters *counters, int error)
{
    switch (error) {
    case EPERM:
    case EACCES:
        counters->denied++;
        break;
    case ENOBUFS:
    case ENOMEM:
    case EAGAIN:
        counters->no_buffer++;
        break;
    case ENETUNREACH:
    case EHOSTUNREACH:
    case ENETDOWN:
    case EHOSTDOWN:
    case EADDRNOTAVAIL:
    case ECONNREFUSED:
        counters->unreachable++;
        break;
    default:
        counters->failed++;
        break;
    }
}

/* Sends like sendto(), but overrides the socket's DSCP with 0. */
static ssize_t send_unmarked(const struct datagram *datagram, struct sockaddr_storage *name, socklen_t name_len, const void *data, size_t len)
{
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {0};
    struct iovec vector = {.iov_base = (void *)(uintptr_t)data, .iov_len = len};
    struct msghdr header = {
        .msg_name = name, .msg_namelen = name_len, .msg_iov = &vector, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    struct cmsghdr *option = CMSG_FIRSTHDR(&header);
    bool is_ipv4 = datagram->at.addr.family == 4;

    option->cmsg_level = is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6;
    option->cmsg_type = is_ipv4 ? IP_TOS : IPV6_TCLASS;
    option->cmsg_len = CMSG_LEN(sizeof(int));
    return sendmsg(datagram->handles.fd, &header, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static bool send_datagram(struct datagram *datagram, const struct endpoint *to, const void *data, size_t len, bool is_marked)
{
    struct sockaddr_storage name;
    ssize_t n;

    if (len > PACKET_MAX || to->port == 0 || to->addr.family != datagram->at.addr.family) {
        datagram->counters.failed++;
        return false;
    }
    socklen_t name_len = sockaddr_from_endpoint(to, &name);
    do {
        if (is_marked) {
            n = sendto(datagram->handles.fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)&name, name_len);
        } else {
            n = send_unmarked(datagram, &name, name_len, data, len);
        }
    } while (n < 0 && errno == EINTR);
    if (n < 0) {
        count_error(&datagram->counters, errno);
        return false;
    }
    datagram->counters.sent++;
    return true;
}

bool datagram_send(struct datagram *datagram, const struct endpoint *to, const void *data, size_t len)
{
    return send_datagram(datagram, to, data, len, true);
}

bool datagram_send_unmarked(struct datagram *datagram, const struct endpoint *to, const void *data, size_t len)
{
    return send_datagram(datagram, to, data, len, false);
}

/* ------------------------------------------------------------------------------------------------------------ filter */

/* Two instructions a word: a conditional jump reaches no further than 255. */
int datagram_allow(struct datagram *datagram, uint32_t offset, const uint32_t *words, size_t n)
{
    struct sock_filter program[2 + 2 * DATAGRAM_ALLOW_MAX];
    unsigned short at = 0;

    if (n > DATAGRAM_ALLOW_MAX) {
        abort();
    }
    program[at++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, UDP_HEADER + offset); /* too short: dropped */
    FOR_FIRST(word, words, n) {
        program[at++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, *word, 0, 1);
        program[at++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, UINT32_MAX);
    }
    program[at++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);
    return socket_filter(datagram->handles.fd, program, at);
}

/* ------------------------------------------------------------------------------------------------- beginning and end */

/* Marks the datagrams as network control (RFC 4594), so that they pass bulk traffic in the queues of this host and of switches.
 * Errors are ignored, because unmarked datagrams work, too. */
static void mark_as_network_control(int fd, uint8_t family)
{
    if (family == 4) {
        (void)!socket_set(fd, IPPROTO_IP, IP_TOS, IPTOS_CLASS_CS6);
    } else {
        (void)!socket_set(fd, IPPROTO_IPV6, IPV6_TCLASS, IPTOS_CLASS_CS6);
    }
    /* This is the highest priority that needs no capability. It is set last, because IP_TOS overwrites it. */
    (void)!socket_set(fd, SOL_SOCKET, SO_PRIORITY, TC_PRIO_INTERACTIVE);
}

static int open_socket(struct datagram *datagram, const struct endpoint *at)
{
    int fd = sockaddr_bound(at, SOCK_DGRAM);
    int err = handles_add_lasting_poll(datagram, &datagram->poll, fd, readable);

    if (err < 0) {
        return err;
    }
    mark_as_network_control(fd, at->addr.family);
    socket_room(fd, SO_RCVBUF, RECEIVE_BUFFER);
    err = socket_set(fd, SOL_SOCKET, SO_RXQ_OVFL, 1);
    if (err < 0) {
        return err;
    }
    return sockaddr_own(fd, &datagram->at);
}

int datagram_init(struct datagram **ret, uv_loop_t *loop, const struct endpoint *at, datagram_received *received, void *ud)
{
    struct datagram *datagram = HANDLES_NEW(struct datagram, loop, NULL);

    if (datagram == NULL) {
        return -ENOMEM;
    }
    datagram->received = received;
    datagram->ud = ud;
    prepare_receive(datagram, BATCH);
    int err = open_socket(datagram, at);
    if (err < 0) {
        handles_close(datagram);
        return err;
    }
    *ret = datagram;
    return 0;
}

void datagram_close(struct datagram *datagram)
{
    handles_close(datagram);
}

const struct datagram_counters *datagram_counters(const struct datagram *datagram)
{
    return &datagram->counters;
}

struct endpoint datagram_at(const struct datagram *datagram)
{
    return datagram->at;
}
