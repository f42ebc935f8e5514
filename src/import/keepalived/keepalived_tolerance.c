/* Reports the faults that keepalived tolerates and the imported VIPs do not. */

#include "import/keepalived/keepalived_unit.h"
#include "table/timing.h"

#define LONG_ADVERT_INTERVAL_MS 2000
#define ADVERTS_DEFAULT 3 /* A backup takes over when it has missed this many adverts. */
#define ADVERTS_MAX 100

static uint32_t read_advert_interval_ms(struct import *import, const struct ka_statement *instance)
{
    return statement_parse_duration_ms(import, statement_find_last(instance, "advert_int"),
                                       ADVERT_INTERVAL_DEFAULT_MS);
}

/* Returns the longest pause of the master that never causes a failover. It may begin just before an advert.
 */
static uint64_t get_tolerated_pause_ms(struct import *import, const struct ka_statement *instance)
{
    const struct ka_statement *adverts = statement_find_last(instance, "down_timer_adverts");

    if (adverts == NULL) {
        adverts = statement_find_global(instance->parent, "vrrp_down_timer_adverts");
    }
    uint64_t n_adverts = statement_parse_number(import, adverts, 1, ADVERTS_MAX, ADVERTS_DEFAULT);
    return (n_adverts - 1) * read_advert_interval_ms(import, instance);
}

/* Returns the fastest predefined timing that tolerates the pause, or else the slowest one. */
static const struct timing *find_timing_for_pause(uint64_t pause_ms)
{
    int step = 0;

    while (step < TIMING_STEPS_N - 1 && timing_get_max_tolerated_delay_ms(timing_get_step(step)) < pause_ms) {
        step++;
    }
    return timing_get_step(step);
}

/* Returns the sentences about a pause that would move an exclusive VIP, or "" if it would not. */
static const char *describe_lost_patience(struct import *import, uint64_t pause_ms)
{
    const struct timing *timing = find_timing_for_pause(pause_ms);

    if (pause_ms < TIMING_PATIENT_TIMEOUT_MS) {
        return "";
    }
    return IMPORT_PRINT(
        import,
        " keepalived also tolerates a pause or a network outage of %g s. In a new cluster, one of "
        "0.5 s moves an exclusive VIP and resets its connections; `vipctl settings set "
        "timing.fastest=%s` tolerates %g s.",
        (double)pause_ms / 1000, timing_get_step_name(timing->interval_ms),
        timing_get_max_tolerated_delay_ms(timing) / 1000.0);
}

/* vipd's time to detect a dead node does not depend on advert_int, which matters if that was set long. */
static void report_long_advert_interval(struct import *import, const struct ka_statement *instance)
{
    uint32_t interval_ms = read_advert_interval_ms(import, instance);

    if (interval_ms >= LONG_ADVERT_INTERVAL_MS &&
        name_index_add(&import->arena, &import->seen, "note", "advert_int", 0)) {
        NOTE_STATEMENT(import, IMPORT_NOTE, statement_find_last(instance, "advert_int"),
                       "keepalived fails over about %u s after the master stops sending adverts. In "
                       "vipd, the setting `timing` determines that time, and it is usually shorter",
                       interval_ms * ADVERTS_DEFAULT / 1000);
    }
}

void keepalived_report_tolerance(struct import *import, const struct ka_config *configs, size_t n_configs)
{
    uint64_t pause_ms = 0;
    size_t n_instances = 0;

    FOR_FIRST(config, configs, n_configs) {
        FOR_FIRST(instance, config->instances, config->n_instances) {
            uint64_t tolerated_ms = get_tolerated_pause_ms(import, instance->block);

            pause_ms = MAX(pause_ms, tolerated_ms);
            n_instances++;
            report_long_advert_interval(import, instance->block);
        }
    }
    if (import->draft.prefers_stateless || n_instances == 0) {
        return;
    }
    import_add_note(import, IMPORT_WARNING, import->draft.nodes[configs[0].node].at, "",
                    "the VIPs are exclusive, so they are down without a quorum, where keepalived would serve "
                    "them.%s If their servers may run on several nodes at once, as proxies and routers do, "
                    "import with --stateless (see docs/configure/stateless.md)",
                    describe_lost_patience(import, pause_ms));
}
