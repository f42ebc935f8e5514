/* This file keeps a cluster's behaviour when a later release changes a default. See defaults.h. */

#include "table/defaults.h"

#include <stdlib.h>

#include "table/arbiter.h"
#include "table/bgp.h"
#include "table/early_move.h"
#include "table/managed.h"
#include "table/resting.h"
#include "table/timing.h"
#include "table/units.h"

static bool is_any_cluster(const struct table *table)
{
    return true;
}

static bool has_automatic_timing(const struct table *table)
{
    return timing_is_auto(&table->settings);
}

static bool runs_bird(const struct table *table)
{
    return table->settings.bgp_as != 0;
}

static bool has_routed_vips(const struct table *table)
{
    return bgp_get_vip_families(table, SLOT_NONE) != 0;
}

static bool is_pair_without_arbiter(const struct table *table)
{
    int n_nodes = 0;

    FOR_EACH_NODE(slot, node, table) {
        if (node->witness) {
            return false;
        }
        n_nodes++;
    }
    return n_nodes == 2 && !arbiter_is_named(&table->settings);
}

static bool has_two_voters_and_no_arbiter(const struct table *table)
{
    return is_pair_without_arbiter(table) && !table->settings.pair_has_one_voter &&
           table->pair.arbiter[0] == '\0';
}

static bool has_three_nodes(const struct table *table)
{
    int n_nodes = 0;

    FOR_NODES(slot, table) {
        n_nodes++;
    }
    return n_nodes >= 3;
}

static bool draws_vips_back(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.failback > OWN_FAILBACK_NEVER) {
            return true;
        }
    }
    FOR_ALL(group, table->groups) {
        if (group->failback > OWN_FAILBACK_NEVER) {
            return true;
        }
    }
    return table->settings.failback_ms != 0 || table->settings.rebalance;
}

static bool has_service_with_backends_on_nodes(const struct table *table)
{
    uint64_t nodes = 0;

    FOR_NODES(slot, table) {
        nodes |= 1ull << slot;
    }
    FOR_FIRST(service, table->services, table->services_end) {
        if (resting_depends_on_nodes(table, service, nodes)) {
            return true;
        }
    }
    return false;
}

static bool has_units(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (units_follow_vip(table, vip)) {
            return true;
        }
    }
    return false;
}

static bool has_units_and_owner_checks(const struct table *table)
{
    return table->owner_checks != 0 && has_units(table);
}

static bool has_vip_that_can_move_early(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (early_move_suits_vip(table, vip) && (table_checks_of(table, vip) & table->required) != 0) {
            return true;
        }
    }
    return false;
}

static bool has_vip_that_is_only_translated(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (managed_is_vip_only_translated(table, vip)) {
            return true;
        }
    }
    return false;
}

static const char PATIENT_LEASE_EFFECT[] = "a pause of 0.3 s moves no exclusive VIP, but its failover takes "
                                           "half a second; a node with only stateless "
                                           "VIPs can fail over in 60 ms";

const struct changed_default CHANGED_DEFAULTS[] = {
    {"alarms", 0, 8, true, is_any_cluster,
     "notifications warn of every lasting problem, and /healthz fails while a held VIP is not served"},
    {"backend-redundancy", 0, 7, true, has_service_with_backends_on_nodes,
     "the redundancy is at risk, and a maintenance is refused, while one node has a service's last working "
     "backends"},
    {"bgp.as-path", 0, 6, true, has_routed_vips,
     "the new owner's route also wins after a second failure, but routers must accept 11 AS numbers"},
    {"bgp.extensions", 0, 6, true, runs_bird,
     "routes survive a router's graceful restart; the change resets the sessions"},
    {"bgp.port", 0, 6, true, runs_bird,
     "another BGP daemon can run on the nodes, but routers must accept the nodes' connections; the change "
     "resets the sessions"},
    {"bgp.table", 0, 6, true, runs_bird,
     "vipd's BIRD leaves the routes of another BIRD alone, but the main table has no routes to VIPs"},
    {"flap-damping", 0, 7, true, draws_vips_back,
     "a VIP stays where it works until a node whose link or check flaps has been stable for 10 to 20 s"},
    {"input-filter", 0, 9, true, has_vip_that_is_only_translated,
     "the author of a Kubernetes Service cannot expose the nodes' own servers, but a proxy that listens at a "
     "Service's address needs a pool with `vip: {ports: all}`"},
    {"min-lease", 0, 7, MIN_LEASE_TIMING, has_automatic_timing, PATIENT_LEASE_EFFECT},
    {"min-lease", 7, 8, MIN_LEASE_AUTO, has_automatic_timing, PATIENT_LEASE_EFFECT},
    {"move-on-refusal", 0, 9, true, has_vip_that_can_move_early,
     "a stateless VIP leaves a server that crashes or restarts at once, and its new clients are not refused"},
    {"pair-drain", 7, 8, true, has_two_voters_and_no_arbiter,
     "a drain makes the other node the only voter, so the drained host can be switched off"},
    {"pair-voters", 0, 6, true, is_pair_without_arbiter,
     "either node keeps its VIPs when the other fails, but automatic failover needs an arbiter"},
    {"unit-failure-expiry", 0, 8, 0, has_units,
     "a node on which a unit has failed counts for the redundancy, a drain tries it, and the failure is "
     "forgotten after that time"},
    {"unit-kill-after", 0, 8, 0, has_units_and_owner_checks,
     "a hung unit that has failed its check is killed, so its VIP does not wait for systemd's stop timeout"},
    {"restore-votes", 0, 8, true, has_three_nodes,
     "after a reboot while another node is away, all three vote again, so any two of them are a quorum"},
    {"when-free", 0, 6, true, is_any_cluster,
     "a new VIP whose address another host uses stays unheld, unless it is added with --when-free"},
};
const int CHANGED_DEFAULTS_N = LENGTH(CHANGED_DEFAULTS);

const struct attribute *defaults_get_setting(const struct changed_default *change)
{
    FOR_FIRST(setting, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        if (streq(setting->name, change->name)) {
            return setting;
        }
    }
    abort();
}

static bool is_change_of(const struct changed_default *change, const struct attribute *attribute)
{
    /* An attribute of another kind of object may have the same name. */
    return streq(change->name, attribute->name) && defaults_get_setting(change) == attribute;
}

const struct changed_default *defaults_find_change(const struct attribute *attribute)
{
    FOR_ALL(change, CHANGED_DEFAULTS) {
        if (is_change_of(change, attribute)) {
            return change;
        }
    }
    return NULL;
}

uint32_t defaults_get_value(const struct attribute *attribute, uint32_t format)
{
    FOR_ALL(change, CHANGED_DEFAULTS) {
        if (is_change_of(change, attribute) && format >= change->earlier_since && format < change->format) {
            return change->earlier_value;
        }
    }
    return attribute->standard;
}

bool defaults_can_store(const struct attribute *setting, const struct settings *settings, uint32_t format)
{
    if (setting->since > format) {
        return false;
    }
    return setting->standard_since <= format || attribute_get_number(setting, settings) != setting->standard;
}

void defaults_fill_missing(struct settings *settings, uint32_t format)
{
    FOR_FIRST(setting, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        /* The decoder has set the missing fields to zero. */
        bool is_always_zero = setting->standard == 0 && defaults_find_change(setting) == NULL;

        if (!is_always_zero && !defaults_can_store(setting, settings, format)) {
            attribute_set_number(setting, settings, defaults_get_value(setting, format));
        }
    }
}

void defaults_copy_missing(struct settings *to, const struct settings *from, uint32_t format)
{
    FOR_ALL(change, CHANGED_DEFAULTS) {
        const struct attribute *setting = defaults_get_setting(change);

        if (!defaults_can_store(setting, from, format)) {
            attribute_set_number(setting, to, attribute_get_number(setting, from));
        }
    }
}

void defaults_switch_format(struct table *table, uint32_t format)
{
    /* Earlier releases did not add a second voter to a pair, but they did not take one away either. */
    if (table->format < PAIR_FORMAT && __builtin_popcountll(table->voters) > 1) {
        table->settings.pair_has_one_voter = false;
    }
    if (table->format < ALERTS_FORMAT && format >= ALERTS_FORMAT) {
        table->alerts.first_entry = table->n_history;
    }
    arbiter_switch_format(table, format);
    table->format = format;
    defaults_fill_missing(&table->settings, format);
}
