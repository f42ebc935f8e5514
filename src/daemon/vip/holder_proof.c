/* Asks a member that seems to hold a stateless VIP for the proof. See holder_proof.h. */

#include "daemon/vip/holder_proof.h"

#include "io/net/echo.h"
#include "io/process/handles.h"

#define HOLDERS_MAX 64
#define ECHOES_PER_TURN 64
#define ASK_SPACING_MS 20 /* The kernel replies to the question too, which must not cause another one. */
#define ANSWER_MS 100     /* An announcement within this time is the answer to the question. */
#define ASK_AGAIN_MS 400
#define ANNOUNCEMENT_VALID_MS 1000

/* One interface of a member. Times are by daemon_now_ms(). */
struct holder
{
    uint8_t mac[MAC_SIZE];
    bool lacks_echo; /* The last echo request has had no reply so far. */
    uint64_t asked_ms;
    uint64_t trusted_until_ms;
};

struct holder_proof
{
    struct handles handles;
    const struct context *context;
    const struct holder_proof_ops *ops;
    void *ud;
    struct echo sockets[2]; /* by whether the family is IPv6 */
    struct lasting_poll polls[2];
    uint64_t token; /* An echo's token is this plus the VIP's slot. */
    unsigned next_holder;
    struct holder holders[HOLDERS_MAX]; /* An echo's sequence number is an index of this array. */
};

static struct holder *find_holder(struct holder_proof *proof, const uint8_t mac[MAC_SIZE])
{
    FOR_ALL(holder, proof->holders) {
        if (memcmp(holder->mac, mac, MAC_SIZE) == 0) {
            return holder;
        }
    }
    return NULL;
}

/* A new holder takes the place of the oldest one. */
static struct holder *find_or_add_holder(struct holder_proof *proof, const uint8_t mac[MAC_SIZE])
{
    struct holder *holder = find_holder(proof, mac);

    if (holder != NULL) {
        return holder;
    }
    holder = &proof->holders[proof->next_holder++ % HOLDERS_MAX];
    *holder = (struct holder){0};
    memcpy(holder->mac, mac, MAC_SIZE);
    return holder;
}

static void send_echo(struct holder_proof *proof, int vip, struct holder *holder)
{
    const struct context *context = proof->context;
    const struct addr *addr = context_vip_addr(context, vip);
    const struct link *link = core_link_for(context->core, vip);
    const struct echo_tag tag = {.number = (uint16_t)(holder - proof->holders),
                                 .token = proof->token + (uint64_t)vip};

    if (link != NULL) {
        const struct echo_source source = {.ifindex = netlink_index(context->netlink, link->name)};

        /* A request that cannot be sent counts as unanswered. */
        (void)!echo_send(&proof->sockets[addr->family == 6], addr, &source, &tag);
    }
    holder->lacks_echo = true;
}

bool holder_proof_handle_reply(struct holder_proof *proof, int vip, const uint8_t mac[MAC_SIZE])
{
    struct holder *holder = find_or_add_holder(proof, mac);
    uint64_t now_ms = daemon_now_ms();
    bool is_trusted = now_ms < holder->trusted_until_ms;
    /* This host would answer an echo request for an address that it has itself. */
    bool is_here = netlink_has(proof->context->netlink, context_vip_addr(proof->context, vip));
    bool needs_daemon = is_here || holder->lacks_echo;

    if (!is_here) {
        send_echo(proof, vip, holder);
    }
    if (needs_daemon && now_ms >= holder->asked_ms + (is_trusted ? ASK_AGAIN_MS : ASK_SPACING_MS)) {
        holder->asked_ms = now_ms;
        proof->ops->ask_daemon(proof->ud, vip, mac);
    }
    return is_trusted;
}

void holder_proof_record_announcement(struct holder_proof *proof, const uint8_t mac[MAC_SIZE])
{
    struct holder *holder = find_holder(proof, mac);
    uint64_t now_ms = daemon_now_ms();

    if (holder != NULL && now_ms < holder->asked_ms + ANSWER_MS) {
        holder->trusted_until_ms = now_ms + ANNOUNCEMENT_VALID_MS;
    }
}

static void on_echo(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct holder_proof *proof = ud;
    uint64_t vip = tag->token - proof->token;

    if (outcome != ECHO_REPLIED || vip >= VIPS_MAX || tag->number >= HOLDERS_MAX || proof->handles.closed) {
        return;
    }
    const struct addr *addr = context_vip_addr(proof->context, (int)vip);
    const struct addr without_zone = addr_without_zone(addr);
    if (!addr_equal(from, &without_zone)) {
        return; /* The slot has another VIP by now. */
    }
    struct holder *holder = &proof->holders[tag->number];
    holder->lacks_echo = false;
    proof->ops->proven(proof->ud, addr, holder->mac);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct holder_proof *proof = poll->data;

    echo_receive(&proof->sockets[poll == &proof->polls[1].handle], ECHOES_PER_TURN, on_echo, proof);
}

static void close_sockets(void *self)
{
    struct holder_proof *proof = self;

    FOR_ALL(echo, proof->sockets) {
        fd_close(&echo->fd);
    }
}

static void open_socket(struct holder_proof *proof, uint8_t family)
{
    struct echo *echo = &proof->sockets[family == 6];
    struct lasting_poll *poll = &proof->polls[family == 6];

    *echo = (struct echo){.family = family, .id = (uint16_t)proof->token};
    if (echo_open(echo) < 0 || uv_poll_init(proof->handles.loop, &poll->handle, echo->fd) != 0) {
        return;
    }
    handles_add(proof, &poll->handle);
    (void)log_error(LOG_NETLINK, "echo", handles_start_lasting_poll(poll, on_readable));
}

struct holder_proof *holder_proof_open(const struct context *context, const struct holder_proof_ops *ops,
                                       void *ud)
{
    struct holder_proof *proof = HANDLES_NEW(struct holder_proof, context->loop, close_sockets);

    if (proof == NULL) {
        daemon_exit_without_memory();
    }
    proof->context = context;
    proof->ops = ops;
    proof->ud = ud;
    proof->token = daemon_random();
    open_socket(proof, 4);
    open_socket(proof, 6);
    return proof;
}

void holder_proof_close(struct holder_proof *proof)
{
    handles_close(proof);
}
