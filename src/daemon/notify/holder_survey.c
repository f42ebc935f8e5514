/* Asks by ARP or ND for a sample of the VIPs, and pings those for which a member replies. See
 * holder_survey.h. */

#include "daemon/notify/holder_survey.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"
#include "io/check/check.h"
#include "io/net/syn_probe.h"

#define ROUND_MS 1000u
#define REQUESTS_PER_POLL_MAX 2 /* Switches limit ARP. */
#define LOST_REPLIES_MAX 3
#define PING_TIMEOUT_MS 800

/* The VIPs of one owner fail together, so one of them stands for the others. A stateless VIP does not stand
 * for an exclusive one, because it is served without a quorum too. */
struct sample
{
    struct addr addr;      /* Its family is 0 if the owner has no such VIP. */
    uint32_t n_unanswered; /* the requests since the last reply */
    bool has_replied;
    struct check_run *ping;
    uint32_t n_lost_pings; /* in a row */
    int syn_fd;            /* the last SYN's socket, or negative */
};

struct holder_survey
{
    const struct context *context;
    struct conflict_detector *conflict;
    uint64_t round_ms; /* when the current round began */
    unsigned next;     /* the position in `samples` of the round's next request */
    struct sample samples[2 * NODES_MAX];
};

struct holder_survey *holder_survey_new(const struct context *context, struct conflict_detector *conflict)
{
    struct holder_survey *survey = daemon_alloc(sizeof *survey);

    survey->context = context;
    survey->conflict = conflict;
    survey->next = LENGTH(survey->samples);
    FOR_ALL(sample, survey->samples) {
        sample->syn_fd = -1;
    }
    return survey;
}

static void reset_sample(struct sample *sample, const struct addr *addr)
{
    check_abandon(&sample->ping);
    fd_close(&sample->syn_fd);
    *sample = (struct sample){.addr = *addr, .syn_fd = -1};
}

void holder_survey_close(struct holder_survey *survey)
{
    FOR_ALL(sample, survey->samples) {
        reset_sample(sample, &(struct addr){0});
    }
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
            reset_sample(&survey->samples[i], &chosen[i]);
        }
    }
    survey->round_ms = daemon_now_ms();
    survey->next = 0;
}

static void on_ping_result(void *ud, const struct check_result *result)
{
    struct sample *sample = ud;

    if (result->outcome == CHECK_PASSED || syn_probe_is_answered(sample->syn_fd, &sample->addr)) {
        sample->n_lost_pings = 0;
    } else if (result->outcome != CHECK_NOT_RUN) {
        sample->n_lost_pings++;
    }
    fd_close(&sample->syn_fd);
}

/* A kernel replies to ARP behind a firewall, and a virtual switch replies for a host that is off. So the VIP
 * must also answer a ping or, where pings are blocked, a SYN to the cluster's port. */
static void start_ping(const struct holder_survey *survey, const struct table *table, const struct link *link,
                       struct sample *sample)
{
    static const struct check_spec SPEC = {.kind = CHECK_PING, .timeout_ms = PING_TIMEOUT_MS};
    static const struct check_ops OPS = {.on_result = on_ping_result};
    const struct context *context = survey->context;
    const struct endpoint port = {.addr = sample->addr,
                                  .port = table->nodes[table_node_by_id(table, context->self)].at.port};

    if (sample->ping != NULL ||
        check_start(&sample->ping, context->loop, &(struct check_job){.spec = &SPEC, .backend = port}, &OPS,
                    sample) < 0) {
        return; /* The next round tries again. */
    }
    if (sample->n_lost_pings > 0) {
        sample->syn_fd = syn_probe_start(&port, netlink_index(context->netlink, link->name));
    }
}

/* A request without a source address would be a probe, by which a node announces that it takes the VIP. */
static void send_request(struct holder_survey *survey, const struct table *table, struct sample *sample)
{
    const struct link *link = find_own_link(survey, table, &sample->addr);
    struct addr source;

    if (link != NULL && sample->has_replied && sample->n_unanswered == 0) {
        start_ping(survey, table, link, sample);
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

static bool is_answered(const struct sample *sample)
{
    return sample->has_replied && sample->n_unanswered <= LOST_REPLIES_MAX &&
           sample->n_lost_pings <= LOST_REPLIES_MAX;
}

struct answered_owners holder_survey_get_answered_owners(const struct holder_survey *survey)
{
    struct answered_owners owners = {0};

    for (int node = 0; node < NODES_MAX; node++) {
        if (is_answered(&survey->samples[get_sample_position(node, false)])) {
            owners.of_exclusive |= 1ull << node;
        }
        if (is_answered(&survey->samples[get_sample_position(node, true)])) {
            owners.of_stateless |= 1ull << node;
        }
    }
    return owners;
}
