/* Suggests the defaults of new clusters in `vipctl doctor`. See defaults.h. */

#include "api/problems/defaults.h"

#include "api/problems/finding.h"
#include "document/cluster_document.h"
#include "table/defaults.h"

static void suggest_new_default(const struct api_call *call, const struct changed_default *change)
{
    const struct attribute *setting = defaults_get_setting(change);
    const struct settings defaults = table_settings_default();
    char current[CLUSTER_VALUE_SIZE];
    char suggested[CLUSTER_VALUE_SIZE];

    cluster_value(call->table, NULL, setting, &call->table->settings, current);
    cluster_value(call->table, NULL, setting, &defaults, suggested);
    api_add_finding(
        call,
        api_format(call, "the setting %s is %s, as before vipd 0.%u; new clusters have %s", setting->name,
                   current, change->format, suggested),
        &(struct finding){
            .cause = PROBLEM_EARLIER_DEFAULT,
            .ok = true,
            .effect = api_format(call, "with %s=%s, %s", setting->name, suggested, change->effect),
            .command = api_format(call, "vipctl settings set %s=%s", setting->name, suggested),
        });
}

void api_add_earlier_default_findings(const struct api_call *call)
{
    const struct table *table = call->table;
    const struct settings defaults = table_settings_default();

    FOR_FIRST(change, CHANGED_DEFAULTS, CHANGED_DEFAULTS_N) {
        const struct attribute *setting = defaults_get_setting(change);
        bool has_earlier_value = attribute_get_number(setting, &table->settings) == change->earlier_value;

        if (has_earlier_value && defaults_can_store(setting, &defaults, table->format) &&
            change->affects(table)) {
            suggest_new_default(call, change);
        }
    }
}
