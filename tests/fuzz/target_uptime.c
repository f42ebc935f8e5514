/* The uptimes that a node reports or has stored (wire/uptime_value.h). */

#include "fuzz.h"
#include "wire/control.h"
#include "wire/uptime_value.h"

#define NOW_MS INT64_C(1800000000000)

static void check_periods(const struct periods *set)
{
    int64_t end_ms = -1;

    FUZZ_CHECK(set->n <= PERIODS_MAX);
    FOR_FIRST(period, set->items, set->n) {
        FUZZ_CHECK(period->from_ms > end_ms && period->until_ms > period->from_ms);
        end_ms = period->until_ms;
    }
}

static void copy_uptime(void *ud, const struct uptime *uptime, const struct value *names)
{
    *(struct uptime *)ud = *uptime;
}

static void check_group(void *ud, const struct uptime *uptime, const struct value *names)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    struct uptime_writer writer;
    struct uptime copy = *uptime;

    check_periods(&uptime->served);
    check_periods(&uptime->faulty);
    FUZZ_CHECK(value_is(names, VALUE_ARRAY));
    uptime_writer_init(&writer, &arena, NOW_MS);
    uptime_writer_add(&writer, "web", uptime);
    uptime_value_read(writer.root, NOW_MS, copy_uptime, &copy);
    FUZZ_CHECK(periods_equal(&copy.served, &uptime->served) && periods_equal(&copy.faulty, &uptime->faulty));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct value *root;

    if (value_decode(&arena, data, size, &root) == 0) {
        uptime_value_read(root, 0, check_group, NULL);
        uptime_value_read(root, NOW_MS, check_group, NULL);
    }
    return 0;
}
