/* Tests which processes count as the clients of a container engine (units/container_client.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "units/container_client.h"

static const struct
{
    const char *command_line;
    bool is_client;
} CASES[] = {
    {"/usr/bin/docker run --rm shop", true},
    {"docker compose up", true},
    {"nerdctl", true},
    {"\"/opt/my tools/podman\" start -a shop", true},
    {"/usr/bin/python3 /usr/bin/docker-compose up", true},
    {"python3.11 -s -u /usr/local/bin/podman-compose up", true},
    {"/usr/libexec/platform-python -W ignore /usr/bin/docker-compose up", true},
    {"python3 \"/opt/my tools/docker-compose\" up", true},
    {"python3 -m compose up", true},
    {"/bin/sh -e /usr/bin/docker run shop", true},

    {"", false},
    {"\"", false},
    {"/usr/bin/dockerd", false},
    {"/opt/docker/server", false},
    {"/usr/bin/runner docker", false},
    {"/usr/bin/shop --engine /usr/bin/docker", false},
    {"python3", false},
    {"python3 -X", false},
    {"python3 -m", false},
    {"python3 /opt/shop.py docker", false},
    {"python3 -m shop docker", false},
    {"sh -c \"shop; /usr/bin/docker\"", false},
};

static void test_clients_are_programs_or_scripts_but_no_arguments(void **state)
{
    FOR_ALL(row, CASES) {
        if (container_client_matches(row->command_line) != row->is_client) {
            fail_msg("wrong result for: %s", row->command_line);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clients_are_programs_or_scripts_but_no_arguments),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
