/* Starts and stops BIRD. See bird.h. */

#include "kubernetes/pod/bird.h"

#include <signal.h>

#include "base/data_files.h"
#include "kubernetes/pod/files.h"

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

void bird_stop_for_restart(const struct program *bird)
{
    if (bird->pid != 0) {
        (void)files_write(BIRD_DIRECTORY "/restarting", ""); /* Without the file, the routed VIPs move. */
        program_signal(bird, SIGUSR2);
    }
}
