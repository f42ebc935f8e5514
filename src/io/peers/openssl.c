#include "io/peers/openssl.h"

#include "io/peers/credential.h"
#include "io/peers/seal.h"
#include "io/peers/tls_key.h"

const char *openssl_lacks(void)
{
    uint8_t kept[CREDENTIAL_PRIVATE_MAX];
    size_t len;
    uint8_t sealed[SEAL_OVERHEAD];
    CLEANUP(seal_end) struct seal seal = {0};
    struct tls *tls = NULL;
    const char *lacks = NULL;

    if (!tls_key_derives()) {
        lacks = "HKDF with SHA-384";
    } else if (credential_make(kept, &len)) {
        lacks = "ECDSA with P-256";
    } else if (seal_put(&seal, "", 0, sealed)) {
        lacks = SEAL_CIPHER;
    } else if (tls_init(&tls, "")) {
        lacks = "TLS 1.3 with AES-256-GCM and P-256";
    }
    tls_free(tls);
    return lacks;
}
