/* Starts and stops BIRD. See bird.h. */

#include "kubernetes/pod/bird.h"

#include <signal.h>
#include <sys/wait.h>

#include "base/data_files.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/support/say.h"

#define BIRD_DIRECTORY DATA_DIRECTORY "/" DATA_DIRECTORY_BGP

void bird_start_if_needed(struct program *bird)
{
    static const char CONFIG[] = BIRD_DIRECTORY "/bird.conf";
    static const char SOCKET[] = BIRD_DIRECTORY "/bird.ctl";
    const char *const argv[] = {"bird", "-f", "-c", CONFIG, "-s", SOCKET, NULL};

    if (program_is_due(bird) && files_exists(CONFIG)) {
        program_start(bird, argv, NULL);
    }
}

void bird_record_exit(struct program *bird, int wait_status)
{
    char end[PROGRAM_END_SIZE];

    program_record_exit(bird);
    if (WIFEXITED(wait_status) && WEXITSTATUS(wait_status) == EXIT_NOT_EXECUTED) {
        say("the image has no BIRD, so this node announces no VIP by BGP");
        bird->next_start_ms = UINT64_MAX;
        return;
    }
    say("bird has ended with %s", program_describe_end(wait_status, end));
}

void bird_stop_for_restart(const struct program *bird)
{
    if (bird->pid != 0) {
        (void)files_write(BIRD_DIRECTORY "/restarting", ""); /* Without the file, the routed VIPs move. */
        program_signal(bird, SIGUSR2);
    }
}
