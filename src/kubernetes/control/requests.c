/* Builds requests. See requests.h. */

#include "kubernetes/control/requests.h"

#include "kubernetes/decide/vips.h"
#include "kubernetes/read/words.h"
#include "kubernetes/support/memory.h"
#include "vipd/client.h"

static json_t *list_members(const struct cluster *cluster, uint64_t members)
{
    json_t *names = must_exist(json_array());

    FOR_BITS(member, members) {
        json_array_append_new(names, json_string(cluster->members[member].name));
    }
    return names;
}

static json_t *list_ports(const char *text)
{
    json_t *ports = must_exist(json_array());
    char port[WORD_SIZE];

    while (words_take_next(&text, ',', port)) {
        json_array_append_new(ports, json_string(port));
    }
    return ports;
}

static json_t *describe_placement(const struct plan_input *input, const struct vip_change *change)
{
    json_t *attributes = must_exist(json_pack("{s:s, s:o, s:o}", "name", change->name, "nodes",
                                              list_members(input->cluster, change->nodes), "require",
                                              vips_list_checks(change->pool, input->has_kube_proxy)));

    if (change->ports != NULL) {
        json_object_set_new(attributes, "ports", list_ports(change->ports));
    }
    return attributes;
}

static json_t *copy_pool_attributes(const struct vip_change *change)
{
    json_t *attributes = must_exist(json_copy(change->pool->attributes));

    if (change->interface != NULL) {
        json_object_set_new(attributes, "dev", json_string(change->interface));
    }
    return attributes;
}

json_t *requests_describe_new_vip(const struct plan_input *input, const struct vip_change *change)
{
    json_t *vip = copy_pool_attributes(change);

    json_object_update_new(vip, describe_placement(input, change));
    json_object_set_new(vip, "address", json_string(PREFIX_TEXT(&change->address)));
    json_object_set_new(vip, "managed-by", json_string(MANAGER));
    return vip;
}

static json_t *make_vip_set(const struct vip_change *change, json_t *attributes)
{
    return must_exist(json_pack("{s:[s], s:o}", "vips", ADDR_TEXT(&change->address.addr), "set", attributes));
}

json_t *requests_change_vip(const struct plan_input *input, const struct vip_change *change)
{
    if (change->pool == NULL) {
        return make_vip_set(
            change, must_exist(json_pack("{s:o}", "nodes", list_members(input->cluster, change->nodes))));
    }
    return make_vip_set(change, describe_placement(input, change));
}

/* An administrator's `vip disable` and `vip move` last, and the plan has its own changes for the others. */
static bool is_reset_with_pool(const char *name)
{
    static const char *const KEPT[] = {"name",       "nodes",   "ports", "require",
                                       "managed-by", "enabled", "pinned"};

    FOR_ALL(kept, KEPT) {
        if (streq(*kept, name)) {
            return false;
        }
    }
    return true;
}

/* Returns the default of an attribute that does not have it, or NULL if that is not known. */
static json_t *make_default(const struct vipd_attribute *attribute, bool is_false)
{
    if (streq(attribute->name, "vmac")) {
        return json_false();
    }
    if (streq(attribute->name, "conflict")) {
        return json_string("defend");
    }
    switch (attribute->kind) {
    case VIPD_ATTRIBUTE_BOOL:
        return json_boolean(is_false);
    case VIPD_ATTRIBUTE_TEXT:
        return json_string("");
    case VIPD_ATTRIBUTE_NAMES:
    case VIPD_ATTRIBUTE_STRINGS:
        return json_array();
    case VIPD_ATTRIBUTE_WEIGHTS:
    case VIPD_ATTRIBUTE_HOOKS:
        return json_object();
    case VIPD_ATTRIBUTE_FAILBACK:
        return json_string("default");
    case VIPD_ATTRIBUTE_WORD:
    case VIPD_ATTRIBUTE_NUMBER:
    case VIPD_ATTRIBUTE_TIME:
        break;
    }
    return NULL;
}

json_t *requests_update_vip(const struct vip_change *change)
{
    json_t *attributes = copy_pool_attributes(change);
    struct vipd_attribute attribute;

    FOR_BITS(index, change->vip->set_attributes) {
        if (!vipd_attribute((unsigned)index, &attribute) || !is_reset_with_pool(attribute.name)) {
            continue;
        }
        if (json_is_absent(json_object_get(attributes, attribute.name)) &&
            json_is_absent(json_object_get(attributes, attribute.key))) {
            json_object_set_new(attributes, attribute.name,
                                make_default(&attribute, has_bit(change->vip->false_attributes, index)));
        }
    }
    return make_vip_set(change, attributes);
}

json_t *requests_define_balancer(const struct balancer_change *change)
{
    const struct balancer *balancer = &change->balancer;
    bool is_udp = balancer->transport == TRANSPORT_UDP;
    AUTO_FREE char *port = must_format("%u/%s", balancer->port, is_udp ? "udp" : "tcp");
    json_t *backends = must_exist(json_array());
    json_t *sources = must_exist(json_array());

    FOR_FIRST(backend, balancer->backends, balancer->n_backends) {
        json_array_append_new(backends, json_string(ENDPOINT_TEXT(backend)));
    }
    FOR_FIRST(source, balancer->sources, balancer->n_sources) {
        json_array_append_new(sources, json_string(PREFIX_TEXT(source)));
    }
    if (balancer->n_sources == 0) {
        json_array_append_new(sources, json_string("all"));
    }
    /* With `keep`, a terminating pod finishes its connections, but a UDP flow would stay with a dead node. */
    json_t *attributes =
        json_pack("{s:[s], s:[s], s:o, s:o, s:s, s:s, s:s}", "vips", ADDR_TEXT(&balancer->vip), "ports", port,
                  "to", backends, "allow", sources, "sticky", balancer->is_sticky ? "client" : "none",
                  "on-fail", is_udp ? "reset" : "keep", "managed-by", MANAGER);
    json_object_update_new(must_exist(attributes), json_pack("{s:s, s:i, s:s}", "http", "/healthz", "port",
                                                             balancer->check_port, "every", "200ms"));
    return must_exist(json_pack("{s:s, s:o}", "name", balancer->name, "set", attributes));
}

json_t *requests_add_proxy_check(void)
{
    /* kube-proxy's rules outlast its restart, so the check fails only after 30 s. */
    return must_exist(json_pack("{s:s, s:{s:s, s:i, s:i, s:i, s:s}}", "name", PROXY_CHECK_NAME, "check",
                                "http", "http://127.0.0.1:10256/healthz", "every_ms", 1000, "fall", 31,
                                "rise", 1, "managed-by", MANAGER));
}

json_t *requests_patch_status(const struct status_change *change)
{
    json_t *ingress = must_exist(json_array());

    FOR_FIRST(addr, change->addresses, change->n_addresses) {
        json_array_append_new(ingress, json_pack("{s:s, s:s}", "ip", ADDR_TEXT(addr), "ipMode", "VIP"));
    }
    return must_exist(json_pack("{s:{s:s}, s:{s:{s:o}}}", "metadata", "resourceVersion",
                                change->service->object.version, "status", "loadBalancer", "ingress",
                                ingress));
}
