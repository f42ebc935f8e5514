/* How a node that was added to a running cluster learns who it is.
 *
 * Happy path: its file says `join:`, its data directory has no id yet. It dials the addresses as HELLO_JOINING; whichever
 * member answers turns it away with the id under which the table has its name. The id is written to disk, and the start
 * goes on as for any node: the members dial it, the leader sends it the log or a snapshot, it reports, it is admitted.
 * Until it has an id, whoever asks at the control socket is told that. Failure modes: nobody answers, or it was not added
 * (yet): it keeps asking. Its name was joined by another data directory: the members say so, and it keeps asking until a
 * person has removed that node and added it anew. */

#include "daemon/cluster/credential_file.h"
#include "daemon/daemon.h"

static uint64_t place_of(int i)
{
    return HELLO_JOINING - 1 - (uint64_t)i; /* stands for a member whose id is not known */
}

static void on_closed(void *ud)
{
    struct daemon *d = ud;
    if (!d->stopping) {
        daemon_begin(d);
    }
}

/* There is nothing else to tell yet. */
static void on_request(void *ud, struct control_call *call, const void *bytes, size_t len, uid_t uid)
{
    char why[512];
    const struct control_reply reply = {.code = CONTROL_NO_QUORUM, .error = founding_waits(ud, why, sizeof why), .hint = "what they answer is in this node's log"};
    AUTO_FREE void *frame = NULL;

    (void)!control_reply_encode(&reply, &frame, &len); /* without memory there is none */
    control_reply(call, frame, len);
}

static void on_turned_away(void *ud, const struct hello *answer, bool dialled)
{
    struct daemon *d = ud;
    if (format_outgrown(d, answer)) {
        return;
    }
    if (!dialled || answer->to == 0 || answer->to >= place_of(NODES_MAX) || !answer->cluster_id || d->self || d->stopping) {
        return;
    }
    if (!credentials_trust(d, answer)) {
        log_write(LOG_REFUSED, "who=\"%s\" reason=\"it has the key, but is none of the voters that the invitation's member named\" times=1", answer->name);
        return;
    }
    if (credentials_learn(d, answer) || store_set_u64(d->store, "cluster-id", answer->cluster_id) || store_set_u64(d->store, "node-id", answer->to)) {
        daemon_fatal(d, store_error(d->store));
        return;
    }
    d->self = answer->to;
    d->cluster_id = answer->cluster_id;
    d->founded = true;
    d->joined_ms = (int64_t)daemon_now_ms();
    log_write(LOG_JOINED, "cluster=%s node=%s id=%ju by=%s", d->config->cluster, d->name,
              d->self, answer->name);
    control_close(d->control); /* requests.c takes its place */
    d->control = NULL;
    struct peers *peers = d->peers;
    d->peers = NULL;
    peers_close(peers, on_closed, d);
}

static int on_admit(void *ud, const struct hello *hello, const struct addr *from, char reason[HELLO_REASON_SIZE])
{
    const struct daemon *d = ud;
    snprintf(reason, HELLO_REASON_SIZE, "node %.40s has yet to join, and does not know its id", d->name);
    return -EAGAIN;
}

int join_begin(struct daemon *d)
{
    static const struct peers_ops OPS = {.admit = on_admit, .refused = admission_refused, .turned_away = on_turned_away};
    static const struct control_ops CLIENTS = {.request = on_request};
    int rv = members_listen(d, HELLO_JOINING, &OPS);

    for (int i = 0; !rv && i < d->config->n_join; i++) {
        rv = peers_set(d->peers, place_of(i), &d->config->join[i]);
    }
    if (log_error(LOG_FATAL, "joining", rv)) {
        return rv;
    }
    log_write(LOG_JOINING, "cluster=%s node=%s credential=%s", d->config->cluster, d->name, CREDENTIAL_TEXT(d->credential));
    return requests_listen(d, &CLIENTS);
}
