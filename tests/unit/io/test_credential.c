/* Tests io/peers/credential.h: a node's key pair and its signatures. */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "io/peers/credential.h"

static struct credential *generate_credential(void)
{
    struct credential *credential = NULL;
    uint8_t der[CREDENTIAL_PRIVATE_MAX];
    size_t len;

    assert_int_equal(credential_generate_key(der, &len), 0);
    assert_int_equal(credential_open(&credential, der, len), 0);
    return credential;
}

static void test_stored_key_loads_as_same_credential(void **state)
{
    struct credential *a, *again;
    uint8_t der[CREDENTIAL_PRIVATE_MAX];
    size_t len;

    for (int i = 0; i < 8; i++) { /* Several keys cover both parities of the public point. */
        assert_int_equal(credential_generate_key(der, &len), 0);
        assert_int_equal(credential_open(&a, der, len), 0);
        assert_int_equal(credential_open(&again, der, len), 0);
        assert_memory_equal(credential_get_public_key(a), credential_get_public_key(again), CREDENTIAL_SIZE);
        assert_true(credential_get_public_key(a)[0] == 2 || credential_get_public_key(a)[0] == 3);
        credential_close(a);
        credential_close(again);
    }
    assert_int_equal(credential_open(&a, der, len - 1), -EBADMSG);
    assert_int_equal(credential_open(&a, der, 0), -EBADMSG);
    credential_close(NULL);
}

static void test_signature_verifies_only_for_its_key_and_data(void **state)
{
    struct credential *a = generate_credential();
    struct credential *b = generate_credential();
    uint8_t proof[PROOF_MAX];
    uint8_t none[CREDENTIAL_SIZE] = {0};
    size_t len;

    for (int i = 0; i < 32; i++) { /* DER signatures vary in length. */
        assert_int_equal(credential_sign(a, "this", 4, proof, &len), 0);
        assert_true(len > 0 && len <= PROOF_MAX);
        assert_true(credential_verify_signature(credential_get_public_key(a), "this", 4, proof, len));
    }
    assert_false(credential_verify_signature(credential_get_public_key(a), "that", 4, proof, len));
    assert_false(credential_verify_signature(credential_get_public_key(b), "this", 4, proof, len));
    assert_false(credential_verify_signature(none, "this", 4, proof, len));
    assert_false(credential_verify_signature(credential_get_public_key(a), "this", 4, proof, len - 1));
    assert_false(credential_verify_signature(credential_get_public_key(a), "this", 4, proof, 0));
    proof[len - 1] ^= 1;
    assert_false(credential_verify_signature(credential_get_public_key(a), "this", 4, proof, len));
    credential_close(a);
    credential_close(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_key_loads_as_same_credential),
        cmocka_unit_test(test_signature_verifies_only_for_its_key_and_data),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
