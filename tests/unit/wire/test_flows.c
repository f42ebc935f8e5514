/*
 * Tests wire/flows.c: flows and marks (the datagrams that query how many flow datagrams have arrived)
 * survive encoding and decoding, and malformed datagrams are rejected.
 */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "wire/flows.h"

#define CLUSTER 0x1122334455667788ull

static struct flow_copy make_flow(uint8_t family, uint8_t i)
{
    struct flow_copy made;
    memset(&made, 0, sizeof made); /* The tests compare flows as bytes, including the padding. */
    made.client.addr = (struct addr){.family = family, .bytes = {192, 0, 2, i, [15] = family == 6 ? 7 : 0}};
    made.vip.addr = (struct addr){.family = family, .bytes = {10, 0, 0, 50}};
    made.client.port = (uint16_t)(50000 + i);
    made.vip.port = 443;
    made.port = 1024;
    made.udp = i % 2;
    made.seen = i % 3 == 0;
    made.ended = i % 5 == 0;
    made.kept = i % 7 == 0;
    made.began_in_drain = i % 4 == 0;
    made.backend = 0xfedcba9876543210ull - i;
    return made;
}

static void test_flows_survive_encoding_and_decoding(void **state)
{
    struct flow_copy flows[100], got[FLOWS_MAX];
    uint8_t bytes[DATAGRAM_MAX];
    size_t n_encoded, n;
    for (uint8_t family = 4; family <= 6; family += 2) {
        for (uint8_t i = 0; i < 100; i++) {
            flows[i] = make_flow(i == 3 ? 4 : family, i);
        }
        for (size_t sent = 0; sent < 100; sent += n_encoded) {
            size_t len = flows_encode(flows + sent, 100 - sent, CLUSTER, bytes, &n_encoded);
            assert_true(flows_is_flow_datagram(bytes, len));
            assert_int_equal(flows_decode(bytes, len, CLUSTER, got, &n), 0);
            assert_int_equal(n, n_encoded);
            assert_true(n > 20 || sent + n == 100);
            assert_memory_equal(got, flows + sent, n * sizeof *got);
        }
    }
}

static void test_malformed_flow_datagrams_are_rejected(void **state)
{
    const struct flow_copy flows[] = {make_flow(4, 1), make_flow(6, 2)};
    struct flow_copy got[FLOWS_MAX];
    uint8_t bytes[DATAGRAM_MAX + 1] = {0};
    size_t n_encoded;
    size_t n;
    size_t len = flows_encode(flows, 2, CLUSTER, bytes, &n_encoded);
    for (size_t cut = 0; cut <= len + 1; cut++) {
        assert_int_equal(flows_decode(bytes, cut, CLUSTER, got, &n), cut == len ? 0 : -EBADMSG);
    }
    assert_int_equal(flows_decode(bytes, len, CLUSTER + 1, got, &n), -EBADMSG);
    bytes[16] |= 0x80; /* This sets an unknown flag in the first flow. */
    assert_int_equal(flows_decode(bytes, len, CLUSTER, got, &n), -EBADMSG);
    bytes[0]++;
    assert_false(flows_is_flow_datagram(bytes, len));
}

static void test_mark_round_trips_and_malformed_marks_are_rejected(void **state)
{
    const struct flows_mark mark = {.answer = true, .copy = 7, .sent = 1u << 31, .got = 12};
    struct flows_mark got = {0};
    struct flow_copy flows[FLOWS_MAX];
    uint8_t bytes[FLOWS_MARK_SIZE];
    size_t n;
    size_t len = flows_encode_mark(&mark, CLUSTER, bytes);
    assert_true(flows_is_flow_datagram(bytes, len));
    assert_int_equal(flows_decode(bytes, len, CLUSTER, flows, &n), -EBADMSG);
    assert_int_equal(flows_decode_mark(bytes, len, CLUSTER, &got), 0);
    assert_true(got.answer && got.copy == 7 && got.sent == 1u << 31 && got.got == 12);
    assert_int_equal(flows_decode_mark(bytes, len - 1, CLUSTER, &got), -EBADMSG);
    assert_int_equal(flows_decode_mark(bytes, len, CLUSTER + 1, &got), -EBADMSG);
    bytes[5] = 3;
    assert_int_equal(flows_decode_mark(bytes, len, CLUSTER, &got), -EBADMSG);
}

static void test_updates_of_one_flow_are_coalesced(void **state)
{
    struct flow_copy flows[FLOWS_MAX];
    struct flow_copy one = make_flow(4, 1);
    struct flow_copy other = make_flow(4, 2);
    struct flow_copy old = make_flow(4, 3);

    (void)state;
    one.ended = other.ended = old.ended = false;
    one.begins = other.begins = true;
    assert_int_equal(flows_queue_update(flows, 0, &one), 1);
    assert_int_equal(flows_queue_update(flows, 1, &other), 2);
    assert_int_equal(flows_queue_update(flows, 2, &old), 3);
    one.begins = other.begins = false;
    assert_int_equal(flows_queue_update(flows, 3, &other), 3);
    old.ended = one.ended = true;
    /* This flow was already sent to the other nodes, so they must also be sent its end. */
    assert_int_equal(flows_queue_update(flows, 3, &old), 3);
    assert_true(flows[2].ended);
    /* This flow has ended before it was ever sent, so it is dropped. */
    assert_int_equal(flows_queue_update(flows, 3, &one), 2);
    /* The remaining flows keep their order. */
    assert_int_equal(flows[0].client.port, other.client.port);
    assert_int_equal(flows[1].client.port, old.client.port);
    /* The flow that was dropped above has no entry left to update, so it is appended. */
    assert_int_equal(flows_queue_update(flows, 2, &one), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_updates_of_one_flow_are_coalesced),
        cmocka_unit_test(test_flows_survive_encoding_and_decoding),
        cmocka_unit_test(test_malformed_flow_datagrams_are_rejected),
        cmocka_unit_test(test_mark_round_trips_and_malformed_marks_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
