/* Implements the option --watch, which repeats a command every second.
 *
 * On a terminal, each frame is composed in memory, wrapped to the terminal's width, cut to its height, and
 * written over the previous frame with one write, so that nothing flickers. The frames use the alternate
 * screen, and the signal handlers restore the normal screen. Without a terminal, the outputs are printed one
 * after the other. */

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/cli.h"

#define REFRESH_INTERVAL_MS 1000
#define DEFAULT_SCREEN_ROWS 24
#define DEFAULT_SCREEN_COLUMNS 80
#define DATE_PREFIX_LEN 11 /* length of "YYYY-MM-DD " in the result of text_time() */

/*
 * The first escape sequence switches to the terminal's alternate screen and hides the cursor. The second
 * undoes both.
 */
#define ENTER_ALTERNATE_SCREEN "\033[?1049h\033[?25l"
#define LEAVE_ALTERNATE_SCREEN "\033[?25h\033[?1049l"

static void restore_screen_and_reraise_signal(int signal_number)
{
    /* A write error is ignored, because the process is about to die. */
    (void)!write(STDOUT_FILENO, LEAVE_ALTERNATE_SCREEN, sizeof LEAVE_ALTERNATE_SCREEN - 1);
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

/* This handler is empty: SIGWINCH only has to interrupt the sleep between two frames, so that the frame is
 * redrawn. */
static void on_terminal_resize(int signal_number)
{
    (void)signal_number;
}

static void enter_alternate_screen(void)
{
    static const int FATAL_SIGNALS[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};

    sigaction(SIGWINCH, &(struct sigaction){.sa_handler = on_terminal_resize}, NULL);
    FOR_ALL(signal_number, FATAL_SIGNALS) {
        sigaction(*signal_number, &(struct sigaction){.sa_handler = restore_screen_and_reraise_signal}, NULL);
    }
    (void)file_write(STDOUT_FILENO, ENTER_ALTERNATE_SCREEN, sizeof ENTER_ALTERNATE_SCREEN - 1);
}

/* Returns the length in bytes of the UTF-8 character or the colour escape sequence at the start of `text`,
 * and stores the number of terminal columns that it takes. */
static size_t measure_next_character(const char *text, unsigned *ret_columns)
{
    if (*text == '\033') {
        size_t len = strcspn(text, "m");
        *ret_columns = 0;
        return text[len] == 'm' ? len + 1 : len;
    }
    size_t len = 1;
    while (((unsigned char)text[len] & 0xc0) == 0x80) {
        len++;
    }
    *ret_columns = 1;
    return len;
}

/* Returns how many bytes of `text` fit on one screen line of `width` columns, and stores where the next line
 * begins. */
static size_t measure_screen_line(const char *text, unsigned width, const char **ret_next_line)
{
    unsigned used_columns = 0;
    size_t len = 0;

    while (text[len] != '\0' && text[len] != '\n') {
        unsigned columns;
        size_t character_len = measure_next_character(text + len, &columns);
        if (used_columns + columns > width) {
            break;
        }
        used_columns += columns;
        len += character_len;
    }
    *ret_next_line = text[len] == '\n' ? text + len + 1 : text + len;
    return len;
}

static struct winsize get_screen_size(void)
{
    struct winsize size = {.ws_row = 0};

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row <= 1 || size.ws_col <= 1) {
        return (struct winsize){.ws_row = DEFAULT_SCREEN_ROWS, .ws_col = DEFAULT_SCREEN_COLUMNS};
    }
    return size;
}

/* Overwrites the screen with `text`, and with the line `footer` below it. */
static void draw_frame(const char *text, const char *footer)
{
    const struct winsize screen = get_screen_size();
    unsigned n_text_rows = screen.ws_row - 1u;
    const char *next_line;
    char *frame = NULL;
    size_t frame_len = 0;
    FILE *out = open_memstream(&frame, &frame_len);

    if (out == NULL) {
        return;
    }
    fputs("\033[H", out);
    for (unsigned row = 0; row < n_text_rows && *text != '\0'; row++) {
        size_t len = measure_screen_line(text, screen.ws_col, &next_line);
        bool is_cut_off = row + 1 == n_text_rows && *next_line != '\0';
        if (is_cut_off) {
            fputs("...\033[0m", out);
        } else {
            fwrite(text, 1, len, out);
        }
        fputs("\033[K\r\n", out);
        text = next_line;
    }
    size_t footer_len = measure_screen_line(footer, screen.ws_col, &next_line);
    fprintf(out, "\033[0m\033[J%.*s", (int)footer_len, footer);
    fclose(out);
    (void)file_write(STDOUT_FILENO, frame, frame_len);
    free(frame);
}

/* Runs the command once and captures its output. An error message of the command is stored in cli->said.
 * Returns the output, which the caller frees, or NULL if there is no memory. */
static char *capture_command_output(struct cli *cli)
{
    const struct vipd_options saved_options = cli->options;
    FILE *saved_out = cli->out;
    char *text = NULL;
    size_t size;

    cli->said[0] = '\0';
    cli->local = false;
    cli->out = open_memstream(&text, &size);
    if (cli->out != NULL) {
        int exit_code = cli->command->run(cli);
        if (exit_code == VIPD_FAILED && cli->said[0] != '\0') {
            strcpy(cli->said, "vipd is not responding");
        }
        fclose(cli->out);
        output_clean(text);
    }
    cli->out = saved_out;
    cli->options = saved_options;
    return text;
}

/* Draws the last successful output, with a footer that shows the time and the current error, if there is one.
 */
static void draw_output_with_footer(struct cli *cli, const char *text, const char *last_success_time)
{
    char now[TEXT_SIZE] = "";
    char footer[TEXT_SIZE + 64];
    bool has_error = cli->said[0] != '\0';

    text_time(wall_ms(), now);
    if (has_error) {
        TEXT_PRINT(footer, "%.8s  %.200s; showing the state at %.8s", now + DATE_PREFIX_LEN, cli->said,
                   last_success_time + DATE_PREFIX_LEN);
    } else {
        TEXT_PRINT(footer, "%s  %s", now + DATE_PREFIX_LEN,
                   cli->local ? "there is no leader: showing this node's own view" : "press Ctrl-C to exit");
    }
    draw_frame(text, COLOURED(footer, has_error || cli->local ? COLOUR_WARN : COLOUR_FAINT));
}

int watch_command(struct cli *cli)
{
    bool is_terminal = isatty(STDOUT_FILENO) != 0;
    bool error_was_printed = false;
    char last_success_time[TEXT_SIZE] = "";
    char error[TEXT_SIZE];
    struct cli original = *cli;

    cli->quiet = true;
    cli->said = error;
    char *text = capture_command_output(cli);
    if (text == NULL || error[0] != '\0') {
        /*
         * The first run has failed, and its output was captured. The command is run again without capturing,
         * so that it prints its error.
         */
        free(text);
        original.client = cli->client;
        *cli = original;
        return cli->command->run(cli);
    }
    if (is_terminal) {
        enter_alternate_screen();
    }
    while (!ferror(cli->out)) {
        bool has_error = error[0] != '\0';
        if (!has_error) {
            text_time(wall_ms(), last_success_time);
        }
        if (is_terminal) {
            draw_output_with_footer(cli, text, last_success_time);
        } else if (!has_error) {
            say(cli, "%s%s", text, is_json(cli) ? "" : "\n");
            fflush(cli->out);
        } else if (!error_was_printed) {
            fprintf(stderr, "vipctl: %s; waiting\n", error);
        }
        error_was_printed = has_error;

        (void)poll(NULL, 0, REFRESH_INTERVAL_MS);
        char *new_text = capture_command_output(cli);
        if (new_text != NULL && error[0] == '\0') {
            free(text);
            text = new_text;
        } else {
            free(new_text);
        }
    }
    free(text);
    return VIPD_FAILED;
}
