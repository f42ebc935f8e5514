#include "base/retired_setting.h"

#include <string.h>

const struct retired_setting RETIRED_SETTINGS[RETIRED_SETTINGS_N] = {
    {"alarms", "alarms", "notifications warn of every lasting problem"},
    {"backend-redundancy", "backend_redundancy", "the redundancy counts the backends of services"},
    {"flap-damping", "flap_damping", "a VIP returns to a flapping node only when that node is stable"},
    {"input-filter", "input_filter", "a Kubernetes Service does not lead to the nodes' own servers"},
    {"long-lease", "long_lease_ms", "with three or more voters, an exclusive VIP needs a quorum"},
    {"move-on-refusal", "move_on_refusal", "a refused client starts the checks of a stateless VIP"},
    {"pair-drain", "pair_drain", "a drain in a pair without an arbiter makes the other node the only voter"},
    {"restore-votes", "restore_votes", "a cluster returns to three voters while one node is away"},
    {"when-free", "when_free", "only --when-free lets a new VIP take over another host's address"},
};

const struct retired_setting *retired_setting_find(const char *name)
{
    for (int i = 0; i < RETIRED_SETTINGS_N; i++) {
        const struct retired_setting *setting = &RETIRED_SETTINGS[i];

        if (strcmp(name, setting->name) == 0 || strcmp(name, setting->key) == 0) {
            return setting;
        }
    }
    return NULL;
}
