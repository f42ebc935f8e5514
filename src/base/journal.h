#ifndef VIPD_BASE_JOURNAL_H
#define VIPD_BASE_JOURNAL_H

/* Lets a process wait for systemd-journald before it exits. */

#define JOURNAL_SOCKET "/run/systemd/journal/socket"

/* Waits up to `max_ms` until journald has read all messages that this process has sent to the socket `path`.
 * journald looks up the sender's unit when it reads a message, and that fails if the process has exited.
 * Without this wait, `journalctl -u vipd` would lack the last messages. */
void journal_wait_until_read(const char *path, int max_ms);

#endif
