/* Asks the user at the terminal before a command does something that is hard to undo. */

#include <stdio.h>
#include <unistd.h>

#include "cli/cli.h"

bool confirm(struct cli *cli, const char *question)
{
    char answer[16] = "";

    if (has_option(cli, "yes") || is_json(cli) || !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO)) {
        return true;
    }
    say(cli, "%s [y/N] ", question);
    fflush(cli->out);
    return fgets(answer, sizeof answer, stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}
