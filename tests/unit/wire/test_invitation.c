/* Tests the encoding and decoding of invitation tokens in wire/invitation.c. */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/base.h"
#include "wire/invitation.h"

static struct invitation make_invitation(unsigned n, size_t name_len)
{
    static const char *const MEMBERS[] = {"10.1.0.1:7400", "[2001:db8::2]:1", "[fd00:1:2:3:4:5:6:7]:65535"};
    struct invitation invitation = {.until_s = 1800000000, .key = UINT64_MAX, .n = n};

    memset(invitation.cluster, 'x', name_len);
    for (unsigned i = 0; i < sizeof invitation.secret; i++) {
        invitation.secret[i] = (uint8_t)(251 * i);
    }
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(endpoint_parse(MEMBERS[i], &invitation.members[i]), 0);
    }
    memset(invitation.prints, 0xa5, n * sizeof invitation.prints[0]);
    invitation.by = name_len;
    invitation.proof_len = (uint8_t)(PROOF_MAX - name_len % 4);
    invitation.proof[0] = 'x'; /* The rest of the signature is NUL bytes. */
    return invitation;
}

static void test_invitation_survives_format_and_parse(void **state)
{
    char text[INVITATION_TEXT_MAX];

    for (unsigned n = 1; n <= INVITATION_MEMBERS_MAX; n++) {
        for (size_t name_len = 1; name_len <= NAME_MAX_LEN; name_len++) {
            struct invitation original = make_invitation(n, name_len);
            struct invitation parsed;

            invitation_format(&original, text);
            assert_int_equal(strncmp(text, "vipd1:", 6), 0);
            assert_int_equal(
                strspn(text + 6, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"),
                strlen(text + 6));
            assert_int_equal(invitation_parse(text, &parsed), 0);
            assert_memory_equal(&original, &parsed, sizeof original);
        }
    }
}

static void test_truncated_or_modified_token_is_rejected(void **state)
{
    struct invitation original = make_invitation(2, 4);
    struct invitation parsed = {.n = 77};
    char text[INVITATION_TEXT_MAX];

    invitation_format(&original, text);
    size_t len = strlen(text);
    for (size_t i = 6; i < len; i++) {
        char kept = text[i];
        text[i] = kept == 'A' ? 'B' : 'A';
        assert_int_equal(invitation_parse(text, &parsed), -EBADMSG);
        text[i] = '\0';
        assert_int_equal(invitation_parse(text, &parsed), -EBADMSG);
        text[i] = kept;
    }
    strcpy(text + len, "A");
    assert_int_equal(invitation_parse(text, &parsed), -EBADMSG);
    assert_int_equal(invitation_parse("", &parsed), -EINVAL);
    assert_int_equal(invitation_parse("vipd2:AAAA", &parsed), -EINVAL);
    assert_int_equal(parsed.n, 77);
}

/* Writes `pattern` to `ret`, with '^' replaced by the first half of `token` and '$' by its second half. */
static void expand_token_pattern(const char *pattern, const char *token, char *ret)
{
    size_t half = strlen(token) / 2;

    for (const char *c = pattern; *c != '\0'; c++) {
        if (*c == '^') {
            ret += sprintf(ret, "%.*s", (int)half, token);
        } else if (*c == '$') {
            ret += sprintf(ret, "%s", token + half);
        } else {
            *ret++ = *c;
        }
    }
    *ret = '\0';
}

static void test_token_is_found_in_pasted_text(void **state)
{
    static const char *const GOOD[] = {
        "^$",
        " \"^$\"\n",
        "\"^\n$\"",
        "> vipctl join ^\r\n> $\r\n",
        "vipctl join ^\\\n  $",
        "^=\n$",
        "^\xc2\xa0$.",
        "^\xe2\x80\x8b$",
        "<code>^$</code>",
        "vipctl join ^$\nThree nodes make_invitation a cluster",
        "vipctl join ^\n$\n\nThree nodes make_invitation a cluster",
        "vipd1: like vipd1:^$",
    };
    static const char *const BAD[] = {"^", "$", "^x$", "$^", ""};
    struct invitation original = make_invitation(3, 9);
    struct invitation parsed;
    char token[INVITATION_TEXT_MAX], text[1024];

    invitation_format(&original, token);
    FOR_ALL(pattern, GOOD) {
        expand_token_pattern(*pattern, token, text);
        memset(&parsed, 0, sizeof parsed);
        assert_int_equal(invitation_find_in_text(text, &parsed), 0);
        assert_memory_equal(&original, &parsed, sizeof original);
    }
    FOR_ALL(pattern, BAD) {
        expand_token_pattern(*pattern, token, text);
        assert_int_not_equal(invitation_find_in_text(text, &parsed), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_invitation_survives_format_and_parse),
        cmocka_unit_test(test_truncated_or_modified_token_is_rejected),
        cmocka_unit_test(test_token_is_found_in_pasted_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
