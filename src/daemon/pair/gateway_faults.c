/* The reasons why a gateway fails its trial. See gateway_faults.h. */

#include "daemon/pair/gateway_faults.h"

#include <string.h>

#include "wire/vrrp.h"

/* One lost frame only delays a takeover. A rate limit drops frames in every second, and so prevents it. */
#define LOST_REPLIES_MAX 1

static const struct
{
    enum api_gateway_fault kind;
    bool needs_confirmation;
    const char *text; /* It follows the gateway's address. */
} FAULTS[] = {
    [GATEWAY_FAULT_SILENT] = {API_GATEWAY_UNUSABLE, true, "it does not reply to ARP or neighbour discovery"},
    [GATEWAY_FAULT_PROXY_ARP] = {API_GATEWAY_UNUSABLE, false,
                                 "it replies in place of the other node (proxy ARP)"},
    [GATEWAY_FAULT_PEER_SILENT] = {API_GATEWAY_ISOLATES, true,
                                   "the other node does not reply on the gateway's link"},
    [GATEWAY_FAULT_FOREIGN_MAC] = {API_GATEWAY_UNUSABLE, true,
                                   "the other node's replies do not come from its own MAC address"},
    [GATEWAY_FAULT_NO_REQUESTS] =
        {API_GATEWAY_UNUSABLE, false,
         "the network does not pass the other node's ARP or neighbour discovery requests"},
    [GATEWAY_FAULT_GUEST] =
        {API_GATEWAY_UNSUITABLE, false,
         "it is a virtual machine or container on this node, and would fail together with it"},
    [GATEWAY_FAULT_VIRTUAL_MAC] = {API_GATEWAY_UNSUITABLE, false,
                                   "it is redundant, because it has a virtual MAC address"},
    [GATEWAY_FAULT_VRRP] = {API_GATEWAY_UNSUITABLE, false,
                            "it is redundant, because a router advertises its address by VRRP"},
    [GATEWAY_FAULT_SEVERAL_MACS] = {API_GATEWAY_UNSUITABLE, true,
                                    "it is redundant, because it replies from several MAC addresses"},
    [GATEWAY_FAULT_REPLIES_TWICE] = {API_GATEWAY_UNSUITABLE, true,
                                     "it is redundant, because it replies twice to each request"},
    [GATEWAY_FAULT_RATE_LIMIT] = {API_GATEWAY_UNSUITABLE, true,
                                  "it misses requests at the rate of a takeover, which sends ten ARP or "
                                  "neighbour discovery packets a second"},
    [GATEWAY_FAULT_ROUNDS_SUPPRESSED] =
        {API_GATEWAY_UNSUITABLE, false,
         "the network passes only some of the other node's requests (ARP suppression)"},
    [GATEWAY_FAULT_NONE] = {API_GATEWAY_UNUSABLE, false, ""},
};
_Static_assert(LENGTH(FAULTS) == GATEWAY_FAULT_NONE + 1, "Each fault needs a row.");

static enum gateway_fault find_missing_reply(const struct gateway_replies *replies, bool accepts_foreign_mac)
{
    if (replies->n_gateway_replies == 0) {
        return GATEWAY_FAULT_SILENT;
    }
    if (replies->has_foreign_reply && memcmp(replies->foreign_mac, replies->gateway_mac, MAC_SIZE) == 0) {
        return GATEWAY_FAULT_PROXY_ARP;
    }
    if (!replies->has_peer_reply && !replies->has_foreign_reply) {
        return GATEWAY_FAULT_PEER_SILENT;
    }
    if (!replies->has_peer_reply && !accepts_foreign_mac) {
        return GATEWAY_FAULT_FOREIGN_MAC;
    }
    return GATEWAY_FAULT_NONE;
}

enum gateway_fault gateway_find_fault(const struct gateway_replies *replies, bool accepts_foreign_mac)
{
    enum gateway_fault fault = find_missing_reply(replies, accepts_foreign_mac);

    if (fault != GATEWAY_FAULT_NONE) {
        return fault;
    }
    if (replies->is_guest) {
        return GATEWAY_FAULT_GUEST;
    }
    if (vrrp_find_protocol_of_mac(replies->gateway_mac) != NULL) {
        return GATEWAY_FAULT_VIRTUAL_MAC;
    }
    if (replies->has_other_gateway_mac) {
        return GATEWAY_FAULT_SEVERAL_MACS;
    }
    /* The host's kernel may have asked for the gateway too. */
    if (2 * replies->n_gateway_replies > 3 * replies->n_rounds) {
        return GATEWAY_FAULT_REPLIES_TWICE;
    }
    if (replies->n_gateway_replies + LOST_REPLIES_MAX < replies->n_rounds) {
        return GATEWAY_FAULT_RATE_LIMIT;
    }
    return GATEWAY_FAULT_NONE;
}

bool gateway_fault_needs_confirmation(enum gateway_fault fault)
{
    return FAULTS[fault].needs_confirmation;
}

void gateway_fault_fill_result(enum gateway_fault fault, const uint8_t mac[MAC_SIZE],
                               struct api_arbiter_trial *result)
{
    result->state = fault == GATEWAY_FAULT_NONE ? API_TRIAL_PASSED : API_TRIAL_FAILED;
    result->fault = FAULTS[fault].kind;
    TEXT_COPY(result->mac, fault == GATEWAY_FAULT_SILENT ? "" : MAC_TEXT(mac));
    if (fault == GATEWAY_FAULT_VIRTUAL_MAC) {
        TEXT_PRINT(result->failure, "%s of %s", FAULTS[fault].text, vrrp_find_protocol_of_mac(mac));
    } else {
        TEXT_COPY(result->failure, FAULTS[fault].text);
    }
}
