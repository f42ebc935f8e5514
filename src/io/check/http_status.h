#ifndef VIPD_IO_CHECK_HTTP_STATUS_H
#define VIPD_IO_CHECK_HTTP_STATUS_H

/* Parses the status line of an HTTP response for health checks. */

/* Parses a status line such as "HTTP/1.1 200 OK", whose reason phrase may be truncated.
 * Returns the status code from 100 to 999, or 0 if the string is no status line of HTTP/1. */
unsigned http_parse_status_line(const char *line);

/* Does the same, but also accepts any version, lower case, further blanks, and no blank after the code. */
unsigned http_parse_status_line_leniently(const char *line);

#endif
