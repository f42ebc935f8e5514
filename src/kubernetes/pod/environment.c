/* Reads the environment variables. See environment.h. */

#include "kubernetes/pod/environment.h"

#include "kubernetes/decide/names.h"
#include "kubernetes/support/say.h"

static const char *get_variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "";
}

bool environment_read(struct environment *ret)
{
    struct environment environment = {
        .pod = get_variable("VIPD_POD_NAME"),
        .node = get_variable("VIPD_NODE_NAME"),
        .node_keys = get_variable("VIPD_NODE_KEYS"),
        .metrics_port = (uint16_t)strtoul(get_variable("VIPD_METRICS_PORT"), NULL, 10),
        .uses_host_daemon = streq(get_variable("VIPD_DAEMON"), "host"),
    };

    if (!object_is_name(environment.pod) || !object_is_name(environment.node) ||
        addr_parse(get_variable("VIPD_NODE_ADDRESS"), &environment.address) != 0) {
        say("VIPD_POD_NAME, VIPD_NODE_NAME or VIPD_NODE_ADDRESS is missing; this program runs only in the "
            "chart's pods");
        return false;
    }
    names_make_member_name(environment.node, environment.member);
    *ret = environment;
    return true;
}
