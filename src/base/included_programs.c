/* Lists the programs that vipd includes. See included_programs.h. */

#include "base/included_programs.h"

#include "base/base.h"

const struct included_program INCLUDED_PROGRAMS[] = {
    {PURPOSE_ARBITER, "etcd", "arbiter-etcd"},
    {PURPOSE_ARBITER, "shared-folder", "arbiter-shared-folder"},
    {PURPOSE_PROVIDER, "aws-route", "provider-aws-route"},
    {PURPOSE_PROVIDER, "hcloud", "provider-hcloud"},
    {PURPOSE_ROLE, "mysql", "role-mysql"},
    {PURPOSE_ROLE, "postgresql", "role-postgresql"},
    {PURPOSE_ROLE, "redis", "role-redis"},
};
static_assert(countof(INCLUDED_PROGRAMS) == INCLUDED_PROGRAMS_N);

const struct included_program *included_program_find(enum program_purpose purpose, const char *name)
{
    FOR_ALL(program, INCLUDED_PROGRAMS) {
        if (program->purpose == purpose && streq(program->name, name)) {
            return program;
        }
    }
    return nullptr;
}
