#ifndef VIPD_UNITS_CONTAINER_CLIENT_H
#define VIPD_UNITS_CONTAINER_CLIENT_H

/* Recognises the programs that only control a container, which runs outside their unit. */

#include "base/base.h"

/*
 * Returns whether a process is such a program, or an interpreter that runs one as its script. `command_line`
 * is as systemd shows it: spaces separate the words, and a word with a space is in double quotes.
 */
bool container_client_matches(const char *command_line);

#endif
