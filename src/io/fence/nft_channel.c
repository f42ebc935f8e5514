/* Sends commands to the tables of the nftables fence; see nft_channel.h. */

#include "io/fence/nft_channel.h"

#include <errno.h>
#include <net/ethernet.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/heap.h"
#include "io/process/clock.h"

#define LOOPBACK_IFINDEX 1
#define ACK_POLL_INTERVAL_US 100
#define RESEND_INTERVAL_MS 20
#define COMMAND_TIMEOUT_MS 2000

_Static_assert(sizeof(struct ether_arp) == NFT_COMMAND_OFFSET, "a command follows the ARP packet");

static const uint8_t FAMILIES[] = {NFPROTO_INET, NFPROTO_ARP};

struct nft_channel
{
    uint32_t run;
    uint32_t last_sequence;
    bool has_spare;
    bool is_spare_stale;
    int udp_fd;
    int packet_fd;
    struct nl_sock *queries;
};

/* The socket is connected to itself, so no other program gets a command that the tables have missed. */
static int open_udp_socket(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    AUTO_CLOSE int fd = socket_open(AF_INET, SOCK_DGRAM, 0);

    if (fd < 0) {
        return fd;
    }
    if (bind(fd, (struct sockaddr *)&address, size) < 0) {
        return -errno;
    }
    if (getsockname(fd, (struct sockaddr *)&address, &size) < 0) {
        return -errno;
    }
    if (connect(fd, (struct sockaddr *)&address, size) < 0) {
        return -errno;
    }
    return fd_take_ownership(&fd);
}

static int open_sockets(struct nft_channel *channel)
{
    channel->udp_fd = open_udp_socket();
    if (channel->udp_fd < 0) {
        return channel->udp_fd;
    }
    channel->packet_fd = socket_open(AF_PACKET, SOCK_DGRAM, 0);
    if (channel->packet_fd < 0) {
        return channel->packet_fd;
    }
    int err = socket_set(channel->udp_fd, SOL_SOCKET, SO_MARK, NFT_COMMAND_MARK);
    if (err < 0) {
        return err;
    }
    err = socket_set(channel->packet_fd, SOL_SOCKET, SO_MARK, NFT_COMMAND_MARK);
    if (err < 0) {
        return err;
    }
    return nft_open_socket(-1, &channel->queries);
}

int nft_channel_open(uint32_t run, bool has_spare, struct nft_channel **ret)
{
    struct nft_channel *channel = malloc(sizeof *channel);

    if (channel == NULL) {
        return -ENOMEM;
    }
    *channel = (struct nft_channel){.run = run, .has_spare = has_spare, .udp_fd = -1, .packet_fd = -1};
    int err = open_sockets(channel);
    if (err < 0) {
        nft_channel_close(channel);
        return err;
    }
    *ret = channel;
    return 0;
}

void nft_channel_close(struct nft_channel *channel)
{
    if (channel == NULL) {
        return;
    }
    fd_close(&channel->udp_fd);
    fd_close(&channel->packet_fd);
    nlsock_close(&channel->queries);
    free(channel);
}

/* ------------------------------------------------------------------ one family */

static int send_by_udp(const struct nft_channel *channel, const struct nft_command *command)
{
    /* The main table drops the datagram at the output hook, which send() reports as EPERM. */
    if (send(channel->udp_fd, command, sizeof *command, 0) < 0 && errno != EPERM) {
        return -errno;
    }
    return 0;
}

static int send_by_arp(const struct nft_channel *channel, const struct nft_command *command)
{
    const struct sockaddr_ll loopback = {.sll_family = AF_PACKET,
                                         .sll_protocol = htons(ETH_P_ARP),
                                         .sll_ifindex = LOOPBACK_IFINDEX,
                                         .sll_halen = ETH_ALEN};
    /* The ARP operation is 0, so the kernel ignores a packet that the tables have missed. */
    const struct arphdr header = {.ar_hrd = htons(ARPHRD_ETHER),
                                  .ar_pro = htons(ETH_P_IP),
                                  .ar_hln = ETH_ALEN,
                                  .ar_pln = sizeof(struct in_addr)};
    uint8_t packet[NFT_COMMAND_OFFSET + sizeof *command] = {0};

    memcpy(packet, &header, sizeof header);
    memcpy(packet + NFT_COMMAND_OFFSET, command, sizeof *command);
    if (sendto(channel->packet_fd, packet, sizeof packet, 0, (const struct sockaddr *)&loopback,
               sizeof loopback) < 0) {
        return -errno;
    }
    return 0;
}

/* Sends the command with the latest sequence number. Returns 0 or a negative errno. */
static int send_command(const struct nft_channel *channel, uint8_t family, const struct nft_command *command,
                        uint64_t timer_end_ns)
{
    struct nft_command complete = *command;

    complete.run = channel->run;
    complete.sequence = channel->last_sequence;
    /* The timeout counts from its arrival in the kernel, so it is chosen as late as possible. */
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    if (timer_end_ns > now_ns) {
        complete.timeout = (uint8_t)nft_choose_timeout(timer_end_ns - now_ns);
    }
    if (family == NFPROTO_INET) {
        return send_by_udp(channel, &complete);
    }
    return send_by_arp(channel, &complete);
}

/* Returns 0 if the table has executed the command with that number, -ENOENT if not, or another errno. */
static int find_ack(const struct nft_channel *channel, uint8_t family, enum nft_copy copy, uint32_t sequence)
{
    const struct nft_table table = nft_name_table(family, channel->run, copy);

    return nft_find_element(channel->queries, &table, nft_get_set_name(NFT_SET_ACKS), sequence);
}

/* Returns the result of find_ack() for the latest command and the main table. */
static int confirm_command(struct nft_channel *channel, uint8_t family)
{
    int err = find_ack(channel, family, NFT_COPY_MAIN, channel->last_sequence);

    if (err < 0) {
        return err;
    }
    /* The spare table gets each command before the main table. */
    if (channel->has_spare && find_ack(channel, family, NFT_COPY_SPARE, channel->last_sequence) < 0) {
        channel->is_spare_stale = true;
    }
    return 0;
}

/* Returns whether an error means that the kernel lacks memory or space in a queue for a moment. */
static bool is_transient(int err)
{
    return err == -EAGAIN || err == -ENOBUFS || err == -ENOMEM;
}

/* The kernel delivers an ARP packet later if it steers packets to another processor, or if it has left its
 * work to ksoftirqd. It drops the packet if that queue is full. */
static int execute_in_family(struct nft_channel *channel, uint8_t family, const struct nft_command *command,
                             uint64_t timer_end_ns)
{
    for (int i = 0; i < COMMAND_TIMEOUT_MS / RESEND_INTERVAL_MS; i++) {
        int err = send_command(channel, family, command, timer_end_ns);
        if (err < 0 && !is_transient(err)) {
            return err;
        }
        uint64_t resend_at_ms = clock_ms() + RESEND_INTERVAL_MS;
        do {
            err = confirm_command(channel, family);
            if (err != -ENOENT && !is_transient(err)) {
                return err;
            }
            (void)usleep(ACK_POLL_INTERVAL_US); /* A signal only shortens the pause. */
        } while (clock_ms() < resend_at_ms);
    }
    return -ETIMEDOUT;
}

/* ------------------------------------------------------------------ both families */

static bool is_for_family(const struct nft_command *command, uint8_t family)
{
    bool changes_set = command->operation == NFT_OPERATION_ADD || command->operation == NFT_OPERATION_DELETE;

    return !changes_set || nft_family_has_set(family, command->target);
}

int nft_channel_execute(struct nft_channel *channel, const struct nft_command *command, uint64_t timer_end_ns)
{
    channel->last_sequence++;
    FOR_ALL(family, FAMILIES) {
        if (!is_for_family(command, *family)) {
            continue;
        }
        int err = execute_in_family(channel, *family, command, timer_end_ns);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

bool nft_channel_send(struct nft_channel *channel, const struct nft_command *command, uint64_t timer_end_ns)
{
    bool is_sent = true;

    channel->last_sequence++;
    FOR_ALL(family, FAMILIES) {
        if (is_for_family(command, *family) && send_command(channel, *family, command, timer_end_ns) < 0) {
            is_sent = false;
        }
    }
    return is_sent;
}

bool nft_channel_try(struct nft_channel *channel, const struct nft_command *command, uint64_t timer_end_ns)
{
    if (!nft_channel_send(channel, command, timer_end_ns)) {
        return false;
    }
    FOR_ALL(family, FAMILIES) {
        if (is_for_family(command, *family) && confirm_command(channel, *family) < 0) {
            return false;
        }
    }
    return true;
}

int nft_channel_count_open_gates(struct nft_channel *channel, enum nft_copy copy)
{
    const struct nft_command test = {.operation = NFT_OPERATION_TEST_GATE, .target = (uint8_t)copy};
    const struct nft_command barrier = {.operation = NFT_OPERATION_NONE};
    int n_open = 0;

    channel->last_sequence++;
    uint32_t sequence = channel->last_sequence;
    FOR_ALL(family, FAMILIES) {
        int err = send_command(channel, *family, &test, 0);
        if (err < 0) {
            return err;
        }
    }
    int err = nft_channel_execute(channel, &barrier, 0);
    if (err < 0) {
        return err;
    }
    FOR_ALL(family, FAMILIES) {
        err = find_ack(channel, *family, copy, sequence);
        if (err == 0) {
            n_open++;
        } else if (err != -ENOENT) {
            return err;
        }
    }
    return n_open;
}

bool nft_channel_is_spare_stale(const struct nft_channel *channel)
{
    return channel->is_spare_stale;
}

void nft_channel_trust_spare(struct nft_channel *channel)
{
    channel->is_spare_stale = false;
}
