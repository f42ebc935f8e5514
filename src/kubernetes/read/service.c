/* Reads Services and their annotations. See service.h. */

#include "kubernetes/read/service.h"

#include "base/buffer.h"
#include "base/fnv.h"
#include "base/near.h"
#include "kubernetes/read/words.h"
#include "kubernetes/support/memory.h"

#define SERVICES_LISTED_MAX 32768
#define STATUS_ADDRESSES_MAX 256
#define SOURCES_MAX 64
#define POOL_NAME_MAX_LEN 253

/* Returns the first annotation that is set, among vipd's own and MetalLB's two names for it, or "". */
static const char *get_annotation_or_synonym(const json_t *json, const char *own, const char *metallb)
{
    static const char *const METALLB_PREFIXES[] = {"metallb.io/", "metallb.universe.tf/"};
    const char *value = object_get_annotation(json, own);

    FOR_ALL(prefix, METALLB_PREFIXES) {
        char name[WORD_SIZE];

        if (value[0] == '\0') {
            value = object_get_annotation(json, text_format(name, sizeof name, "%s%s", *prefix, metallb));
        }
    }
    return value;
}

static uint16_t get_port(const json_t *object, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(object, key));

    return number > 0 && number <= UINT16_MAX ? (uint16_t)number : 0;
}

int kube_port_compare(const void *a, const void *b)
{
    const struct kube_port *first = a;
    const struct kube_port *second = b;

    if (first->transport != second->transport) {
        return first->transport < second->transport ? -1 : 1;
    }
    return first->port - second->port;
}

static bool read_port(const json_t *json, struct kube_port *ret)
{
    const char *protocol = json_get_text(json, "protocol");

    *ret = (struct kube_port){.port = get_port(json, "port"), .node_port = get_port(json, "nodePort")};
    if (streq(protocol, "UDP")) {
        ret->transport = TRANSPORT_UDP;
    } else if (streq(protocol, "SCTP")) {
        ret->transport = TRANSPORT_SCTP;
    } else if (!streq(protocol, "TCP") && protocol[0] != '\0') {
        return false;
    }
    return ret->port != 0;
}

static bool read_ports(struct kube_service *service, const json_t *ports)
{
    service->ports = MUST_NEW(struct kube_port, json_array_size(ports));
    FOR_JSON(port, ports) {
        if (!read_port(port, &service->ports[service->n_ports++])) {
            return false;
        }
    }
    qsort(service->ports, service->n_ports, sizeof *service->ports, kube_port_compare);
    return service->n_ports > 0;
}

static bool read_families(struct kube_service *service, const json_t *spec)
{
    const json_t *families = json_object_get(spec, "ipFamilies");

    FOR_JSON(item, families) {
        const char *name = json_is_string(item) ? json_string_value(item) : "";
        if (!streq(name, "IPv4") && !streq(name, "IPv6")) {
            return false;
        }
        int family = streq(name, "IPv6");
        if (item == json_array_get(families, 0)) {
            service->primary_family = family;
        }
        service->has_family[family] = true;
    }
    service->has_family[service->primary_family] = true;
    service->is_one_family_enough = streq(json_get_text(spec, "ipFamilyPolicy"), "PreferDualStack");
    return true;
}

/* Returns NULL, or a message that the caller frees. */
static char *read_asked_addresses(struct kube_service *service, const char *list)
{
    char word[WORD_SIZE];
    struct addr addr;

    while (words_take_next(&list, ',', word)) {
        if (addr_parse(word, &addr) != 0) {
            return must_format("The Service asks for \"%s\", which is not an IP address", word);
        }
        if (!service->has_family[family_of(&addr)]) {
            return must_format("The Service asks for %s, but spec.ipFamilies lacks IPv%d", word, addr.family);
        }
        if (service->asked[family_of(&addr)].family != 0) {
            return must_format("The Service asks for more than one IPv%d address", addr.family);
        }
        service->asked[family_of(&addr)] = addr;
    }
    return NULL;
}

static void read_preferred_addresses(struct kube_service *service, const json_t *json)
{
    const char *list = object_get_annotation(json, "kube-vip.io/loadbalancerIPs");
    char word[WORD_SIZE];
    struct addr addr;

    while (words_take_next(&list, ',', word)) {
        if (addr_parse(word, &addr) == 0 && service->has_family[family_of(&addr)] &&
            service->asked[family_of(&addr)].family == 0) {
            service->preferred[family_of(&addr)] = addr;
        }
    }
}

static void read_request(struct kube_service *service, const json_t *json, const json_t *spec)
{
    const char *addresses = get_annotation_or_synonym(json, "vipd/addresses", "loadBalancerIPs");
    const char *pool = get_annotation_or_synonym(json, "vipd/pool", "address-pool");
    const char *share = get_annotation_or_synonym(json, "vipd/share", "allow-shared-ip");

    if (addresses[0] == '\0') {
        addresses = json_get_text(spec, "loadBalancerIP");
    }
    if (addresses[0] != '\0') {
        service->request_error = read_asked_addresses(service, addresses);
    }
    if (pool[0] != '\0') {
        service->pool = must_exist(strndup(pool, POOL_NAME_MAX_LEN + 1));
    }
    if (share[0] != '\0') {
        service->share_digest = fnv64_update(FNV64_OFFSET_BASIS, share, strlen(share)) | 1;
    }
}

/* Returns NULL, or a message that the caller frees. */
static char *find_unknown_annotation(const json_t *json)
{
    static const char PREFIX[] = "vipd/";
    static const char *const KNOWN[] = {"addresses", "balance", "pool", "share"};
    json_t *annotations = json_object_get(json_object_get(json, "metadata"), "annotations");
    char suggestion[NEAR_HINT_SIZE];
    const char *name;
    const json_t *value;

    json_object_foreach(annotations, name, value) {
        if (strncmp(name, PREFIX, strlen(PREFIX)) != 0) {
            continue;
        }
        const char *word = name + strlen(PREFIX);
        const char *nearest = near_name(word, KNOWN, countof(KNOWN));
        if (nearest == NULL || !streq(nearest, word)) {
            return must_format("The annotation %.100s is unknown, and has no effect%s", name,
                               near_hint(nearest, '"', suggestion));
        }
    }
    return NULL;
}

static void add_sources(struct kube_service *service, const char *list)
{
    char word[WORD_SIZE];
    struct prefix prefix;

    while (words_take_next(&list, ',', word)) {
        if (service->n_sources == SOURCES_MAX || prefix_parse(word, &prefix, NULL) != 0) {
            service->has_unusable_sources = true;
            return;
        }
        *MUST_APPEND(service->sources, service->n_sources) = prefix_network(prefix);
    }
}

static void read_sources(struct kube_service *service, const json_t *json, const json_t *spec)
{
    const json_t *ranges = json_object_get(spec, "loadBalancerSourceRanges");
    const char *annotation =
        object_get_annotation(json, "service.beta.kubernetes.io/load-balancer-source-ranges");

    FOR_JSON(range, ranges) {
        add_sources(service, json_is_string(range) ? json_string_value(range) : "");
    }
    if (json_array_size(ranges) == 0 && annotation[0] != '\0') {
        add_sources(service, annotation);
    }
}

static enum balance_wish read_balance_wish(const char *annotation)
{
    if (annotation[0] == '\0') {
        return BALANCE_AS_POOL;
    }
    if (streq(annotation, "true")) {
        return BALANCE_YES;
    }
    return streq(annotation, "false") ? BALANCE_NO : BALANCE_INVALID;
}

/* A status that cannot be read must not look like an empty one, because that would free its address. */
static bool read_status(struct kube_service *service, const json_t *status)
{
    const json_t *balancer = json_object_get(status, "loadBalancer");
    const json_t *ingress = json_object_get(balancer, "ingress");

    if (!json_is_absent(status) && !json_is_object(status)) {
        return false;
    }
    if (!json_is_absent(balancer) && !json_is_object(balancer)) {
        return false;
    }
    if (!json_is_absent(ingress) && !json_is_array(ingress)) {
        return false;
    }
    service->status = MUST_NEW(struct addr, MIN(json_array_size(ingress), STATUS_ADDRESSES_MAX));
    FOR_JSON(entry, ingress) {
        if (!json_is_object(entry)) {
            return false;
        }
        /* An entry may have only a host name. */
        if (service->n_status < STATUS_ADDRESSES_MAX &&
            addr_parse(json_get_text(entry, "ip"), &service->status[service->n_status]) == 0) {
            service->n_status++;
        }
    }
    return true;
}

/* kube-proxy's selector excludes these labels, whatever their values are. */
static const char *find_proxy_label(const json_t *json)
{
    static const char *const NAMES[] = {"service.kubernetes.io/service-proxy-name",
                                        "service.kubernetes.io/headless"};
    const json_t *labels = json_object_get(json_object_get(json, "metadata"), "labels");

    FOR_ALL(name, NAMES) {
        if (json_object_get(labels, *name) != NULL) {
            return *name;
        }
    }
    return NULL;
}

/* The API server can select Services by their type only since Kubernetes 1.31. */
static bool has_other_type(const json_t *json)
{
    const char *type = json_get_text(json_object_get(json, "spec"), "type");

    return type[0] != '\0' && !streq(type, "LoadBalancer");
}

static enum kube_class read_class(const json_t *spec)
{
    const char *class = json_get_text(spec, "loadBalancerClass");

    if (class[0] == '\0') {
        return KUBE_CLASS_NONE;
    }
    return streq(class, SERVICE_CLASS) ? KUBE_CLASS_VIPD : KUBE_CLASS_OTHER;
}

static uint64_t digest_selector(json_t *selector)
{
    uint64_t digest = 0;
    const char *key;
    const json_t *value;

    json_object_foreach(selector, key, value) {
        digest += object_digest_label(key, value);
    }
    return digest;
}

static bool read_service(struct object *object, const json_t *json)
{
    struct kube_service *service = (struct kube_service *)object;
    const json_t *spec = json_object_get(json, "spec");

    if (json_get_text(spec, "type")[0] == '\0' || !read_status(service, json_object_get(json, "status"))) {
        return false;
    }
    service->class = has_other_type(json) ? KUBE_CLASS_OTHER : read_class(spec);
    if (service->class == KUBE_CLASS_OTHER) {
        return true;
    }
    if (!read_families(service, spec) || !read_ports(service, json_object_get(spec, "ports"))) {
        return false;
    }
    read_request(service, json, spec);
    read_preferred_addresses(service, json);
    read_sources(service, json, spec);
    service->annotation_error = find_unknown_annotation(json);
    service->selector_digest = digest_selector(json_object_get(spec, "selector"));
    service->proxy_label = find_proxy_label(json);
    service->is_local = streq(json_get_text(spec, "externalTrafficPolicy"), "Local");
    service->is_sticky = streq(json_get_text(spec, "sessionAffinity"), "ClientIP");
    service->health_port = get_port(spec, "healthCheckNodePort");
    service->balance = read_balance_wish(object_get_annotation(json, "vipd/balance"));
    return true;
}

static void salvage_service(struct object *object, const json_t *json)
{
    struct kube_service *service = (struct kube_service *)object;
    const json_t *spec = json_object_get(json, "spec");

    service->class = read_class(spec);
    service->is_local = streq(json_get_text(spec, "externalTrafficPolicy"), "Local");
    read_request(service, json, spec);
    (void)read_status(service,
                      json_object_get(json, "status")); /* Without a status, the VIP's name counts. */
}

static void clear_service(struct object *object)
{
    struct kube_service *service = (struct kube_service *)object;

    free(service->ports);
    free(service->request_error);
    free(service->annotation_error);
    free(service->pool);
    free(service->sources);
    free(service->status);
}

const struct object_kind KUBE_SERVICE = {
    .name = "Service",
    .size = sizeof(struct kube_service),
    .n_max = SERVICES_LISTED_MAX,
    .read = read_service,
    .salvage = salvage_service,
    .is_irrelevant = has_other_type,
    .clear = clear_service,
};

bool service_is_for_vipd(const struct kube_service *service, bool is_class_only)
{
    return service->class == KUBE_CLASS_VIPD || (service->class == KUBE_CLASS_NONE && !is_class_only);
}
