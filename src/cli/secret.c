/* Passwords that users give to vipctl, or get from it: invitations, URLs of webhooks, the key. */

#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/secret.h"
#include "base/utf16.h"
#include "cli/cli.h"

void secret_cover(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        size_t len = strlen(argv[i]), size = len + sizeof "/" SECRET_HIDDEN;
        char *shown = malloc(size), *copy = strdup(argv[i]); /* the copy for as long as vipctl runs, as argv */

        if (shown != NULL && copy != NULL && !streq(secret_hide(argv[i], shown, size), argv[i])) {
            memset(argv[i], 0, len);
            memcpy(argv[i], shown, strnlen(shown, len));
            argv[i] = copy;
            copy = NULL;
        }
        free(shown);
        free(copy);
    }
}

/* What was read of a file or of standard input, `len` bytes. */
static int check(struct cli *cli, const struct secret *secret, const char *name, char ret[SECRET_SIZE], size_t len)
{
    char *text = utf16_is(ret, len) ? utf16_to_utf8(ret, len, &len) : NULL; /* an editor of Windows saved it */

    ret[len < SECRET_SIZE ? len : SECRET_SIZE - 1] = '\0';
    if (text != NULL) {
        snprintf(ret, SECRET_SIZE, "%s", text);
        explicit_bzero(text, len);
        free(text);
    }
    return strstr(ret, secret->mark) != NULL ? 0 : complain(cli, VIPD_USAGE, secret->hint, "there is no %s in %s", secret->what, name);
}

int secret_take(struct cli *cli, const struct secret *secret, const char *word, char ret[SECRET_SIZE])
{
    ret[0] = '\0';
    if (word != NULL && strstr(word, secret->mark) != NULL) {
        snprintf(ret, SECRET_SIZE, "%s", word);
        return 0;
    }
    if (word == NULL || streq(word, "-")) {
        if (!isatty(STDIN_FILENO)) {
            return check(cli, secret, "standard input", ret, fread(ret, 1, SECRET_SIZE - 1, stdin));
        }
        fprintf(stderr, "The %s: ", secret->what);
        return fgets(ret, SECRET_SIZE, stdin) != NULL && strstr(ret, secret->mark) != NULL
                   ? 0 : complain(cli, VIPD_USAGE, secret->hint, "that is no %s", secret->what);
    }
    ssize_t n = file_read(word, ret, SECRET_SIZE - 1);
    return n >= 0 ? check(cli, secret, word, ret, (size_t)n)
                  : complain(cli, VIPD_USAGE, secret->hint, "\"%s\" is no %s, and no file: %s", word, secret->what, file_error((int)-n));
}

void secret_printed(const char *what)
{
    struct stat file;

    if (fstat(STDOUT_FILENO, &file) == 0 && S_ISREG(file.st_mode) && (file.st_mode & (S_IRGRP | S_IROTH)) != 0) {
        fprintf(stderr, "vipctl: other users can read this file, and it has %s\n", what);
        fputs("        chmod 600 it; before the next one, umask 077\n", stderr);
    }
}
