/* Founds or joins the cluster, and keeps the Secret. See enrolment.h. */

#include "kubernetes/control/enrolment.h"

#include <sys/random.h>

#include "base/buffer.h"
#include "kubernetes/control/controller.h"
#include "kubernetes/control/roster.h"
#include "kubernetes/decide/founding.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define SECRETS_PATH "/api/v1/namespaces/%s/secrets"

/* What one attempt has found out. */
struct attempt
{
    struct enroller *enroller;
    const struct identity *identity;
    struct founding_input input;
    struct roster roster;
    json_t *secret;
    struct cache pods;
    const struct kube_pod **pod_list;
};

static void clear_attempt(struct attempt *attempt)
{
    json_decref(attempt->secret);
    cache_clear(&attempt->pods);
    free(attempt->pod_list);
}

static bool read_secret(struct attempt *attempt)
{
    struct api *api = attempt->enroller->api;
    AUTO_FREE char *path = must_format(SECRETS_PATH "/%s", api_get_namespace(), CHART_OBJECT_NAME);
    int status = api_call(api, "GET", path, NULL, &attempt->secret);

    if (status == HTTP_NOT_FOUND) {
        return true;
    }
    if (!api_is_success(status) || !streq(json_get_text(attempt->secret, "kind"), "Secret")) {
        say("cannot read the Secret: %s", api_get_error(api));
        return false;
    }
    attempt->input.has_secret = true;
    if (!secret_read(attempt->secret, &attempt->input.secret)) {
        say("the Secret %s is malformed", CHART_OBJECT_NAME);
    }
    return true;
}

static bool list_pods(struct attempt *attempt)
{
    struct enroller *enroller = attempt->enroller;
    AUTO_FREE char *path = controller_make_pods_path();

    if (!api_list(enroller->api, path, &attempt->pods)) {
        say("cannot list the pods: %s", api_get_error(enroller->api));
        return false;
    }
    attempt->pod_list = map_list_values(&attempt->pods.objects);
    attempt->input.pods = attempt->pod_list;
    attempt->input.n_pods = attempt->pods.objects.n_entries;
    if (founding_has_any_pod_data(attempt->input.pods, attempt->input.n_pods)) {
        enroller->dataless_since_ms = 0;
        return true;
    }
    if (enroller->dataless_since_ms == 0) {
        enroller->dataless_since_ms = clock_boot_ms();
    }
    attempt->input.dataless_ms = clock_boot_ms() - enroller->dataless_since_ms;
    return true;
}

/* Of several pods that write at once, only one succeeds. */
static bool write_secret(const struct attempt *attempt, const struct cluster_secret *secret)
{
    struct api *api = attempt->enroller->api;
    bool exists = attempt->input.has_secret;
    const char *version = json_get_text(json_object_get(attempt->secret, "metadata"), "resourceVersion");
    AUTO_JSON json_t *body = secret_write(secret, exists ? version : NULL);
    AUTO_FREE char *path =
        must_format(SECRETS_PATH "%s", api_get_namespace(), exists ? "/" CHART_OBJECT_NAME : "");
    int status = api_call(api, exists ? "PUT" : "POST", path, body, NULL);

    if (!api_is_success(status) && status != HTTP_CONFLICT) {
        say("cannot write the Secret: %s", api_get_error(api));
    }
    return api_is_success(status);
}

static void write_new_secret(const struct attempt *attempt)
{
    struct cluster_secret secret = {0};
    uint8_t key[CLUSTER_KEY_SIZE / 2];

    if (getrandom(key, sizeof key, 0) != (ssize_t)sizeof key) {
        say("cannot generate a cluster key: %s", strerror(errno));
        return;
    }
    hex_format(key, sizeof key, secret.key);
    TEXT_COPY(secret.founder, attempt->identity->public_key);
    (void)write_secret(attempt, &secret); /* The next attempt reads who has written the Secret. */
}

static void enrol(const struct attempt *attempt, bool is_founder)
{
    struct enrolment enrolment = {.cluster = attempt->input.secret};

    TEXT_COPY(enrolment.member, attempt->enroller->environment->member);
    if (!is_founder) {
        memcpy(enrolment.join, attempt->roster.others, sizeof enrolment.join);
        enrolment.n_join = attempt->roster.n_others;
    }
    if (identity_enrol(attempt->identity->public_key, &enrolment)) {
        say(is_founder ? "this node founds the cluster" : "this node joins the cluster");
        attempt->enroller->is_in_named_cluster = true;
    }
}

static void take_step(const struct attempt *attempt, enum founding_step step)
{
    const struct cluster_secret *own = &attempt->identity->enrolment.cluster;

    attempt->enroller->is_in_named_cluster =
        attempt->identity->is_enrolled && streq(own->founder, attempt->input.secret.founder);
    switch (step) {
    case FOUNDING_DONE:
    case FOUNDING_AWAIT_FOUNDER:
        break;
    case FOUNDING_AWAIT_MEMBERS:
        say("a cluster exists, so this node waits to be added");
        break;
    case FOUNDING_AWAIT_PODS:
        say("this node founds no cluster yet, because some pods have not reported whether their Nodes have "
            "data");
        break;
    case FOUNDING_AWAIT_OTHER:
        say("this node's data is not that of the cluster in the Secret, so its controller does not act");
        break;
    case FOUNDING_WRITE_SECRET:
        write_new_secret(attempt);
        break;
    case FOUNDING_RESTORE_SECRET:
        if (write_secret(attempt, own)) {
            say("restored the Secret %s", CHART_OBJECT_NAME);
            attempt->enroller->is_in_named_cluster = true;
        }
        break;
    case FOUNDING_FOUND:
    case FOUNDING_JOIN:
        enrol(attempt, step == FOUNDING_FOUND);
        break;
    case FOUNDING_LEAVE:
        say("another cluster serves the Services, so this node leaves its own");
        (void)files_write(LEAVE_FILE, own->founder); /* The next attempt repeats this. */
        break;
    }
}

/* Returns whether the cluster has no room for this node, and tells the readiness probe. */
static bool update_idleness(const struct attempt *attempt)
{
    bool is_idle = !attempt->identity->is_enrolled && !attempt->roster.has_own_key &&
                   attempt->roster.n_members >= NODES_MAX;

    if (!is_idle) {
        files_remove(IDLE_FILE);
    } else if (!files_exists(IDLE_FILE) && files_write(IDLE_FILE, "")) {
        say("the cluster has %d nodes, so this pod is idle", NODES_MAX);
    }
    return is_idle;
}

void enroller_advance(struct enroller *enroller, const struct identity *identity, bool is_lease_holder)
{
    const struct lease *lease = enroller->lease;
    CLEANUP(clear_attempt)
    struct attempt attempt = {.enroller = enroller, .identity = identity, .pods.kind = &KUBE_POD};

    roster_parse(lease_get_annotation(lease, LEASE_ANNOTATION_MEMBERS), identity->public_key,
                 &attempt.roster);
    attempt.input = (struct founding_input){
        .public_key = identity->public_key,
        .own = identity->is_enrolled ? &identity->enrolment.cluster : NULL,
        .lease_founder = lease_get_annotation(lease, LEASE_ANNOTATION_FOUNDER),
        .is_lease_renewed = lease_is_renewed_by_other(lease),
        .is_lease_holder = is_lease_holder,
        .is_added = attempt.roster.has_own_key && attempt.roster.n_others > 0,
    };
    if (update_idleness(&attempt)) {
        return;
    }
    if (!read_secret(&attempt) || (founding_needs_pods(&attempt.input) && !list_pods(&attempt))) {
        enroller->dataless_since_ms = 0;
        return;
    }
    if (identity->is_enrolled) {
        enroller->dataless_since_ms = 0;
    }
    take_step(&attempt, founding_decide(&attempt.input));
}
