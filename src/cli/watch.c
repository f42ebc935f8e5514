/* --watch: what a command shows, again each second. On a terminal one picture after another is composed in memory, folded to the terminal's width,
 * cut to its height, and written over the last one in one piece, so that nothing flickers. It is the terminal's second screen; whatever ends the
 * program gives the first one back. Elsewhere the pictures follow each other. */

#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/cli.h"

#define WATCH_MS 1000
#define ENTER "\033[?1049h\033[?25l"
#define LEAVE "\033[?25h\033[?1049l"

/* -------------------------------------------------------------------------------------------------------- the terminal */

static void on_end(int number)
{
    (void)!write(STDOUT_FILENO, LEAVE, sizeof LEAVE - 1); /* there is nobody left to tell */
    signal(number, SIG_DFL);
    raise(number);
}

static void on_resize(int number)
{
    (void)number; /* the pause is over, and the picture is drawn anew */
}

static void enter(void)
{
    static const int signals[] = { SIGWINCH, SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE };

    for (size_t i = 0; i < LENGTH(signals); i++) {
        sigaction(signals[i], &(struct sigaction){ .sa_handler = i == 0 ? on_resize : on_end }, NULL);
    }
    (void)file_write(STDOUT_FILENO, ENTER, sizeof ENTER - 1);
}

/* The bytes of one character of the picture at `at`, and how many columns it takes. */
static size_t step(const char *at, unsigned *ret_columns)
{
    size_t n = 1;

    if (*at == '\033') {
        n = strcspn(at, "m");
        *ret_columns = 0;
        return n + (at[n] != '\0');
    }
    while (((unsigned char)at[n] & 0xc0) == 0x80) {
        n++;
    }
    *ret_columns = 1;
    return n;
}

/* One line of the terminal: the bytes of `at` that fit; *ret_next is where the next one begins. */
static size_t line_of(const char *at, unsigned width, const char **ret_next)
{
    unsigned columns = 0, wide;
    size_t n = 0;

    while (at[n] != '\0' && at[n] != '\n') {
        size_t more = step(at + n, &wide);
        if (columns + wide > width) {
            break;
        }
        columns += wide;
        n += more;
    }
    *ret_next = at + n + (at[n] == '\n');
    return n;
}

/* `last` stands below the picture. */
static void draw(const char *text, const char *last)
{
    struct winsize size = { .ws_row = 0 };
    const char *next;
    char *picture = NULL;
    size_t bytes = 0;
    bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 1 && size.ws_col > 1;
    unsigned rows = known ? size.ws_row - 1u : 23, width = known ? size.ws_col : 80;
    FILE *out = open_memstream(&picture, &bytes);

    if (out == NULL) {
        return;
    }
    fputs("\033[H", out);
    for (unsigned row = 0; row < rows && *text != '\0'; row++) {
        size_t n = line_of(text, width, &next);
        bool cut = row + 1 == rows && *next != '\0';
        fwrite(text, 1, cut ? 0 : n, out);
        fputs(cut ? "...\033[0m\033[K\r\n" : "\033[K\r\n", out);
        text = next;
    }
    fprintf(out, "\033[0m\033[J%.*s", (int)line_of(last, width, &next), last);
    fclose(out);
    (void)file_write(STDOUT_FILENO, picture, bytes);
    free(picture);
}

/* ------------------------------------------------------------------------------------------------------------ pictures */

/* What the command prints now, which the caller frees; what it complains of is in cli->said. NULL: no memory. */
static char *compose(struct cli *cli)
{
    const struct vipd_options options = cli->options;
    FILE *out = cli->out;
    char *text = NULL;
    size_t size;

    cli->said[0] = '\0';
    cli->local = false;
    cli->out = open_memstream(&text, &size);
    if (cli->out != NULL) {
        if (cli->command->run(cli) == VIPD_FAILED && cli->said[0] != '\0') {
            strcpy(cli->said, "the daemon is away");
        }
        fclose(cli->out);
        output_clean(text);
    }
    cli->out = out;
    cli->options = options;
    return text;
}

static void show(struct cli *cli, const char *text, const char *heard)
{
    char now[TEXT_SIZE] = "", last[TEXT_SIZE + 64];
    bool bad = cli->said[0] != '\0';

    text_time(wall_ms(), now);
    if (bad) {
        TEXT_PRINT(last, "%.8s  %.200s; this is as it was at %.8s", now + 11, cli->said, heard + 11);
    } else {
        TEXT_PRINT(last, "%s  %s", now + 11, cli->local ? "there is no leader: this is what this node knows" : "Ctrl-C ends");
    }
    draw(text, COLOURED(last, bad || cli->local ? COLOUR_WARN : COLOUR_FAINT));
}

int watch_command(struct cli *cli)
{
    bool terminal = isatty(STDOUT_FILENO) != 0, told = false;
    char heard[TEXT_SIZE] = "", said[TEXT_SIZE];
    struct cli first = *cli;

    cli->quiet = true;
    cli->said = said;
    char *text = compose(cli);
    if (text == NULL || said[0] != '\0') {
        free(text);
        first.client = cli->client;
        *cli = first;
        return cli->command->run(cli); /* it fails aloud */
    }
    if (terminal) {
        enter();
    }
    while (!ferror(cli->out)) {
        if (said[0] == '\0') {
            text_time(wall_ms(), heard);
        }
        if (terminal) {
            show(cli, text, heard);
        } else if (said[0] == '\0') {
            say(cli, "%s%s", text, is_json(cli) ? "" : "\n");
            fflush(cli->out);
        } else if (!told) {
            fprintf(stderr, "vipctl: %s; waiting\n", said);
        }
        told = said[0] != '\0';
        (void)poll(NULL, 0, WATCH_MS);
        char *newer = compose(cli);
        bool good = newer != NULL && said[0] == '\0';
        free(good ? text : newer);
        text = good ? newer : text;
    }
    free(text);
    return VIPD_FAILED;
}
