/* Tests which datagrams the packet fence reflects, and which it takes for replies (echo.bpf.h). Needs root.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <bpf/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include "fence_bed.h"
#include "io/fence/ebpf/echo.h"
#include "io/fence/ebpf/private.h"

constexpr uint64_t OWNER_TOKEN = 0x1122334455667788;
constexpr uint64_t WATCHER_TOKEN = 0x99aabbccddeeff00;
constexpr int OWNER = 63;
constexpr uint32_t TEST_IFINDEX = 1; /* The kernel's test facility runs the program on `lo`. */
constexpr size_t UDP_HEADER_BYTES = 8;

struct frame
{
    uint8_t bytes[ETH_HLEN + FENCE_ECHO_PACKET_BYTES];
    size_t payload; /* its offset */
};

static struct fence *fence;

/* The addresses of the sender consist of the byte `from`, and those of the receiver of `to`. */
static struct frame make_request(uint8_t family, uint8_t from, uint8_t to)
{
    static const uint8_t IPV4[] = {0x08, 0x00, 0x45, 0, 0, FENCE_ECHO_PACKET_BYTES, 0, 0, 0, 0, 64, 17, 0, 0};
    static const uint8_t IPV6[] = {0x86, 0xdd, 0x60, 0, 0, 0, 0, FENCE_ECHO_PACKET_BYTES - 40, 17, 64};
    size_t address_size = family == 4 ? 4 : 16;
    uint8_t payload[FENCE_ECHO_PACKET_BYTES];
    struct frame frame = {0};

    memset(frame.bytes, to, ETH_ALEN);
    memset(frame.bytes + ETH_ALEN, from, ETH_ALEN);
    uint8_t *at = frame.bytes + 2 * ETH_ALEN;
    at = family == 4 ? mempcpy(at, IPV4, sizeof IPV4) : mempcpy(at, IPV6, sizeof IPV6);
    memset(at, from, address_size);
    memset(at + address_size, to, address_size);
    at += 2 * address_size;
    memcpy(at, (uint8_t[]){from, from, to, to}, 4);
    frame.payload = (size_t)(at - frame.bytes) + UDP_HEADER_BYTES;
    size_t len = fence_write_echo_request(family, OWNER, OWNER_TOKEN, WATCHER_TOKEN, payload);
    assert_int_equal(frame.payload + len, sizeof frame.bytes);
    memcpy(frame.bytes + frame.payload, payload, len);
    return frame;
}

/* Returns the tc action, and leaves the changed frame in `frame`. */
static int receive(struct frame *frame)
{
    LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = frame->bytes, .data_size_in = sizeof frame->bytes,
                .data_out = frame->bytes, .data_size_out = sizeof frame->bytes, .repeat = 1);

    assert_int_equal(bpf_prog_test_run_opts(fence->programs[0][FENCE_IN].fd, &opts), 0);
    return (int)opts.retval;
}

static void become_node(uint64_t token)
{
    fence_accept_echoes(fence, token, TEST_IFINDEX);
    fence_set_lease(fence, UINT64_MAX);
}

static void test_a_request_returns_to_its_sender_once(void **state)
{
    for (uint8_t family = 4; family <= 6; family += 2) {
        struct frame frame = make_request(family, 2, 4);
        const struct frame turned = make_request(family, 4, 2);

        become_node(OWNER_TOKEN);
        assert_int_equal(receive(&frame), TC_ACT_REDIRECT);
        assert_memory_equal(frame.bytes, turned.bytes, frame.payload);
        assert_int_equal(receive(&frame), TC_ACT_UNSPEC);
        assert_int_equal(fence_take_echo_replies(fence, UINT64_MAX), 0);

        become_node(WATCHER_TOKEN);
        assert_int_equal(receive(&frame), TC_ACT_SHOT);
        assert_int_equal(fence_take_echo_replies(fence, UINT64_MAX), UINT64_C(1) << OWNER);
        assert_int_equal(fence_take_echo_replies(fence, UINT64_MAX), 0);
    }
}

static void test_no_other_request_is_reflected(void **state)
{
    struct frame frame = make_request(4, 2, 4);

    become_node(OWNER_TOKEN + 1);
    assert_int_equal(receive(&frame), TC_ACT_UNSPEC);

    fence_accept_echoes(fence, OWNER_TOKEN, TEST_IFINDEX + 1);
    assert_int_equal(receive(&frame), TC_ACT_UNSPEC);

    become_node(OWNER_TOKEN);
    fence_set_lease(fence, 0);
    assert_int_equal(receive(&frame), TC_ACT_SHOT);

    /* The reply to this datagram would be a request again. */
    become_node(OWNER_TOKEN);
    uint8_t *payload = frame.bytes + frame.payload;
    memcpy(payload + sizeof(struct fence_echo_half), payload, sizeof(struct fence_echo_half));
    assert_int_equal(receive(&frame), TC_ACT_SHOT);
}

static int open_fence(void **state)
{
    if (unshare(CLONE_NEWNET) != 0) {
        return -1;
    }
    return fence_open(&fence);
}

static int close_fence(void **state)
{
    return fence_close(fence, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_returns_to_its_sender_once),
        cmocka_unit_test(test_no_other_request_is_reflected),
    };
    const char *reason = bed_missing();

    if (reason != nullptr) {
        print_message("SKIPPED: the kernel fence: %s\n", reason);
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, open_fence, close_fence);
}
