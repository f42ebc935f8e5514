/* Tests at startup that OpenSSL provides every algorithm that io/peers uses. */

#include "io/peers/openssl.h"

#include "io/peers/credential.h"
#include "io/peers/seal.h"
#include "io/peers/tls_key.h"

const char *openssl_find_missing_algorithm(void)
{
    uint8_t private_key[CREDENTIAL_PRIVATE_MAX];
    size_t len;
    uint8_t sealed[SEAL_OVERHEAD];
    CLEANUP(seal_end) struct seal seal = {0};
    struct tls *tls = NULL;
    const char *missing = NULL;

    if (!tls_key_is_hkdf_available()) {
        missing = "HKDF with SHA-384";
    } else if (credential_generate_key(private_key, &len)) {
        missing = "ECDSA with P-256";
    } else if (seal_put(&seal, "", 0, sealed)) {
        missing = SEAL_CIPHER;
    } else if (tls_init(&tls, "")) {
        missing = "TLS 1.3 with AES-256-GCM and P-256";
    }
    tls_free(tls);
    return missing;
}
