#ifndef VIPD_BASE_LOG_FIELDS_H
#define VIPD_BASE_LOG_FIELDS_H

/* Formats the fields of a log message, so that no value can end its field or add another one. */

#include <stdarg.h>

#include "base/base.h"

#define LOG_FIELDS_SIZE 1024

/*
 * Formats `key=value key="value"` as vsnprintf() does, except that `format` alone decides where each value
 * ends. A value that contains a space or a quote is quoted. In a quoted value, quotes and backslashes are
 * escaped with a backslash. Control characters are replaced, and text that does not fit ends with " ...".
 * Any thread may call this function.
 */
void log_fields_format(char ret[LOG_FIELDS_SIZE], const char *format, va_list args) PRINTF(2, 0);

#endif
