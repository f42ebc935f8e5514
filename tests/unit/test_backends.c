/* daemon/backends: what runs of checks say of backends. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/services/backends.h"

#define PORTS_N 3
#define REFUSED "connection refused"

static void close_handle(uv_handle_t *handle, void *ud)
{
    uv_close(handle, NULL);
}

static void run_loop_out(uv_loop_t *loop)
{
    uv_walk(loop, close_handle, NULL);
    uv_run(loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(loop), 0);
}

/* DNS, NTP and syslog of a host that runs on without them. It refuses one datagram a second, so most runs are silent. */
static void dead_udp_ports_of_a_host_stay_down(void **state)
{
    struct daemon *d = calloc(1, sizeof *d);
    struct watched watched[PORTS_N] = {0};
    assert_non_null(d);
    d->table = calloc(1, sizeof *d->table);
    assert_non_null(d->table);
    assert_int_equal(uv_loop_init(&d->loop), 0);
    d->loop.data = d;
    d->services = parts_memory(d, sizeof *d->services);
    backends_open(d);
    d->backends->end = PORTS_N;
    for (int i = 0; i < PORTS_N; i++) {
        d->table->services[i] = (struct service){.name = "udp", .protocol = SERVICE_UDP, .check = {.kind = SERVICE_CHECK_PORT, .fall = 3, .rise = 2}};
        watched[i] = (struct watched){.d = d, .service = i, .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 9}}, .port = (uint16_t)(53 + i)}};
        d->backends->services[i].n = 1;
        d->backends->services[i].backends[0] = &watched[i];
        for (int run = 0; run < 3; run++) {
            backends_take(&watched[i], false, REFUSED);
        }
        assert_int_equal(watched[i].damping.verdict, DAMPING_FAILS);
    }
    for (int round = 0; round < 25; round++) { /* the others get every refusal in turn */
        for (int i = 0; i < PORTS_N; i++) {
            backends_take(&watched[i], i != 1 + round % 2, i != 1 + round % 2 ? "" : REFUSED);
            assert_int_equal(watched[i].damping.verdict, DAMPING_FAILS);
        }
    }
    for (int round = 0; round < 30; round++) { /* they run again */
        for (int i = 0; i < PORTS_N; i++) {
            backends_take(&watched[i], true, "");
        }
    }
    for (int i = 0; i < PORTS_N; i++) {
        assert_int_equal(watched[i].damping.verdict, DAMPING_PASSES);
        d->backends->services[i].n = 0;
    }
    d->closed = true;
    backends_close(d);
    run_loop_out(&d->loop);
    parts_free(d);
    free(d->table);
    free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(dead_udp_ports_of_a_host_stay_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
