/* Tests that program_verify_trusted() rejects exactly those paths that another user could redirect to another
 * program. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/process/program.h"
#include "netns.h"

#define OTHER_UID 65534

static char dir[64];

/*
 * In each case the path should lead to the program right/p. The directory `own` belongs to the other user,
 * and the directory `shared` is sticky and writable by all.
 */
static const struct
{
    const char *setup_command;
    const char *path;
    bool trusted;
} CASES[] = {
    {":", "right/p", true},
    {":", "right/../right//p", true},
    {"ln -s right/p link", "link", true},
    {"ln -s right link", "link/p", true},
    {"ln -s right/p p; chown -h $OTHER p", "p", true},
    {"ln -s right/p a; ln -s $PWD/a b; ln -s ./b p", "p", true},
    {"ln -s ../right/p own/p", "own/p", false},
    {"ln -s ../right own/link", "own/link/p", false},
    {"ln -s ../right/p own/p; ln -s own/p link", "link", false},
    {"ln -s $PWD/right own/link; ln -s own/link/p link", "link", false},
    {"ln -s ../right/p shared/p", "shared/p", true},
    {"ln -s ../right/p shared/p; chown -h $OTHER shared/p", "shared/p", false},
    {"ln -s ../right shared/link; chown -h $OTHER shared/link", "shared/link/p", false},
};

/* The other user runs this script in the test directory. It replaces every entry that it can with a symbolic
 * link to the wrong program. */
static const char REDIRECT_SCRIPT[] = "for at in $(find . -depth -mindepth 1 -not -path './wrong*'); do "
                                      "case $at in */p | ./link) to=$PWD/wrong/p;; *) to=$PWD/wrong;; esac; "
                                      "mv -T $at $at.before && ln -s $to $at; done 2>/dev/null; true";

static bool runs_original_program(const char *path)
{
    char output_path[80];
    char first_line[16] = "";

    snprintf(output_path, sizeof output_path, "%s/said", dir);
    /* With fs.protected_symlinks, the kernel would refuse to follow some of the links. */
    sh("$(realpath %s) >%s", path, output_path);
    FILE *file = fopen(output_path, "re");
    assert_non_null(file);
    (void)!fgets(first_line, sizeof first_line, file);
    fclose(file);
    return strcmp(first_line, "right\n") == 0;
}

static void test_path_is_trusted_only_if_others_cannot_redirect_it(void **state)
{
    char path[192], why[256];
    if (geteuid() != 0) {
        printf("skipped: it takes root to act as another user\n");
        skip();
    }
    for (size_t i = 0; i < countof(CASES); i++) {
        sh("cd %s && rm -rf * && mkdir right wrong own shared && chown %d own && chmod 1777 shared && for "
           "word in right wrong; do "
           "printf '#!/bin/sh\\necho %%s\\n' $word >$word/p; done && chmod 755 */p && OTHER=%d && { %s; }",
           dir, OTHER_UID, OTHER_UID, CASES[i].setup_command);
        snprintf(path, sizeof path, "%s/%s", dir, CASES[i].path);
        assert_true(runs_original_program(path));
        int err = program_verify_trusted(path, why, sizeof why);
        sh("cd %s && setpriv --reuid %d --regid %d --clear-groups sh -c \"$(cat <<'END'\n%s\nEND\n)\"", dir,
           OTHER_UID, OTHER_UID, REDIRECT_SCRIPT);
        if ((err == 0) != CASES[i].trusted || runs_original_program(path) != CASES[i].trusted) {
            fail_msg("%s; %s: %s, then it says %s", CASES[i].setup_command, CASES[i].path,
                     err == 0 ? "trusted" : why, runs_original_program(path) ? "right" : "wrong");
        }
    }
}

static void test_path_without_a_program_is_rejected(void **state)
{
    char path[192], why[256];
    sh("cd %s && rm -rf * && ln -s p p && ln -s nosuch link && mkdir -p right/directory", dir);
    const char *const paths[][2] = {{"p", "symbolic links"},
                                    {"link", "nosuch: No such file"},
                                    {"right/directory", "is not an executable file"},
                                    {"nosuch/p", "nosuch/p is missing: there is no directory /"}};
    for (size_t i = 0; i < countof(paths); i++) {
        snprintf(path, sizeof path, "%s/%s", dir, paths[i][0]);
        assert_true(program_verify_trusted(path, why, sizeof why) < 0);
        assert_non_null(strstr(why, paths[i][1]));
    }
    assert_true(program_verify_trusted("bin/sh", why, sizeof why) < 0);
    assert_true(program_verify_trusted("/", why, sizeof why) < 0);
}

/*
 * The first PATH_MAX - 1 bytes of the path name a trusted program. The path must be rejected, and not
 * truncated to that name.
 */
static void test_overlong_path_is_rejected(void **state)
{
    char program[192];
    char path[PATH_MAX + 1];
    char why[256];

    sh("cd %s && rm -rf * && touch p && chmod 755 p", dir);
    size_t len = (size_t)TEXT_PRINT(program, "%s/p", dir);
    memset(path, '/', sizeof path);
    memcpy(path + PATH_MAX - 1 - len, program, len + 1);
    assert_int_equal(program_verify_trusted(path, why, sizeof why), 0);

    path[PATH_MAX - 1] = 'x';
    path[PATH_MAX] = '\0';
    assert_int_equal(program_verify_trusted(path, why, sizeof why), -EINVAL);
}

static int create_test_directory(void **state)
{
    strcpy(dir, "/tmp/vipd-program-XXXXXX");
    if (mkdtemp(dir) == NULL) {
        return -1;
    }
    return chmod(dir, 0755);
}

static int remove_test_directory(void **state)
{
    sh("rm -rf %s", dir);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_path_is_trusted_only_if_others_cannot_redirect_it),
        cmocka_unit_test(test_path_without_a_program_is_rejected),
        cmocka_unit_test(test_overlong_path_is_rejected),
    };

    return cmocka_run_group_tests(tests, create_test_directory, remove_test_directory);
}
