/* Tests the importer's quoting of shell words against a real shell. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "import/text.h"

static void test_shell_reads_quoted_word_unchanged(void **state)
{
    static const char *const WORDS[] = {"", "plain", "it's", "'''", "$HOME `id` \\ \"x\" *", "a;b|c&d", "-n"};
    struct arena arena = {0};

    for (size_t i = 0; i < countof(WORDS); i++) {
        char output[64] = "";
        const char *command = arena_printf(&arena, "printf %%s %s", shell_quote_word(&arena, WORDS[i]));
        FILE *shell = popen(command, "r"); /* NOLINT(cert-env33-c) */

        assert_non_null(shell);
        output[fread(output, 1, sizeof output - 1, shell)] = '\0';
        assert_int_equal(pclose(shell), 0);
        assert_string_equal(output, WORDS[i]);
    }
    arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shell_reads_quoted_word_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
