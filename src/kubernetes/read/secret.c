/* Converts the Secret from and to JSON. See secret.h. */

#include "kubernetes/read/secret.h"

#include "base/base64.h"
#include "kubernetes/support/memory.h"

#define KEY_FIELD "cluster-key"
#define FOUNDER_FIELD "founder"

bool secret_is_cluster_key(const char *text)
{
    return strspn(text, "0123456789abcdefABCDEF") == CLUSTER_KEY_SIZE - 1 &&
           text[CLUSTER_KEY_SIZE - 1] == '\0';
}

/* The base64 of hexadecimal digits has none of the characters in which the two alphabets differ. */
static bool decode_field(const json_t *data, const char *name, char *ret, size_t size)
{
    const char *padded = json_get_text(data, name);
    AUTO_FREE char *encoded = must_exist(strndup(padded, strcspn(padded, "=")));
    size_t len = 0;

    if (base64_url_decode(encoded, (uint8_t *)ret, size - 1, &len) != 0) {
        return false;
    }
    ret[len] = '\0';
    return true;
}

bool secret_read(const json_t *json, struct cluster_secret *ret)
{
    const json_t *data = json_object_get(json, "data");
    struct cluster_secret secret = {0};

    *ret = secret;
    if (!decode_field(data, KEY_FIELD, secret.key, sizeof secret.key) || !secret_is_cluster_key(secret.key)) {
        return false;
    }
    if (!decode_field(data, FOUNDER_FIELD, secret.founder, sizeof secret.founder) ||
        !pod_is_public_key(secret.founder)) {
        return false;
    }
    *ret = secret;
    return true;
}

json_t *secret_write(const struct cluster_secret *secret, const char *version)
{
    char key[BASE64_ENCODED_SIZE(CLUSTER_KEY_SIZE)];
    char founder[BASE64_ENCODED_SIZE(PUBLIC_KEY_SIZE)];

    base64_encode((const uint8_t *)secret->key, strlen(secret->key), key);
    base64_encode((const uint8_t *)secret->founder, strlen(secret->founder), founder);
    return must_exist(json_pack("{s:s, s:s, s:{s:s, s:s*}, s:{s:s, s:s}}", "apiVersion", "v1", "kind",
                                "Secret", "metadata", "name", CHART_OBJECT_NAME, "resourceVersion", version,
                                "data", KEY_FIELD, key, FOUNDER_FIELD, founder));
}
