/* Makes the names of VIPs, balancers and members. See names.h. */

#include "kubernetes/decide/names.h"

#include "base/buffer.h"
#include "base/fnv.h"

#define HASH_SUFFIX_LEN 9 /* a hyphen and eight digits */
#define WANTED_SIZE 520   /* two names of Kubernetes and a suffix */

void names_make_candidate(const char *wanted, unsigned attempt, char ret[NAME_SIZE])
{
    size_t len = strlen(wanted);

    if (attempt == 0 && len <= NAME_MAX_LEN) {
        text_copy(ret, NAME_SIZE, wanted);
        return;
    }
    uint32_t hash = fnv32_hash(wanted, len) + attempt;
    text_format(ret, NAME_SIZE, "%.*s-%08" PRIx32, NAME_MAX_LEN - HASH_SUFFIX_LEN, wanted, hash);
}

void names_make_vip_name(const struct kube_service *service, int family, unsigned attempt,
                         char ret[NAME_SIZE])
{
    char wanted[WANTED_SIZE];

    TEXT_PRINT(wanted, "%s.%s%s", service->object.namespace, service->object.name, family == 1 ? ".v6" : "");
    names_make_candidate(wanted, attempt, ret);
}

void names_make_member_name(const char *node, char ret[NAME_SIZE])
{
    bool is_reserved = streq(node, "all") || streq(node, "none");

    names_make_candidate(node, is_reserved ? 1 : 0, ret);
}
