/* Which member speaks (docs/design/identities.md): this node's own credential, and those of the others.
 *
 * Happy path: the first start makes the credential; the node's report brings its public half into the table, as soon as the cluster's
 * format has a place for it; from then on nobody is heard as that node without it. Failure modes: a node's table is older than
 * its data directory, as after every start: so what it knew is kept on disk, too. A member is not in the table yet: it is taken
 * without a proof only where this node hears no leader that it knows, since it could not learn of that member otherwise. */

#include "daemon/cluster/credential_file.h"
#include "base/big_endian.h"
#include "daemon/daemon.h"

#define KEPT "credentials" /* in the data directory: of the others */

int credentials_open(struct daemon *d)
{
    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    size_t len = 0, n = 0;
    int rv = store_get(d->store, CREDENTIAL_KEPT, own, sizeof own, &len);
    bool stored = rv != STORE_ABSENT;
    if (!stored) {
        rv = credential_file_read(d->config->data, own, &len, d->credentials); /* it joins by an invitation */
        rv = rv == -ENOENT ? credential_make(own, &len) : rv;
    }
    rv = rv ? rv : credential_open(&d->credential, own, len);
    rv = rv || stored ? rv : store_set(d->store, KEPT, d->credentials, sizeof d->credentials);
    rv = rv || stored ? rv : store_set(d->store, CREDENTIAL_KEPT, own, len);
    explicit_bzero(own, sizeof own);
    if (!rv) {
        credential_file_remove(d->config->data);
    }
    if (!rv && (store_get(d->store, KEPT, d->credentials, sizeof d->credentials, &n) || n != sizeof d->credentials)) {
        memset(d->credentials, 0, sizeof d->credentials); /* none yet */
    }
    return rv;
}

/* id 0: a free place. NULL: there is none. */
static struct member_credential *kept_of(struct daemon *d, uint64_t id)
{
    FOR_ALL(credential, d->credentials) {
        if (credential->id == id) {
            return credential;
        }
    }
    return NULL;
}

/* On record for a node; NULL: none. */
static const uint8_t *credential_of(struct daemon *d, uint64_t id)
{
    const struct node *node = member_of(d, id);
    const struct member_credential *kept = id ? kept_of(d, id) : NULL;

    return node && node_has_credential(node) ? node->credential : kept ? kept->credential : NULL;
}

bool credentials_prove(struct daemon *d, const struct hello *hello)
{
    const uint8_t *known = credential_of(d, hello->from);
    return !known || memcmp(known, hello->credential, CREDENTIAL_SIZE) == 0;
}

bool credentials_at_home(struct daemon *d, const struct hello *hello, const struct addr *from, struct endpoint *ret_at)
{
    struct peer_info info;
    uint32_t format = own_format(d);
    if (format == 1 /* no node has one */ || credential_of(d, hello->from) || peers_info(d->peers, hello->from, &info) || !info.at.port) {
        return true;
    }
    *ret_at = info.at;
    return addr_equal(&info.at.addr, from);
}

bool credentials_is_strange(struct daemon *d, uint64_t id)
{
    bool any = false;
    FOR_ALL(kept, d->credentials) {
        any |= kept->id != 0;
    }
    return any && !credential_of(d, id);
}

bool credentials_trust(struct daemon *d, const struct hello *hello)
{
    return credentials_prove(d, hello) && !credentials_is_strange(d, hello->from);
}

/* Of all, or of none: a voter that is not among them would not be believed. */
void credentials_introduce(const struct daemon *d, struct hello *answer)
{
    int n = 0;
    FOR_BITS(slot, d->table->voters) {
        const struct node *node = &d->table->nodes[slot];
        if (n == VOTERS_MAX) {
            break;
        }
        if (!node_has_credential(node)) {
            return;
        }
        answer->voters[n].id = node->id;
        memcpy(answer->voters[n++].credential, node->credential, CREDENTIAL_SIZE);
    }
    answer->n_voters = (uint8_t)n;
}

int credentials_learn(struct daemon *d, const struct hello *answer)
{
    memset(d->credentials, 0, sizeof d->credentials);
    memcpy(d->credentials, answer->voters, answer->n_voters * sizeof *answer->voters);
    return store_set(d->store, KEPT, d->credentials, sizeof d->credentials);
}

bool credentials_would_know(const struct daemon *d)
{
    uint64_t leader = leader_by_raft(d);
    return d->table->format >= 2 && d->replica.caught_up && member_of(d, leader);
}

bool credentials_report(const struct daemon *d, const struct report *report)
{
    struct peer_info info;
    return peers_info(d->peers, report->node, &info) == 0 && info.hello &&
           memcmp(info.hello->credential, report->credential, CREDENTIAL_SIZE) == 0;
}

void credentials_table_changed(struct daemon *d)
{
    bool changed = false;
    FOR_ALL(credential, d->credentials) {
        if (credential->id && !table_may_have(d->table, credential->id)) {
            memset(credential, 0, sizeof *credential); /* its id is nobody's any more */
            changed = true;
        }
    }
    FOR_OTHERS(slot, node, d) {
        if (!node_has_credential(node) || kept_of(d, node->id)) {
            continue;
        }
        struct member_credential *place = kept_of(d, 0);
        if (place) {
            place->id = node->id;
            memcpy(place->credential, node->credential, CREDENTIAL_SIZE);
            changed = true;
        }
        peers_expect(d->peers, node->id, node->credential);
    }
    storage_check(d, changed ? store_set(d->store, KEPT, d->credentials, sizeof d->credentials) : 0);
}

/* ---------------------------------------------------------------- invitations */

#define PURPOSE "vipd 1 invitation" /* the credential signs other things, too */

struct signed_invitation
{
    char purpose[sizeof PURPOSE];
    uint8_t numbers[24]; /* its end, the cluster's id, and from format 3 on what each removal of a node changes, big endian */
};

/* Who controlled a node may have the invitations of others: a removal ends all that were made before. An added node takes the next id, so only
 * removals change how many ids have no node. */
static size_t signed_of(const struct daemon *d, const struct invitation *invitation, struct signed_invitation *ret)
{
    uint64_t gone = d->table->next_id;
    FOR_ALL(node, d->table->nodes) {
        gone -= node->used && !node->removing;
    }
    *ret = (struct signed_invitation){.purpose = PURPOSE};
    big_endian_put(big_endian_put(big_endian_put(ret->numbers, invitation->until_s, 8), d->table->cluster_id, 8), gone, 8);
    return sizeof *ret - (d->table->format < 3 ? 8 : 0);
}

int credentials_invite(const struct daemon *d, struct invitation *invitation)
{
    struct signed_invitation what;
    size_t len = 0, n = signed_of(d, invitation, &what);
    int rv = credential_sign(d->credential, &what, n, invitation->proof, &len);
    invitation->by = rv ? 0 : d->self;
    invitation->proof_len = (uint8_t)len;
    return rv;
}

bool credentials_invited(const struct daemon *d, const struct invitation *invitation)
{
    struct signed_invitation what;
    size_t n = signed_of(d, invitation, &what);
    const struct node *by = member_of(d, invitation->by);

    return by && !by->removing &&
           credential_signed(by->id == d->self ? credential_public(d->credential) : by->credential, &what, n, invitation->proof, invitation->proof_len);
}
