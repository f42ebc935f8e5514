/* Asks by ARP or ND for a sample of the VIPs. See holder_survey.h. */

#include "daemon/notify/holder_survey.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"

#define ROUND_MS 1000u
#define REQUESTS_PER_POLL_MAX 2 /* Switches limit ARP. */
#define LOST_REPLIES_MAX 3

/* The VIPs of one owner fail together, so one of them stands for the others. A stateless VIP does not stand
 * for an exclusive one, because it is served without a quorum too. */
struct sample
{
    struct addr addr;      /* Its family is 0 if the owner has no such VIP. */
    uint32_t n_unanswered; /* the requests since the last reply */
    bool has_replied;
};

struct holder_survey
{
    const struct context *context;
    struct conflict_detector *conflict;
    struct prober *prober;
    uint64_t round_ms; /* when the current round began */
    unsigned next;     /* the position in `samples` of the round's next request */
    struct sample samples[2 * NODES_MAX];
};

struct holder_survey *holder_survey_new(const struct context *context, struct conflict_detector *conflict,
                                        struct prober *prober)
{
    struct holder_survey *survey = daemon_alloc(sizeof *survey);

    survey->context = context;
    survey->conflict = conflict;
    survey->prober = prober;
    survey->next = LENGTH(survey->samples);
    return survey;
}

void holder_survey_free(struct holder_survey *survey)
{
    free(survey);
}

static unsigned get_sample_position(int owner, bool is_stateless)
{
    return (unsigned)owner + (is_stateless ? NODES_MAX : 0);
}

/* Returns this node's interface in the subnet of `addr`, or NULL. */
static const struct link *find_own_link(const struct holder_survey *survey, const struct table *table,
                                        const struct addr *addr)
{
    int self = table_node_by_id(table, survey->context->self);
    int link = self != SLOT_NONE ? reach_find_probe_interface(table, self, addr) : SLOT_NONE;

    return link != SLOT_NONE ? &table->nodes[self].links[link] : NULL;
}

static void begin_round(struct holder_survey *survey, const struct table *table)
{
    struct addr chosen[LENGTH(survey->samples)] = {0};

    FOR_VIPS(slot, vip, table) {
        if (!vip->settings.enabled || vip->owner == SLOT_NONE || !vip_is_announced(vip)) {
            continue;
        }
        struct addr *addr = &chosen[get_sample_position(vip->owner, vip->settings.stateless)];
        if (addr->family == 0 && find_own_link(survey, table, &vip->address.addr) != NULL) {
            *addr = vip->address.addr;
        }
    }
    for (unsigned i = 0; i < LENGTH(chosen); i++) {
        if (!addr_equal(&survey->samples[i].addr, &chosen[i])) {
            survey->samples[i] = (struct sample){.addr = chosen[i]};
        }
    }
    survey->round_ms = daemon_now_ms();
    survey->next = 0;
}

/* A request without a source address would be a probe, by which a node announces that it takes the VIP. */
static void send_request(struct holder_survey *survey, const struct table *table, struct sample *sample)
{
    const struct link *link = find_own_link(survey, table, &sample->addr);
    struct addr source;

    if (sample->has_replied && sample->n_unanswered == 0) {
        prober_probe_vip(survey->prober, &sample->addr);
    }
    sample->n_unanswered++;
    if (link != NULL && link_address_beside(link, &sample->addr, &source)) {
        conflict_solicit(survey->conflict, link->name, &sample->addr, &source);
    }
}

void holder_survey_poll(struct holder_survey *survey, const struct table *table)
{
    unsigned n_requests = 0;

    if (survey->next == LENGTH(survey->samples) && daemon_now_ms() >= survey->round_ms + ROUND_MS) {
        begin_round(survey, table);
    }
    while (survey->next < LENGTH(survey->samples) && n_requests < REQUESTS_PER_POLL_MAX) {
        struct sample *sample = &survey->samples[survey->next];

        survey->next++;
        if (sample->addr.family != 0) {
            send_request(survey, table, sample);
            n_requests++;
        }
    }
}

void holder_survey_handle_message(struct holder_survey *survey, const struct table *table,
                                  const struct arp_nd *message)
{
    struct addr claimed;

    if (survey->round_ms == 0 || !arp_nd_claim(message, &claimed)) {
        return;
    }
    int slot = table_vip_by_addr(table, &claimed);
    if (slot == SLOT_NONE || table->vips[slot].owner == SLOT_NONE) {
        return;
    }
    const struct vip *vip = &table->vips[slot];
    struct sample *sample = &survey->samples[get_sample_position(vip->owner, vip->settings.stateless)];
    if (addr_equal(&sample->addr, &claimed) && member_mac_is_of_cluster(table, slot, message->mac)) {
        sample->n_unanswered = 0;
        sample->has_replied = true;
    }
}

/* A kernel replies to ARP behind a firewall, and a virtual switch replies for a host that is off. So such a
 * reply counts only for a VIP that has not stopped answering the probes. */
static bool is_answered(const struct holder_survey *survey, const struct sample *sample)
{
    return sample->has_replied && sample->n_unanswered <= LOST_REPLIES_MAX &&
           !prober_has_vip_fallen_silent(survey->prober, &sample->addr);
}

struct answered_owners holder_survey_get_answered_owners(const struct holder_survey *survey)
{
    struct answered_owners owners = {0};

    for (int node = 0; node < NODES_MAX; node++) {
        if (is_answered(survey, &survey->samples[get_sample_position(node, false)])) {
            owners.of_exclusive |= 1ull << node;
        }
        if (is_answered(survey, &survey->samples[get_sample_position(node, true)])) {
            owners.of_stateless |= 1ull << node;
        }
    }
    return owners;
}
