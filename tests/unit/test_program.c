/* What another user could make lead elsewhere is not run, and only that. */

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

#define OTHER 65534

static char dir[64];

/* The program is right/p, and `own` the other user's directory. */
static const struct
{
    const char *make, *path;
    bool trusted;
} cases[] = {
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

/* Puts something else in the place of whatever he can. */
static const char ATTACK[] = "for at in $(find . -depth -mindepth 1 -not -path './wrong*'); do "
                             "case $at in */p | ./link) to=$PWD/wrong/p;; *) to=$PWD/wrong;; esac; "
                             "mv -T $at $at.before && ln -s $to $at; done 2>/dev/null; true";

static bool says_right(const char *path)
{
    char at[80], said[16] = "";
    snprintf(at, sizeof at, "%s/said", dir);
    sh("%s >%s", path, at);
    FILE *file = fopen(at, "re");
    assert_non_null(file);
    (void)!fgets(said, sizeof said, file);
    fclose(file);
    return strcmp(said, "right\n") == 0;
}

static void nobody_else_can_make_the_path_lead_elsewhere(void **state)
{
    char path[192], why[256];
    if (geteuid() != 0) {
        printf("skipped: it takes root to act as another user\n");
        skip();
    }
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        sh("cd %s && rm -rf * && mkdir right wrong own shared && chown %d own && chmod 1777 shared && for word in right wrong; do "
           "printf '#!/bin/sh\\necho %%s\\n' $word >$word/p; done && chmod 755 */p && OTHER=%d && { %s; }", dir, OTHER, OTHER, cases[i].make);
        snprintf(path, sizeof path, "%s/%s", dir, cases[i].path);
        assert_true(says_right(path));
        int rv = program_trusted(path, why, sizeof why);
        sh("cd %s && setpriv --reuid %d --regid %d --clear-groups sh -c \"$(cat <<'END'\n%s\nEND\n)\"", dir, OTHER, OTHER, ATTACK);
        if ((rv == 0) != cases[i].trusted || says_right(path) != cases[i].trusted) {
            fail_msg("%s; %s: %s, then it says %s", cases[i].make, cases[i].path, rv == 0 ? "trusted" : why, says_right(path) ? "right" : "wrong");
        }
    }
}

static void what_leads_nowhere_is_refused(void **state)
{
    char path[192], why[256];
    sh("cd %s && rm -rf * && ln -s p p && ln -s nosuch link && mkdir -p right/directory", dir);
    const char *const paths[][2] = {
        {"p", "symbolic links"}, {"link", "nosuch: No such file"}, {"right/directory", "is not a program"}, {"nosuch/p", "nosuch/p is missing: there is no directory /"}};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, paths[i][0]);
        assert_true(program_trusted(path, why, sizeof why) < 0);
        assert_non_null(strstr(why, paths[i][1]));
    }
    assert_true(program_trusted("bin/sh", why, sizeof why) < 0);
    assert_true(program_trusted("/", why, sizeof why) < 0);
}

/* The first PATH_MAX - 1 bytes of the path name a trusted program, which must not be checked in its place. */
static void test_overlong_path_is_rejected(void **state)
{
    char program[192];
    char path[PATH_MAX + 1];
    char why[256];

    sh("cd %s && rm -rf * && touch p && chmod 755 p", dir);
    size_t len = (size_t)TEXT_PRINT(program, "%s/p", dir);
    memset(path, '/', sizeof path);
    memcpy(path + PATH_MAX - 1 - len, program, len + 1);
    assert_int_equal(program_trusted(path, why, sizeof why), 0);

    path[PATH_MAX - 1] = 'x';
    path[PATH_MAX] = '\0';
    assert_int_equal(program_trusted(path, why, sizeof why), -EINVAL);
}

static int before(void **state)
{
    strcpy(dir, "/tmp/vipd-program-XXXXXX");
    return mkdtemp(dir) == NULL || chmod(dir, 0755) < 0;
}

static int after(void **state)
{
    sh("rm -rf %s", dir);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nobody_else_can_make_the_path_lead_elsewhere),
        cmocka_unit_test(what_leads_nowhere_is_refused),
        cmocka_unit_test(test_overlong_path_is_rejected),
    };

    return cmocka_run_group_tests(tests, before, after);
}
