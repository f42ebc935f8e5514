/* Feeds systemd's watchdog from a thread, because the event loop must not wait for systemd's socket. */

#include "io/process/watchdog.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/file.h"
#include "io/process/clock.h"
#include "io/process/manager.h"

#define NS_PER_S UINT64_C(1000000000)
#define POLL_INTERVAL_NS (NS_PER_S / 2)
#define IRREPLACEABLE_TIMEOUT_US UINT64_C(600000000)
#define STAT_PREFIX_SIZE 64 /* enough for a thread's id, name and state */

struct watchdog
{
    pthread_t thread;
    sem_t stop;
    uint64_t unit_timeout_us; /* the value of WatchdogSec= */
    uint64_t timeout_us;      /* the timeout that systemd applies now; it belongs to the thread */
    atomic_bool has_progressed;
    atomic_bool is_irreplaceable;
};

static bool is_thread_in_uninterruptible_sleep(const char *id)
{
    char stat[STAT_PREFIX_SIZE] = "";

    if (file_read(FORMAT_TEMP("/proc/self/task/%s/stat", id), stat, sizeof stat - 1) <= 0) {
        return false;
    }
    const char *name_end = strrchr(stat, ')');
    return name_end != NULL && strncmp(name_end, ") D", 3) == 0;
}

/* The loop may be waiting for any thread. A process cannot exit during such a sleep, and its successor would
 * wait for the same disk or lock. */
static bool does_any_thread_wait_for_kernel(void)
{
    DIR *threads = opendir("/proc/self/task");
    bool waits = false;

    if (threads == NULL) {
        return false;
    }
    for (const struct dirent *entry = readdir(threads); entry != NULL && !waits; entry = readdir(threads)) {
        waits = entry->d_name[0] != '.' && is_thread_in_uninterruptible_sleep(entry->d_name);
    }
    closedir(threads);
    return waits;
}

static void update_timeout(struct watchdog *watchdog)
{
    uint64_t timeout_us = watchdog->unit_timeout_us;

    if (atomic_load(&watchdog->is_irreplaceable)) {
        timeout_us = MAX(timeout_us, IRREPLACEABLE_TIMEOUT_US);
    }
    if (timeout_us == watchdog->timeout_us) {
        return;
    }
    if (manager_set_watchdog_timeout(timeout_us)) {
        watchdog->timeout_us = timeout_us;
    }
}

/* Returns false if the thread must end. */
static bool wait_for_next_poll(struct watchdog *watchdog)
{
    uint64_t due_ns = clock_ns(CLOCK_MONOTONIC) + POLL_INTERVAL_NS;
    const struct timespec due = {.tv_sec = (time_t)(due_ns / NS_PER_S), .tv_nsec = (long)(due_ns % NS_PER_S)};

    return sem_clockwait(&watchdog->stop, CLOCK_MONOTONIC, &due) != 0;
}

static void *notify_until_stopped(void *ud)
{
    struct watchdog *watchdog = ud;

    while (wait_for_next_poll(watchdog)) {
        update_timeout(watchdog);
        if (atomic_exchange(&watchdog->has_progressed, false) || does_any_thread_wait_for_kernel()) {
            manager_feed_watchdog();
        }
    }
    return NULL;
}

int watchdog_start(struct watchdog **ret)
{
    uint64_t timeout_us = manager_get_watchdog_timeout_us();

    if (timeout_us == 0) {
        *ret = NULL;
        return 0;
    }
    struct watchdog *watchdog = calloc(1, sizeof *watchdog);
    if (watchdog == NULL) {
        return -ENOMEM;
    }
    watchdog->unit_timeout_us = timeout_us;
    watchdog->timeout_us = timeout_us;
    sem_init(&watchdog->stop, 0, 0);
    int err = -pthread_create(&watchdog->thread, NULL, notify_until_stopped, watchdog);
    if (err != 0) {
        free(watchdog);
        return err;
    }
    *ret = watchdog;
    return 0;
}

void watchdog_stop(struct watchdog *watchdog)
{
    if (watchdog == NULL) {
        return;
    }
    sem_post(&watchdog->stop);
    pthread_join(watchdog->thread, NULL);
    sem_destroy(&watchdog->stop);
    free(watchdog);
}

void watchdog_record_progress(struct watchdog *watchdog, bool is_irreplaceable)
{
    atomic_store(&watchdog->is_irreplaceable, is_irreplaceable);
    atomic_store(&watchdog->has_progressed, true);
}
