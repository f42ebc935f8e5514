/* Fuzzes the verification of a node's identity (io/peers/credential.h). The input is a public key followed
 * by a signature, as anyone with the cluster's key could send them, and must never verify. The same bytes
 * are then loaded as a stored private key, which must be rejected or be usable. */

#include <errno.h>

#include "fuzz.h"
#include "io/peers/credential.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t SECRET[32] = "what nobody has signed";
    struct credential *credential;
    uint8_t proof[PROOF_MAX];
    size_t len;

    if (size >= CREDENTIAL_SIZE) {
        FUZZ_CHECK(!credential_verify_signature(data, SECRET, sizeof SECRET, data + CREDENTIAL_SIZE,
                                                size - CREDENTIAL_SIZE));
    }
    int err = credential_open(&credential, data, size);
    if (err != 0) {
        FUZZ_CHECK(err == -EBADMSG);
        return 0;
    }
    if (credential_sign(credential, SECRET, sizeof SECRET, proof, &len) == 0) {
        FUZZ_CHECK(len <= PROOF_MAX);
    }
    credential_close(credential);
    return 0;
}
