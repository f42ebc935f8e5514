/* Sends commands to the tables of the nftables fence; see nft_channel.h. */

#include "io/fence/nft/nft_channel.h"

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

static_assert(sizeof(struct ether_arp) == NFT_COMMAND_OFFSET, "a command follows the ARP packet");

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

/* Opens the UDP socket for commands. It is connected to itself, so no other program receives a command that
 * the nftables tables have not consumed. */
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

/* Opens the packet socket for commands. It is bound to the protocol 0, so it receives nothing. Its frames
 * bypass traffic control, which could delay them. */
static int open_packet_socket(void)
{
    const struct sockaddr_ll loopback = {.sll_family = AF_PACKET, .sll_ifindex = LOOPBACK_IFINDEX};
    AUTO_CLOSE int fd = socket_open(AF_PACKET, SOCK_RAW, 0);

    if (fd < 0) {
        return fd;
    }
    if (bind(fd, (const struct sockaddr *)&loopback, sizeof loopback) < 0) {
        return -errno;
    }
    int err = socket_set(fd, SOL_PACKET, PACKET_QDISC_BYPASS, 1);
    if (err < 0) {
        return err;
    }
    return fd_take_ownership(&fd);
}

static int open_sockets(struct nft_channel *channel)
{
    channel->udp_fd = open_udp_socket();
    if (channel->udp_fd < 0) {
        return channel->udp_fd;
    }
    channel->packet_fd = open_packet_socket();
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

/* -------------------------------------------- Sending a command to the tables of one family (inet or arp) */

/* Returns how many bytes of a command its rule reads. */
static size_t get_command_size(const struct nft_command *command)
{
    if (command->operation != NFT_OPERATION_RENEW) {
        return sizeof *command;
    }
    return offsetof(struct nft_command, keys) + NFT_SLICES_PER_RENEWAL * nft_get_key_size(command->target);
}

/*
 * The last table that executes the datagram drops it at the output hook, which send() reports as EPERM. If
 * there are spare tables, that is the spare table. So a datagram that is sent successfully shows that the
 * spare table is gone, without a further system call.
 */
static int send_by_udp(struct nft_channel *channel, const struct nft_command *command)
{
    ssize_t sent = send(channel->udp_fd, command, get_command_size(command), 0);

    if (sent < 0 && errno != EPERM) {
        /* The host's firewall may have rejected an earlier datagram. The socket reports that only once. */
        sent = send(channel->udp_fd, command, get_command_size(command), 0);
    }
    if (sent < 0) {
        return errno == EPERM ? 0 : -errno;
    }
    if (channel->has_spare) {
        channel->is_spare_stale = true;
    }
    return 0;
}

static int send_by_arp(const struct nft_channel *channel, const struct nft_command *command)
{
    const struct ether_header ethernet = {.ether_type = htons(ETHERTYPE_ARP)};
    /* The ARP operation is 0, so the kernel ignores a packet that the tables have missed. */
    const struct arphdr arp = {.ar_hrd = htons(ARPHRD_ETHER),
                               .ar_pro = htons(ETH_P_IP),
                               .ar_hln = ETH_ALEN,
                               .ar_pln = sizeof(struct in_addr)};
    const size_t command_offset = sizeof ethernet + NFT_COMMAND_OFFSET;
    uint8_t frame[sizeof ethernet + NFT_COMMAND_OFFSET + sizeof *command] = {0};

    memcpy(frame, &ethernet, sizeof ethernet);
    memcpy(frame + sizeof ethernet, &arp, sizeof arp);
    memcpy(frame + command_offset, command, sizeof *command);
    if (send(channel->packet_fd, frame, command_offset + get_command_size(command), 0) < 0) {
        return -errno;
    }
    return 0;
}

/* Sends the command with the latest sequence number. Returns 0 or a negative errno. */
static int send_command(struct nft_channel *channel, uint8_t family, const struct nft_command *command,
                        uint64_t timer_end_ns)
{
    struct nft_command complete = *command;

    complete.run = channel->run;
    complete.sequence = channel->last_sequence;
    /* The command's timeout starts when the command reaches the kernel, so the timeout is chosen as late as
     * possible. */
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    if (timer_end_ns > now_ns) {
        complete.timeout = (uint8_t)nft_choose_lease_timeout(timer_end_ns - now_ns);
    }
    if (family == NFPROTO_INET) {
        return send_by_udp(channel, &complete);
    }
    return send_by_arp(channel, &complete);
}

/* Returns 0 if the table has executed the command with that number, -ENOENT if not, or another errno. */
static int find_ack(const struct nft_channel *channel, uint8_t family, enum nft_copy copy, uint32_t sequence)
{
    const struct nft_table table = nft_make_table_name(family, channel->run, copy);

    return nft_find_element(channel->queries, &table, nft_get_set_name(NFT_SET_ACKS), sequence);
}

/* Looks for the main table's acknowledgement of the latest command, and records if the spare table has missed
 * that command. Returns 0 if the main table has executed it, -ENOENT if not, or another negative errno. */
static int confirm_command(struct nft_channel *channel, uint8_t family)
{
    int err = find_ack(channel, family, NFT_COPY_MAIN, channel->last_sequence);

    if (err < 0) {
        return err;
    }
    /* The spare table has had the command by now: it gets an ARP packet before the main table, and a UDP
     * datagram within the same system call. */
    if (channel->has_spare && find_ack(channel, family, NFT_COPY_SPARE, channel->last_sequence) < 0) {
        channel->is_spare_stale = true;
    }
    return 0;
}

/* Returns whether an error means that the kernel lacks memory or space in a queue for a moment. */
static bool is_transient_error(int err)
{
    return err == -EAGAIN || err == -ENOBUFS || err == -ENOMEM;
}

/* Sends a command to the tables of one family, and repeats it until it is acknowledged or the time is up. The
 * kernel may deliver a packet late, if it steers packets to another processor or has left its work to
 * ksoftirqd, and it drops the packet if the queue for that is full. */
static int execute_command_in_family(struct nft_channel *channel, uint8_t family,
                                     const struct nft_command *command, uint64_t timer_end_ns)
{
    for (int i = 0; i < COMMAND_TIMEOUT_MS / RESEND_INTERVAL_MS; i++) {
        int err = send_command(channel, family, command, timer_end_ns);
        if (err < 0 && !is_transient_error(err)) {
            return err;
        }
        uint64_t resend_at_ms = clock_ms() + RESEND_INTERVAL_MS;
        do {
            err = confirm_command(channel, family);
            if (err != -ENOENT && !is_transient_error(err)) {
                return err;
            }
            (void)usleep(ACK_POLL_INTERVAL_US); /* A signal only shortens the pause. */
        } while (clock_ms() < resend_at_ms);
    }
    return -ETIMEDOUT;
}

/* -------------------------------------------------- Sending a command to both the inet and the arp tables */

static bool command_applies_to_family(const struct nft_command *command, uint8_t family)
{
    bool changes_set = command->operation == NFT_OPERATION_ADD || command->operation == NFT_OPERATION_DELETE;

    return !changes_set || nft_family_has_set(family, command->target);
}

int nft_channel_execute_command(struct nft_channel *channel, const struct nft_command *command,
                                uint64_t timer_end_ns)
{
    channel->last_sequence++;
    FOR_ALL(family, FAMILIES) {
        if (!command_applies_to_family(command, *family)) {
            continue;
        }
        int err = execute_command_in_family(channel, *family, command, timer_end_ns);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

bool nft_channel_send_command(struct nft_channel *channel, const struct nft_command *command,
                              uint64_t timer_end_ns)
{
    bool is_sent = true;

    channel->last_sequence++;
    FOR_ALL(family, FAMILIES) {
        if (command_applies_to_family(command, *family) &&
            send_command(channel, *family, command, timer_end_ns) < 0) {
            is_sent = false;
        }
    }
    return is_sent;
}

bool nft_channel_try_command_without_waiting(struct nft_channel *channel, const struct nft_command *command,
                                             uint64_t timer_end_ns)
{
    if (!nft_channel_send_command(channel, command, timer_end_ns)) {
        return false;
    }
    FOR_ALL(family, FAMILIES) {
        if (command_applies_to_family(command, *family) && confirm_command(channel, *family) < 0) {
            return false;
        }
    }
    return true;
}

int nft_channel_count_tables_passing_traffic(struct nft_channel *channel, enum nft_copy copy)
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
    int err = nft_channel_execute_command(channel, &barrier, 0);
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

static bool has_table_dropped_packets(const struct nft_channel *channel, enum nft_copy copy)
{
    const struct nft_table table = nft_make_table_name(NFPROTO_INET, channel->run, copy);

    return nft_find_element(channel->queries, &table, nft_get_set_name(NFT_SET_DROPPED), 0) == 0;
}

bool nft_channel_has_dropped_packets(const struct nft_channel *channel)
{
    if (has_table_dropped_packets(channel, NFT_COPY_MAIN)) {
        return true;
    }
    return channel->has_spare && has_table_dropped_packets(channel, NFT_COPY_SPARE);
}

bool nft_channel_is_spare_table_stale(const struct nft_channel *channel)
{
    return channel->is_spare_stale;
}

void nft_channel_mark_spare_tables_in_sync(struct nft_channel *channel)
{
    channel->is_spare_stale = false;
}
