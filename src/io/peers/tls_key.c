/* Key operations with OpenSSL: derivation from a cluster's key (tls_key.h), and a node's credential
 * (credential.h). */

#include "io/peers/tls_key.h"

#include <errno.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <stdlib.h>
#include <string.h>
#include <openssl/x509.h>

#include "base/big_endian.h"
#include "base/buffer.h"
#include "io/peers/credential.h"

#define INVITATION_IDENTITY_TAG 'i' /* first byte of an invitation's PSK identity */

/* Derives `len` bytes with HKDF (RFC 5869) and SHA-384. Returns whether OpenSSL has succeeded. */
static bool run_hkdf(const uint8_t key[TLS_KEY_SIZE], const char *purpose, const char *cluster, uint8_t *ret,
                     size_t len)
{
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    EVP_KDF_CTX *context = NULL;
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, (char *)"SHA384", 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)key, TLS_KEY_SIZE),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, (void *)purpose, strlen(purpose)),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)cluster, strlen(cluster)),
        OSSL_PARAM_construct_end(),
    };

    bool ok = false;

    if (kdf != NULL) {
        context = EVP_KDF_CTX_new(kdf);
    }
    if (context != NULL) {
        ok = EVP_KDF_derive(context, ret, len, params) > 0;
    }
    EVP_KDF_CTX_free(context);
    EVP_KDF_free(kdf);
    ERR_clear_error();
    return ok;
}

/* HKDF is not expected to fail here, because openssl_find_missing_algorithm() has tested it at startup. */
static void run_hkdf_or_abort(const uint8_t key[TLS_KEY_SIZE], const char *purpose, const char *cluster,
                              uint8_t *ret, size_t len)
{
    if (!run_hkdf(key, purpose, cluster, ret, len)) {
        abort();
    }
}

static uint64_t read_nonzero_u64(const uint8_t bytes[8])
{
    uint64_t number = big_endian_get(bytes, 8);

    return number == 0 ? 1 : number;
}

uint64_t tls_key_id(const uint8_t key[TLS_KEY_SIZE])
{
    uint8_t bytes[TLS_KEY_HALF];

    run_hkdf_or_abort(key, "vipd 1 key id", "", bytes, sizeof bytes);
    return read_nonzero_u64(bytes);
}

void tls_key_derive(const uint8_t key[TLS_KEY_SIZE], const char *cluster, struct tls_key *ret)
{
    *ret = (struct tls_key){.identity_len = TLS_IDENTITY_SIZE};
    run_hkdf_or_abort(key, "vipd 1 key id", "", ret->identity, TLS_KEY_HALF);
    run_hkdf_or_abort(key, "vipd 1 cluster id", cluster, ret->identity + TLS_KEY_HALF, TLS_KEY_HALF);
    run_hkdf_or_abort(key, "vipd 1 psk", cluster, ret->secret, sizeof ret->secret);
    run_hkdf_or_abort(key, "vipd 1 inviting", cluster, ret->inviting, sizeof ret->inviting);
    ret->id = read_nonzero_u64(ret->identity);
}

bool tls_key_is_hkdf_available(void)
{
    static const uint8_t KEY[TLS_KEY_SIZE] = {1};
    uint8_t bytes[TLS_KEY_HALF];

    return run_hkdf(KEY, "vipd 1 key id", "", bytes, sizeof bytes);
}

static void derive_invitation_secret(const uint8_t inviting[TLS_KEY_SIZE], const char *cluster,
                                     uint64_t until_s, uint8_t ret[INVITATION_SECRET_SIZE])
{
    run_hkdf_or_abort(inviting, FORMAT_TEMP("vipd 1 invitation %ju", until_s), cluster, ret,
                      INVITATION_SECRET_SIZE);
}

void tls_invite(const uint8_t key[TLS_KEY_SIZE], struct invitation *invitation)
{
    struct tls_key derived;

    tls_key_derive(key, invitation->cluster, &derived);
    derive_invitation_secret(derived.inviting, invitation->cluster, invitation->until_s, invitation->secret);
    invitation->key = derived.id;
    explicit_bzero(&derived, sizeof derived);
}

void tls_key_derive_from_invitation(const struct invitation *invitation, struct tls_key *ret)
{
    *ret = (struct tls_key){
        .id = invitation->key, .identity_len = TLS_INVITED_SIZE, .identity = {INVITATION_IDENTITY_TAG}};
    big_endian_put(ret->identity + 1, invitation->until_s, 8);
    big_endian_put(ret->identity + 1 + 8, invitation->key, 8);
    run_hkdf_or_abort(invitation->secret, "vipd 1 psk", invitation->cluster, ret->secret, sizeof ret->secret);
}

bool tls_key_match_invitation(const struct tls_key *key, const char *cluster, const uint8_t *identity,
                              uint64_t *ret_until_s, struct tls_key *ret)
{
    struct invitation invitation = {.until_s = read_nonzero_u64(identity + 1),
                                    .key = read_nonzero_u64(identity + 1 + 8)};

    if (identity[0] != INVITATION_IDENTITY_TAG || invitation.key != key->id ||
        key->identity_len != TLS_IDENTITY_SIZE) {
        return false;
    }
    TEXT_COPY(invitation.cluster, cluster);
    derive_invitation_secret(key->inviting, cluster, invitation.until_s, invitation.secret);
    tls_key_derive_from_invitation(&invitation, ret);
    *ret_until_s = invitation.until_s;
    explicit_bzero(&invitation, sizeof invitation);
    return true;
}

#define CURVE_NAME "prime256v1"
#define COORDINATE_SIZE 32 /* bytes of a coordinate of a point on the curve */

struct credential
{
    EVP_PKEY *key;
    uint8_t public[CREDENTIAL_SIZE];
};

/* Writes a private key in DER. Returns its length, or a value below 1 after an error. */
static int encode_private_key(const EVP_PKEY *key, uint8_t ret[CREDENTIAL_PRIVATE_MAX])
{
    int len = i2d_PrivateKey(key, NULL);

    if (len <= 0 || len > CREDENTIAL_PRIVATE_MAX) {
        return -1;
    }
    return i2d_PrivateKey(key, &ret);
}

int credential_generate_key(uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len)
{
    EVP_PKEY *key = EVP_EC_gen(CURVE_NAME);
    int len = -1;

    if (key != NULL) {
        len = encode_private_key(key, ret);
    }
    EVP_PKEY_free(key);
    ERR_clear_error();
    if (len <= 0) {
        return -EIO;
    }
    *ret_len = (size_t)len;
    return 0;
}

/* Writes the public key as a compressed point (SEC 1, 2.3.3). Returns whether OpenSSL has succeeded. */
static bool encode_public_key(const EVP_PKEY *key, uint8_t ret[CREDENTIAL_SIZE])
{
    BIGNUM *x = NULL;
    BIGNUM *y = NULL;
    bool ok = false;

    if (EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_X, &x) == 1 &&
        EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_Y, &y) == 1) {
        ret[0] = BN_is_odd(y) ? 3 : 2;
        ok = BN_bn2binpad(x, ret + 1, COORDINATE_SIZE) == COORDINATE_SIZE;
    }
    BN_free(x);
    BN_free(y);
    return ok;
}

int credential_open(struct credential **ret, const uint8_t *der, size_t len)
{
    struct credential *credential = calloc(1, sizeof *credential);
    const uint8_t *at = der;

    if (credential == NULL) {
        return -ENOMEM;
    }
    if (len <= CREDENTIAL_PRIVATE_MAX) {
        credential->key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, (long)len);
    }
    if (credential->key == NULL || !encode_public_key(credential->key, credential->public)) {
        credential_close(credential);
        ERR_clear_error();
        return -EBADMSG;
    }
    *ret = credential;
    return 0;
}

void credential_close(struct credential *credential)
{
    if (credential != NULL) {
        EVP_PKEY_free(credential->key);
        free(credential);
    }
}

const uint8_t *credential_get_public_key(const struct credential *credential)
{
    return credential->public;
}

int credential_sign(const struct credential *credential, const void *data, size_t len, uint8_t ret[PROOF_MAX],
                    size_t *ret_len)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    size_t size = PROOF_MAX;
    bool ok = false;

    if (context != NULL &&
        EVP_DigestSignInit_ex(context, NULL, "SHA256", NULL, NULL, credential->key, NULL) == 1) {
        ok = EVP_DigestSign(context, ret, &size, data, len) == 1;
    }
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    if (!ok) {
        return -EIO;
    }
    *ret_len = size;
    return 0;
}

static EVP_PKEY *decode_public_key(const uint8_t public[CREDENTIAL_SIZE])
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    EVP_PKEY *key = NULL;
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, (char *)CURVE_NAME, 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, (void *)public, CREDENTIAL_SIZE),
        OSSL_PARAM_construct_end(),
    };

    if (context == NULL || EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params) != 1) {
        key = NULL;
    }
    EVP_PKEY_CTX_free(context);
    return key;
}

bool credential_verify_signature(const uint8_t public[CREDENTIAL_SIZE], const void *data, size_t len,
                                 const uint8_t *proof, size_t proof_len)
{
    EVP_PKEY *key = decode_public_key(public);
    EVP_MD_CTX *context = NULL;
    bool ok = false;

    if (key != NULL) {
        context = EVP_MD_CTX_new();
    }
    if (context != NULL && EVP_DigestVerifyInit_ex(context, NULL, "SHA256", NULL, NULL, key, NULL) == 1) {
        ok = EVP_DigestVerify(context, proof, proof_len, data, len) == 1;
    }
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return ok;
}
