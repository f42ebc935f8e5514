#include <stdlib.h>

#include "io/process/manager.h"
#include "base/base.h"
#include "base/buffer.h"

#include <systemd/sd-daemon.h>

bool manager_is_present(void)
{
    return getenv("NOTIFY_SOCKET") != NULL;
}

void manager_ready(void)
{
    (void)sd_notify(0, "READY=1");
}

void manager_stopping(void)
{
    (void)sd_notify(0, "STOPPING=1");
}

void manager_extend_stop_timeout(void)
{
    (void)sd_notify(0, "EXTEND_TIMEOUT_USEC=20000000");
}

void manager_report_refused_data(void)
{
    (void)sd_notify(0, "X_VIPD_DATA_REFUSED=1");
}

static bool is_removed;

void manager_note_removal(void)
{
    is_removed = true;
}

int manager_choose_exit_status(int status)
{
    const char *wanted = getenv("VIPD_REMOVAL_STATUS");

    return is_removed && wanted != NULL ? (uint8_t)strtoul(wanted, NULL, 10) : status;
}

uint64_t manager_get_watchdog_timeout_us(void)
{
    uint64_t timeout_us = 0;

    return sd_watchdog_enabled(0, &timeout_us) > 0 ? timeout_us : 0;
}

bool manager_set_watchdog_timeout(uint64_t timeout_us)
{
    return sd_notifyf(0, "WATCHDOG_USEC=%ju", (uintmax_t)timeout_us) > 0;
}

void manager_feed_watchdog(void)
{
    (void)sd_notify(0, "WATCHDOG=1");
}

/* epoll reports an error for every table of the kernel's programs, and a service manager that polls closes what has one: FDPOLL=0. */
void manager_keep(const char *name, int fd)
{
    (void)sd_pid_notify_with_fds(0, 0, FORMAT_TEMP("FDSTORE=1\nFDPOLL=0\nFDNAME=%s", name), &fd, 1);
}

void manager_forget(const char *name)
{
    (void)sd_notifyf(0, "FDSTOREREMOVE=1\nFDNAME=%s", name);
}

int manager_kept(const char *name)
{
    char **names = NULL;
    int n = sd_listen_fds_with_names(0, &names), found = -1;
    for (int i = 0; i < n; i++) {
        if (found < 0 && streq(names[i], name)) {
            found = SD_LISTEN_FDS_START + i;
        }
        free(names[i]);
    }
    free(names);
    return found;
}

bool manager_has_kept_any(void)
{
    return sd_listen_fds(0) != 0; /* It fails if this process has closed one of them. */
}
