/* Makes sure that there is never a second cluster. See founding.h. */

#include "kubernetes/decide/founding.h"

bool founding_has_any_pod_data(const struct kube_pod *const *pods, size_t n_pods)
{
    for (size_t i = 0; i < n_pods; i++) {
        if (pods[i]->has_data) {
            return true;
        }
    }
    return false;
}

/* Returns whether some pod has that public key. The key of a silent pod is "". */
static bool has_pod_with_key(const struct founding_input *input, const char *key)
{
    for (size_t i = 0; i < input->n_pods; i++) {
        if (streq(input->pods[i]->public_key, key)) {
            return true;
        }
    }
    return false;
}

static bool has_pod_of_cluster(const struct founding_input *input, const char *founder)
{
    for (size_t i = 0; i < input->n_pods; i++) {
        if (streq(input->pods[i]->founder, founder)) {
            return true;
        }
    }
    return has_pod_with_key(input, founder);
}

static bool is_secret_valid(const struct founding_input *input)
{
    return input->secret.founder[0] != '\0';
}

static bool may_join(const struct founding_input *input)
{
    return is_secret_valid(input) && input->is_added && streq(input->lease_founder, input->secret.founder);
}

bool founding_needs_pods(const struct founding_input *input)
{
    if (input->own == NULL) {
        return !may_join(input);
    }
    return is_secret_valid(input) && !streq(input->secret.founder, input->own->founder);
}

static enum founding_step decide_as_member(const struct founding_input *input)
{
    bool is_other_cluster_acting = input->is_lease_renewed && input->lease_founder[0] != '\0' &&
                                   !streq(input->lease_founder, input->own->founder);

    if (streq(input->secret.founder, input->own->founder)) {
        /* While the cluster key is being changed, the members differ. Only one of them may write it. */
        bool is_outdated = !streq(input->secret.key, input->own->key) && input->is_lease_holder;
        return is_outdated ? FOUNDING_RESTORE_SECRET : FOUNDING_DONE;
    }
    if (is_other_cluster_acting) {
        return streq(input->lease_founder, input->secret.founder) ? FOUNDING_LEAVE : FOUNDING_AWAIT_OTHER;
    }
    if (is_secret_valid(input) && has_pod_of_cluster(input, input->secret.founder)) {
        return FOUNDING_AWAIT_OTHER;
    }
    return FOUNDING_RESTORE_SECRET;
}

static enum founding_step decide_as_newcomer(const struct founding_input *input)
{
    if (may_join(input)) {
        return FOUNDING_JOIN;
    }
    if (founding_has_any_pod_data(input->pods, input->n_pods)) {
        return FOUNDING_AWAIT_MEMBERS;
    }
    if (!has_pod_with_key(input, input->public_key)) {
        return FOUNDING_AWAIT_PODS; /* A list without this pod's own report proves nothing. */
    }
    if (streq(input->secret.founder, input->public_key)) {
        return FOUNDING_FOUND;
    }
    if (is_secret_valid(input) && has_pod_with_key(input, input->secret.founder)) {
        return FOUNDING_AWAIT_FOUNDER;
    }
    if (input->is_lease_renewed) {
        return FOUNDING_AWAIT_MEMBERS;
    }
    if (has_pod_with_key(input, "") && (input->has_secret || input->dataless_ms < FOUNDING_SILENCE_MS)) {
        return FOUNDING_AWAIT_PODS;
    }
    return input->dataless_ms < FOUNDING_SETTLE_MS ? FOUNDING_AWAIT_FOUNDER : FOUNDING_WRITE_SECRET;
}

enum founding_step founding_decide(const struct founding_input *input)
{
    return input->own != NULL ? decide_as_member(input) : decide_as_newcomer(input);
}
