/* Converts the daemon's rows to the structs of the decisions. See inspect.h. */

#include "kubernetes/control/inspect.h"

#include "base/buffer.h"
#include "kubernetes/client/daemon.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"

/* Small pages keep both the daemon's loop and this process's memory small. */
#define VIPS_PER_PAGE 250
/* A new or moving VIP is briefly without a holder. */
#define TROUBLE_MIN_MS 3000
#define ATTRIBUTES_MAX 64

/* Returns a reply that the leader has confirmed, or NULL. */
static struct vipd_reply *read_from_leader(const char *op, const json_t *args)
{
    struct vipd_reply *reply = daemon_read(op, args);

    if (reply != NULL && vipd_reply_local(reply)) {
        vipd_reply_free(reply);
        return NULL;
    }
    return reply;
}

static const struct vipd_value *get_rows(const struct vipd_reply *reply)
{
    return vipd_get(vipd_reply_result(reply), "rows");
}

static bool is_managed(const struct vipd_value *row)
{
    return streq(daemon_get_text(row, "managed_by"), MANAGER);
}

/* ---------------------------------------------------------------- Members */

static bool read_member(const struct vipd_value *row, struct member *ret)
{
    const char *status = daemon_get_text(row, "status");

    *ret = (struct member){
        .is_running = streq(status, "up") || streq(status, "draining") || streq(status, "drained"),
        .is_silent = vipd_bool(vipd_get(row, "silent"), streq(status, "unknown")),
        .is_removing = vipd_bool(vipd_get(row, "removing"), false),
        .is_witness = vipd_bool(vipd_get(row, "witness"), false),
    };
    TEXT_COPY(ret->name, daemon_get_text(row, "name"));
    TEXT_COPY(ret->public_key, daemon_get_text(row, "public_key"));
    return endpoint_parse(daemon_get_text(row, "address"), &ret->endpoint) == 0;
}

bool inspect_members(struct cluster *cluster, bool *ret_has_quorum)
{
    AUTO_REPLY struct vipd_reply *reply = daemon_read("node.list", NULL);

    cluster->n_members = 0;
    if (reply == NULL) {
        return false;
    }
    FOR_VALUES(row, get_rows(reply)) {
        if (cluster->n_members == NODES_MAX || !read_member(row, &cluster->members[cluster->n_members])) {
            return false;
        }
        cluster->n_members++;
    }
    *ret_has_quorum = !vipd_reply_local(reply);
    return cluster->n_members > 0;
}

/* Returns whether the member has its own address on this link. */
static bool read_link(const struct vipd_value *link, const struct member *member, struct networks *networks)
{
    struct prefix prefix;
    struct addr gateway;
    bool has_own_address = false;

    FOR_VALUES(item, vipd_get(link, "addresses")) {
        if (prefix_parse(vipd_text(item, ""), &prefix, NULL) == 0) {
            *MUST_APPEND(networks->prefixes, networks->n_prefixes) = prefix;
            has_own_address = has_own_address || addr_equal(&prefix.addr, &member->endpoint.addr);
        }
    }
    FOR_VALUES(item, vipd_get(link, "gateways")) {
        if (addr_parse(vipd_text(item, ""), &gateway) == 0) {
            *MUST_APPEND(networks->gateways, networks->n_gateways) = gateway;
        }
    }
    return has_own_address;
}

static void find_commonest_name(char names[][DEV_SIZE], size_t n_names, char ret[DEV_SIZE])
{
    size_t highest_count = 0;

    for (size_t i = 0; i < n_names; i++) {
        size_t count = 0;

        for (size_t other = 0; other < n_names; other++) {
            count += streq(names[i], names[other]);
        }
        if (names[i][0] != '\0' && count > highest_count) {
            highest_count = count;
            text_copy(ret, DEV_SIZE, names[i]);
        }
    }
}

bool inspect_networks(struct cluster *cluster)
{
    char interfaces[NODES_MAX][DEV_SIZE] = {{0}};

    cluster_clear_networks(cluster);
    for (size_t i = 0; i < cluster->n_members; i++) {
        AUTO_JSON json_t *args = json_pack("{s:s}", "name", cluster->members[i].name);
        AUTO_REPLY struct vipd_reply *reply = read_from_leader("node.show", args);

        if (reply == NULL) {
            return false;
        }
        FOR_VALUES(link, vipd_get(vipd_reply_result(reply), "links")) {
            if (read_link(link, &cluster->members[i], &cluster->networks)) {
                TEXT_COPY(interfaces[i], daemon_get_text(link, "name"));
            }
        }
    }
    find_commonest_name(interfaces, cluster->n_members, cluster->networks.interface);
    return true;
}

bool inspect_voters(unsigned *ret)
{
    AUTO_REPLY struct vipd_reply *reply = read_from_leader("settings", NULL);

    if (reply == NULL) {
        return false;
    }
    *ret = (unsigned)vipd_uint(vipd_get(vipd_get(vipd_reply_result(reply), "voters"), "count"), 0);
    return true;
}

/* ---------------------------------------------------------------- VIPs */

/* Describes the attributes that the library knows. */
struct attribute_list
{
    struct vipd_attribute items[ATTRIBUTES_MAX];
    unsigned n_items;
};

static void read_attributes(const struct vipd_value *row, const struct attribute_list *attributes,
                            struct cluster_vip *vip)
{
    for (unsigned i = 0; i < attributes->n_items; i++) {
        const struct vipd_attribute *attribute = &attributes->items[i];
        const struct vipd_value *value = vipd_get(row, attribute->key);

        if (attribute->kind == VIPD_ATTRIBUTE_FAILBACK && value == NULL) {
            value = vipd_get(row, "failback_ms");
        }
        vip->set_attributes |= (uint64_t)(value != NULL) << i;
        vip->false_attributes |= (uint64_t)!vipd_bool(value, true) << i;
    }
}

static void read_trouble(const struct vipd_value *row, struct cluster_vip *vip)
{
    const char *state = daemon_get_text(row, "state");
    bool is_unheld = streq(state, "unheld") || streq(state, "disabled");
    bool is_lasting = clock_wall_ms() - vipd_int(vipd_get(row, "state_since_ms"), 0) >= TROUBLE_MIN_MS;

    if ((is_unheld && is_lasting) || !vipd_bool(vipd_get(row, "reached"), true)) {
        vip->trouble = must_copy(vipd_text(vipd_get(row, "why"), "the VIP is not held"));
        vip->trouble_cause = must_copy(vipd_text(vipd_get(row, "cause"), state));
    }
}

/* read_trouble() must have been called. */
static enum vip_probe read_probe(const struct vipd_value *row, const struct cluster_vip *vip)
{
    const struct vipd_value *foreign = vipd_get(row, "foreign");
    const char *state = daemon_get_text(row, "state");

    if (streq(daemon_get_text(foreign, "outcome"), "taken")) {
        return vipd_bool(vipd_get(foreign, "answers_all"), false) ? VIP_PROBE_MET_PROXY : VIP_PROBE_MET_HOST;
    }
    if (streq(state, "held") || streq(state, "attaching") || vip->trouble != NULL) {
        return VIP_PROBE_PASSED;
    }
    return VIP_PROBE_PENDING;
}

static uint64_t find_failing_members(const struct cluster *cluster, const char *check_name)
{
    FOR_FIRST(check, cluster->checks, cluster->n_checks) {
        if (streq(check->name, check_name)) {
            return check->failing_members;
        }
    }
    return 0;
}

static void read_managed_vip(const struct cluster *cluster, const struct vipd_value *row,
                             struct cluster_vip *vip)
{
    char bytes[OPEN_PORTS_SIZE];
    struct buffer ports = buffer_from_array(bytes, sizeof bytes);

    FOR_VALUES(item, vipd_get(row, "nodes")) {
        int member = cluster_find_member(cluster, vipd_text(item, ""));
        vip->nodes |= member >= 0 ? UINT64_C(1) << member : 0;
    }
    FOR_VALUES(item, vipd_get(row, "ports")) {
        buffer_append(buffer_append_separator(&ports, ","), vipd_text(item, ""));
    }
    FOR_VALUES(item, vipd_get(row, "require")) {
        vip->checks_digest += cluster_digest_text(vipd_text(item, ""));
        vip->failing_members |= find_failing_members(cluster, vipd_text(item, ""));
    }
    vip->ports = must_copy(bytes);
    int owner = cluster_find_member(cluster, daemon_get_text(row, "owner"));
    if (owner >= 0 && streq(daemon_get_text(row, "state"), "held")) {
        vip->owner = UINT64_C(1) << owner;
    }
    vip->moved = vipd_uint(vipd_get(row, "moved"), 0);
    read_trouble(row, vip);
    vip->probe = read_probe(row, vip);
}

static void read_vip(struct cluster *cluster, const struct attribute_list *attributes,
                     const struct vipd_value *row)
{
    struct prefix address;

    /* No pool has a link-local address, which is printed with its interface. */
    if (prefix_parse(daemon_get_text(row, "address"), &address, NULL) != 0) {
        address = (struct prefix){0};
    }
    struct cluster_vip *vip = MUST_APPEND(cluster->vips, cluster->n_vips);
    TEXT_COPY(vip->name, daemon_get_text(row, "name"));
    vip->addr = address.addr;
    vip->is_managed = is_managed(row) && address.addr.family != 0;
    vip->is_stateless = vipd_bool(vipd_get(row, "stateless"), false);
    if (vip->is_managed) {
        read_managed_vip(cluster, row, vip);
        read_attributes(row, attributes, vip);
    }
}

static bool inspect_vips(struct cluster *cluster,
                         struct vipd_reply *(*read_page)(const char *op, const json_t *args))
{
    struct attribute_list attributes = {0};
    json_int_t after = -1;

    while (attributes.n_items < ATTRIBUTES_MAX &&
           vipd_attribute(attributes.n_items, &attributes.items[attributes.n_items])) {
        attributes.n_items++;
    }
    do {
        AUTO_JSON json_t *args = json_pack("{s:I, s:i}", "after", after, "max", VIPS_PER_PAGE);
        AUTO_REPLY struct vipd_reply *reply = read_page("vip.list", args);

        if (reply == NULL) {
            return false;
        }
        FOR_VALUES(row, get_rows(reply)) {
            read_vip(cluster, &attributes, row);
        }
        after = vipd_int(vipd_get(vipd_get(vipd_reply_result(reply), "next"), "after"), -1);
    } while (after >= 0);
    return true;
}

/* ---------------------------------------------------------------- Balancers and the check */

static struct addr find_address_of_vip(const struct cluster *cluster, const char *name)
{
    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        if (streq(vip->name, name)) {
            return vip->addr;
        }
    }
    return (struct addr){0};
}

static void read_balancer(const struct cluster *cluster, const struct vipd_value *row, struct balancer *ret)
{
    *ret = (struct balancer){
        .vip = find_address_of_vip(cluster, vipd_text(vipd_first(vipd_get(row, "vips")), "")),
        .transport = streq(daemon_get_text(row, "protocol"), "udp") ? TRANSPORT_UDP : TRANSPORT_TCP,
        .port = (uint16_t)vipd_uint(vipd_first(vipd_get(row, "ports")), 0),
        .check_port = (uint16_t)vipd_uint(vipd_get(vipd_get(row, "check"), "port"), 0),
        .is_sticky = streq(daemon_get_text(row, "sticky"), "client"),
        .is_managed = is_managed(row),
    };
    TEXT_COPY(ret->name, daemon_get_text(row, "name"));
    FOR_VALUES(item, vipd_get(row, "backends")) {
        struct endpoint backend = {.port = (uint16_t)vipd_uint(vipd_get(item, "port"), 0)};

        if (ret->n_backends < BACKENDS_MAX &&
            addr_parse(daemon_get_text(item, "address"), &backend.addr) == 0) {
            ret->backends[ret->n_backends++] = backend;
        }
    }
    FOR_VALUES(item, vipd_get(row, "allow")) {
        if (ret->n_sources < SERVICE_ALLOW_MAX &&
            prefix_parse(vipd_text(item, ""), &ret->sources[ret->n_sources], NULL) == 0) {
            ret->n_sources++;
        }
    }
}

static bool inspect_balancers(struct cluster *cluster)
{
    AUTO_REPLY struct vipd_reply *reply = read_from_leader("service.list", NULL);

    if (reply == NULL || vipd_count(get_rows(reply)) > SERVICES_MAX) {
        return false;
    }
    FOR_VALUES(row, get_rows(reply)) {
        read_balancer(cluster, row, MUST_APPEND(cluster->balancers, cluster->n_balancers));
    }
    return true;
}

static enum proxy_check read_proxy_check(const struct cluster *cluster, const struct vipd_value *row)
{
    if (!is_managed(row)) {
        return PROXY_CHECK_PRESENT;
    }
    if (vipd_count(vipd_get(row, "required_by")) == 0) {
        return PROXY_CHECK_UNUSED;
    }
    FOR_FIRST(member, cluster->members, cluster->n_members) {
        const char *result = daemon_get_text(vipd_get(row, "nodes"), member->name);

        if (streq(result, "passes")) {
            return PROXY_CHECK_PRESENT;
        }
    }
    return PROXY_CHECK_UNPASSED;
}

static struct cluster_check read_check(const struct cluster *cluster, const struct vipd_value *row)
{
    struct cluster_check check = {0};

    TEXT_COPY(check.name, daemon_get_text(row, "name"));
    for (size_t i = 0; i < cluster->n_members; i++) {
        if (!streq(daemon_get_text(vipd_get(row, "nodes"), cluster->members[i].name), "passes")) {
            check.failing_members |= UINT64_C(1) << i;
        }
    }
    return check;
}

static bool inspect_checks(struct cluster *cluster)
{
    AUTO_REPLY struct vipd_reply *reply = read_from_leader("check.list", NULL);

    if (reply == NULL) {
        return false;
    }
    cluster->proxy_check = PROXY_CHECK_ABSENT;
    cluster->n_checks = 0;
    FOR_VALUES(row, get_rows(reply)) {
        if (cluster->n_checks < countof(cluster->checks)) {
            cluster->checks[cluster->n_checks++] = read_check(cluster, row);
        }
        if (streq(daemon_get_text(row, "name"), PROXY_CHECK_NAME)) {
            cluster->proxy_check = read_proxy_check(cluster, row);
        }
    }
    return true;
}

bool inspect_objects(struct cluster *cluster)
{
    cluster_clear_objects(cluster);
    return inspect_checks(cluster) && inspect_vips(cluster, read_from_leader) && inspect_balancers(cluster);
}

bool inspect_local_vips(struct cluster *cluster)
{
    cluster_clear_objects(cluster);
    return inspect_vips(cluster, daemon_read);
}
