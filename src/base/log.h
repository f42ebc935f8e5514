#ifndef VIPD_BASE_LOG_H
#define VIPD_BASE_LOG_H

/* Messages for people: stable ids and advice in one catalogue (log.c); text to a terminal or file, fields to the journal
 * when standard error is connected to it. */

#include "base/base.h"

enum log_level
{
    LOG_ERROR = 3, /* syslog priorities */
    LOG_WARN = 4,
    LOG_NOTE = 5,
    LOG_INFO = 6,
    LOG_TRACE = 7,
};

enum log_id
{
#define X(id, level, text, advice) LOG_##id,
#include "base/log_catalogue.h"
#undef X
    LOG_IDS_N
};

void log_init(const char *node, enum log_level level);

/* From now on a thread writes what log_write() is given, and no caller waits for who takes it. It has the caller's priority. -errno: all
 * is as before. */
[[nodiscard]] int log_start(void);

/* Before the process ends: waits a second for what is still to be written, and for the journal to read it. When no other thread writes. */
void log_stop(void);

/* Writes one message. `fields` is a printf format of "key=value key=value", or "". The format must contain the keys: a value may be any text, and is
 * quoted and escaped as needed (base/log_fields.h). One id writes at most 20 lines in 10 s, then one line that says how many more there were. */
void log_write(enum log_id id, const char *fields, ...) PRINTF(2, 3);

/* Returns whether the log level lets that message through. Messages of LOG_TRACE, which users know as `debug`, are not rate-limited. */
bool log_is_enabled(enum log_id id);

#endif
