/* Fragments IP packets. */

#include "wire/ip_fragment.h"

#include <string.h>

#include "base/base.h"
#include "base/big_endian.h"
#include "wire/checksum.h"

#define MTU_MIN 68
#define OFFSET_UNIT 8

#define IPV4_HEADER_MIN 20
#define IPV4_HEADER_MAX 60
#define IPV4_LENGTH_OFFSET 2
#define IPV4_FRAGMENT_OFFSET 6
#define IPV4_PROTOCOL_OFFSET 9
#define IPV4_CHECKSUM_OFFSET 10
#define IPV4_MORE_FRAGMENTS 0x2000
#define IPV4_OFFSET_MASK 0x1fff

#define IPV6_HEADER_SIZE 40
#define IPV6_LENGTH_OFFSET 4
#define IPV6_NEXT_HEADER_OFFSET 6
#define IPV6_FRAGMENT_HEADER_SIZE 8
#define IPV6_MORE_FRAGMENTS 1

#define PROTOCOL_TCP 6
#define PROTOCOL_UDP 17
#define PROTOCOL_FRAGMENT 44
#define TCP_CHECKSUM_OFFSET 16
#define UDP_CHECKSUM_OFFSET 6

/* The checksum's field has the sum of the pseudo-header. Returns false if the segment is too short. */
static bool complete_checksum(uint8_t protocol, uint8_t *segment, size_t len)
{
    size_t offset = protocol == PROTOCOL_TCP ? TCP_CHECKSUM_OFFSET : UDP_CHECKSUM_OFFSET;

    if (len < offset + 2) {
        return false;
    }
    uint16_t checksum = checksum_compute(segment, len);
    big_endian_put(segment + offset, checksum != 0 ? checksum : UINT16_MAX, 2); /* For UDP, 0 means none. */
    return true;
}

static bool split_ipv4(uint8_t *packet, size_t len, const struct ip_fragmentation *how)
{
    size_t header_len = (size_t)(packet[0] & 0xf) * 4;
    size_t total_len = big_endian_get(packet + IPV4_LENGTH_OFFSET, 2);
    size_t field =
        big_endian_get(packet + IPV4_FRAGMENT_OFFSET, 2) & (IPV4_MORE_FRAGMENTS | IPV4_OFFSET_MASK);

    if (header_len < IPV4_HEADER_MIN || total_len <= header_len) {
        return false;
    }
    if (total_len > len) {
        return false;
    }
    if (checksum_compute(packet, header_len) != 0) {
        return false;
    }
    uint8_t *data = packet + header_len;
    size_t data_len = total_len - header_len;
    if ((field & IPV4_OFFSET_MASK) * OFFSET_UNIT + data_len > UINT16_MAX) {
        return false;
    }
    if (how->has_partial_checksum && !complete_checksum(packet[IPV4_PROTOCOL_OFFSET], data, data_len)) {
        return false;
    }

    size_t step = (how->mtu - header_len) / OFFSET_UNIT * OFFSET_UNIT;
    for (size_t done = 0; done < data_len; done += step) {
        uint8_t header[IPV4_HEADER_MAX];
        size_t part_len = MIN(step, data_len - done);
        size_t more = done + part_len < data_len ? IPV4_MORE_FRAGMENTS : 0;

        memcpy(header, packet, header_len);
        big_endian_put(header + IPV4_LENGTH_OFFSET, header_len + part_len, 2);
        big_endian_put(header + IPV4_FRAGMENT_OFFSET, (field + done / OFFSET_UNIT) | more, 2);
        big_endian_put(header + IPV4_CHECKSUM_OFFSET, 0, 2);
        big_endian_put(header + IPV4_CHECKSUM_OFFSET, checksum_compute(header, header_len), 2);
        how->each(how->ud, header, header_len, data + done, part_len);
    }
    return true;
}

static bool split_ipv6(uint8_t *packet, size_t len, const struct ip_fragmentation *how)
{
    uint8_t header[IPV6_HEADER_SIZE + IPV6_FRAGMENT_HEADER_SIZE] = {[IPV6_HEADER_SIZE] = PROTOCOL_UDP};
    size_t data_len = big_endian_get(packet + IPV6_LENGTH_OFFSET, 2);

    if (data_len == 0 || packet[IPV6_NEXT_HEADER_OFFSET] != PROTOCOL_UDP) {
        return false;
    }
    if (IPV6_HEADER_SIZE + data_len > len) {
        return false;
    }
    uint8_t *data = packet + IPV6_HEADER_SIZE;
    if (how->has_partial_checksum && !complete_checksum(PROTOCOL_UDP, data, data_len)) {
        return false;
    }
    memcpy(header, packet, IPV6_HEADER_SIZE);
    header[IPV6_NEXT_HEADER_OFFSET] = PROTOCOL_FRAGMENT;
    big_endian_put(header + IPV6_HEADER_SIZE + 4, how->ipv6_id, 4);

    size_t step = (how->mtu - sizeof header) / OFFSET_UNIT * OFFSET_UNIT;
    for (size_t done = 0; done < data_len; done += step) {
        size_t part_len = MIN(step, data_len - done);
        size_t more = done + part_len < data_len ? IPV6_MORE_FRAGMENTS : 0;

        big_endian_put(header + IPV6_LENGTH_OFFSET, IPV6_FRAGMENT_HEADER_SIZE + part_len, 2);
        big_endian_put(header + IPV6_HEADER_SIZE + 2, done | more, 2);
        how->each(how->ud, header, sizeof header, data + done, part_len);
    }
    return true;
}

bool ip_fragment_split(uint8_t *packet, size_t len, const struct ip_fragmentation *how)
{
    if (len < IPV4_HEADER_MIN || how->mtu < MTU_MIN) {
        return false;
    }
    unsigned version = packet[0] >> 4;
    if (version == 4) {
        return split_ipv4(packet, len, how);
    }
    return version == 6 && split_ipv6(packet, len, how);
}
