#ifndef VIPD_IO_BGP_BIRD_INCLUDE_H
#define VIPD_IO_BGP_BIRD_INCLUDE_H

/*
 * Copies the user's file of BIRD options into BIRD's directory, together with the files that it includes.
 * BIRD cannot read the originals, because its systemd unit hides /etc with the secrets in it. Any thread may
 * call these functions.
 */

#include "base/base.h"

#define BIRD_INCLUDE_NAME_SIZE 128

/* Returns the name, in `ret`, by which BIRD's configuration file includes the copy of the file at `path`. */
const char *bird_include_format_copy_name(const char *path, char ret[BIRD_INCLUDE_NAME_SIZE]);

/* Returns the rest of an error message of BIRD, from the name of the user's file on. */
const char *bird_include_skip_path_prefix(const char *error);

/* Finds the pattern in a line such as `include "PATTERN";`. Returns whether the line has that form. */
bool bird_include_parse_line(const char *line, char ret_pattern[PATH_MAX], const char **ret_rest);

/*
 * Copies the file at the absolute `path` into `directory`, and blocks meanwhile. If a file cannot be read,
 * its copy includes the original, so that BIRD reports the error. Returns 0, or -errno if writing has failed.
 */
[[nodiscard]] int bird_include_copy(const char *path, const char *directory);

#endif
