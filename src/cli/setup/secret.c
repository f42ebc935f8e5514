/* Handles the secrets that pass through vipctl: invitations, webhook URLs and the cluster key. The aim is
 * that other users of the host can read them neither in the process list nor in a file. */

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "base/file.h"
#include "base/file_text.h"
#include "base/secret.h"
#include "cli/cli.h"

void secret_hide_arguments(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        size_t len = strlen(argv[i]);
        size_t size = len + sizeof "/" SECRET_HIDDEN;
        char *redacted = malloc(size);
        char *copy = strdup(argv[i]);

        if (redacted != NULL && copy != NULL && !streq(secret_redact(argv[i], redacted, size), argv[i])) {
            /*
             * `ps` shows the argument's original memory, so the secret is moved to a copy. The copy becomes
             * a part of argv, and is never freed.
             */
            memset(argv[i], 0, len);
            memcpy(argv[i], redacted, strnlen(redacted, len));
            argv[i] = copy;
            copy = NULL;
        }
        free(redacted);
        free(copy);
    }
}

/* Turns the `len` bytes that were read from `source` into a UTF-8 string, and checks that the string contains
 * the secret. Editors on Windows may save a file as UTF-16. Returns 0 or an exit code. */
static int decode_and_validate_secret(struct cli *cli, const struct secret *secret, const char *source,
                                      char bytes[SECRET_SIZE], size_t len)
{
    struct file_text text;

    int err = file_text_decode(bytes, len, &text);
    if (err != 0) {
        return complain(cli, ERROR_INVALID_ARGUMENT, secret->hint, "there is no %s in %s: %s", secret->what,
                        source, file_error(-err));
    }
    len = MIN(text.size, SECRET_SIZE - 1);
    memmove(bytes, text.bytes, len);
    bytes[len] = '\0';
    file_text_clear(&text);
    if (strstr(bytes, secret->mark) == NULL) {
        return complain(cli, ERROR_INVALID_ARGUMENT, secret->hint, "there is no %s in %s", secret->what,
                        source);
    }
    return 0;
}

static struct termios terminal_with_echo;

static void restore_echo_and_die(int signal_number)
{
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &terminal_with_echo); /* The process ends in any case. */
    (void)signal(signal_number, SIG_DFL);
    (void)raise(signal_number);
}

/* Prompts for a line, which the terminal does not show. Returns false at the end of the input. */
static bool prompt_without_echo(const char *what, char ret[SECRET_SIZE])
{
    if (tcgetattr(STDIN_FILENO, &terminal_with_echo) != 0) {
        return false;
    }
    struct termios silent = terminal_with_echo;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    sighandler_t on_interrupt = signal(SIGINT, restore_echo_and_die);

    /* These calls fail only if the terminal has gone, and then the read fails too. */
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &silent);
    fprintf(stderr, "Paste the %s (it is not shown): ", what);
    bool has_line = fgets(ret, SECRET_SIZE, stdin) != NULL;
    /* Further lines of a pasted secret are discarded, because the shell would put them into its history. */
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &terminal_with_echo);
    (void)signal(SIGINT, on_interrupt);
    fputc('\n', stderr);
    return has_line;
}

/* Reads a secret from standard input, with a prompt if that is a terminal. Returns 0 or an exit code. */
static int read_secret_from_stdin(struct cli *cli, const struct secret *secret, char ret[SECRET_SIZE])
{
    if (!isatty(STDIN_FILENO)) {
        size_t len = fread(ret, 1, SECRET_SIZE - 1, stdin);
        return decode_and_validate_secret(cli, secret, "standard input", ret, len);
    }
    if (!prompt_without_echo(secret->what, ret) || strstr(ret, secret->mark) == NULL) {
        return complain(cli, ERROR_INVALID_ARGUMENT, secret->hint, "the input is not a valid %s",
                        secret->what);
    }
    return 0;
}

int secret_read_argument(struct cli *cli, const struct secret *secret, const char *word,
                         char ret[SECRET_SIZE])
{
    ret[0] = '\0';
    if (word != NULL && strstr(word, secret->mark) != NULL) {
        snprintf(ret, SECRET_SIZE, "%s", word);
        return 0;
    }
    if (word == NULL || streq(word, "-")) {
        return read_secret_from_stdin(cli, secret, ret);
    }
    ssize_t len = file_read(word, ret, SECRET_SIZE - 1);
    if (len < 0) {
        return complain(cli, ERROR_INVALID_ARGUMENT, secret->hint,
                        "\"%s\" is neither a valid %s nor a readable file: %s", word, secret->what,
                        file_error((int)-len));
    }
    return decode_and_validate_secret(cli, secret, word, ret, (size_t)len);
}

void secret_protect_output(const char *what)
{
    struct stat file;

    if (fstat(STDOUT_FILENO, &file) != 0 || !S_ISREG(file.st_mode)) {
        return;
    }
    if (fchmod(STDOUT_FILENO, S_IRUSR | S_IWUSR) != 0 && (file.st_mode & (S_IRGRP | S_IROTH)) != 0) {
        fprintf(stderr, "vipctl: other users can read this file, which contains %s\n", what);
        fprintf(stderr, "        its mode cannot be set to 0600: %s\n", strerror(errno));
    }
}
