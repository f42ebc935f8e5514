#ifndef VIPD_BASE_INCLUDED_PROGRAMS_H
#define VIPD_BASE_INCLUDED_PROGRAMS_H

/* Lists the programs that vipd includes (src/programs). They need not be in hooks-dir or checks-dir. */

#include <stddef.h>

/* An included program can be used only for its own purpose. */
enum program_purpose
{
    PURPOSE_OTHER = 0, /* No included program has this purpose. */
    PURPOSE_ARBITER,
    PURPOSE_PROVIDER,
    PURPOSE_ROLE,
};

struct included_program
{
    enum program_purpose purpose;
    const char *name; /* the name in the cluster configuration */
    const char *file; /* the name of the installed file, which is beside the helper programs */
};

constexpr size_t INCLUDED_PROGRAMS_N = 7;
extern const struct included_program INCLUDED_PROGRAMS[];

/* Returns the included program with that purpose and name, or nullptr. */
const struct included_program *included_program_find(enum program_purpose purpose, const char *name);

#endif
