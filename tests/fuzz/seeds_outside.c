/* What comes from clients, from others in the network and from the node's file. */

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/unit_message.h"
#include "seeds.h"
#include "wire/arp_nd.h"
#include "wire/heartbeat.h"
#include "wire/control.h"

#define ARENA ((size_t)1 << 16)

/* ------------------------------------------------------------------ units */

static void seed_unit_message(void)
{
    static const struct unit_message ORDERS = {
        .version = UNIT_MESSAGE_VERSION,
        .n_items = 2,
        .generation = 7,
        .lease_end_ns = 5000000000,
        .items = {{.name = "app.service", .order = UNIT_ORDER_RUN}, {.name = "srv-a\\x2db.mount", .order = UNIT_ORDER_STOP}},
    };

    seed("unit_message", "orders", &ORDERS, unit_message_get_size(&ORDERS));

    static const char COMMAND_LINE[] = "python3.11 -W ignore \"/opt/my tools/docker-compose\" up";
    seed("unit_message", "command-line", COMMAND_LINE, strlen(COMMAND_LINE));
}

/* ------------------------------------------------------------------ control */

/* Frees the bytes; `skip` of them are no part of the seed. */
static void seed_and_free(const char *target, const char *name, void *bytes, size_t skip, size_t len)
{
    seed(target, name, (uint8_t *)bytes + skip, len - skip);
    free(bytes);
}

/* One of each type, below each other as deep as may be. */
static struct value *some_tree(struct value_arena *arena, int depth)
{
    struct value *map = value_map(arena), *list = value_array(arena);

    value_push(arena, list, value_nil(arena));
    value_push(arena, list, value_bool(arena, true));
    value_push(arena, list, value_int(arena, -129));
    value_push(arena, list, value_uint(arena, UINT64_MAX));
    value_push(arena, list, value_string(arena, "10.0.0.50/24"));
    if (depth >= 4) {
        value_push(arena, list, some_tree(arena, depth - 2));
    }
    value_put(arena, map, "list", list);
    value_put_uint(arena, map, "n", (uint64_t)depth);
    return map;
}

static void values(void)
{
    struct value_arena arena;
    void *bytes;
    size_t len;

    value_arena_init(&arena, ARENA);
    seed_need(value_encode(some_tree(&arena, 2), 0, ARENA, &bytes, &len) == 0, "a tree");
    seed_and_free("value", "each-type", bytes, 0, len);
    seed_need(value_encode(some_tree(&arena, VALUE_DEPTH_MAX), 0, ARENA, &bytes, &len) == 0, "a deep tree");
    seed_and_free("value", "deep", bytes, 0, len);
    seed_need(!value_failed(&arena), "the arena is too small");
    value_arena_close(&arena);
}

static void request(const char *name, const struct control_request *what)
{
    void *bytes;
    size_t len;

    seed_need(control_request_encode(what, &bytes, &len) == 0, name);
    seed_and_free("control", name, bytes, CONTROL_FRAME_SIZE, len);
}

static void reply(const char *name, const struct control_reply *what)
{
    void *bytes;
    size_t len;

    seed_need(control_reply_encode(what, &bytes, &len) == 0, name);
    seed_and_free("control", name, bytes, CONTROL_FRAME_SIZE, len);
}

static void control(void)
{
    struct value_arena arena;

    value_arena_init(&arena, ARENA);
    struct value *tree = some_tree(&arena, 4);
    request("request", &(struct control_request){.op = "status"});
    request("request-args", &(struct control_request){.id = UINT64_MAX, .op = "vip.add", .args = tree, .force = true,
                                                      .dry_run = true, .timeout_ms = 30000});
    reply("reply", &(struct control_reply){.code = CONTROL_DONE, .index = 70000, .result = tree});
    reply("reply-error", &(struct control_reply){.code = CONTROL_UNSAFE, .error = "a would hold nothing",
                                                 .hint = "--force", .retry = true, .local = true});
    seed_need(!value_failed(&arena), "the arena is too small");
    value_arena_close(&arena);
}

/* ------------------------------------------------------------------ ARP and ND */

/* Puts an 802.1Q tag behind the Ethernet addresses. */
static size_t tagged(uint8_t *frame, size_t len)
{
    memmove(frame + 16, frame + 12, len - 12);
    memcpy(frame + 12, (const uint8_t[]){0x81, 0x00, 0x00, 0x0a}, 4);
    return len + 4;
}

static void seed_beacon(const char *name, const struct addr *addr)
{
    static const uint8_t SENDER[ARP_ND_MAC_SIZE] = {2, 0, 0, 0, 0, 1};
    const struct beacon beacon = {.is_bid = true, .applied = 300, .report.held = {.n_bytes = 2, .bytes = {1, 4}}};
    uint8_t frame[ARP_ND_LONG_FRAME_MAX];
    uint8_t bytes[BEACON_BYTES_MAX];
    size_t len = arp_nd_build_question(frame, SENDER, addr, addr);

    arp_nd_mark_probe(frame, false);
    seed("arp_nd", name, frame, arp_nd_attach_payload(frame, len, bytes, beacon_encode(&beacon, bytes)));
}

static void arp_nd(void)
{
    static const uint8_t MAC[ARP_ND_MAC_SIZE] = {2, 0, 0, 0, 0, 1};
    const struct addr v4 = seed_prefix("10.0.0.50").addr, v6 = seed_prefix("2001:db8::50").addr;
    uint8_t frame[ARP_ND_FRAME_MAX + 8];
    size_t len = arp_nd_build_arp(frame, MAC, &v4, false);

    seed_beacon("arp-beacon", &v4);
    seed_beacon("ns-beacon", &v6);
    seed("arp_nd", "arp-request", frame, len);
    memset(frame + 28, 0, 4); /* no sender: a probe */
    seed("arp_nd", "arp-probe", frame, len);
    seed("arp_nd", "arp-reply", frame, arp_nd_build_arp(frame, MAC, &v4, true));
    len = arp_nd_build_na(frame, MAC, &v6, true);
    seed("arp_nd", "na", frame, len);
    frame[19] = 28; /* the end of the message is within its option */
    seed("arp_nd", "na-option-cut", frame, len - 4);
    frame[19] = 32;
    frame[54] = 135; /* with a wrong checksum, which the target mends; the option becomes a source's */
    frame[78] = 1;
    seed("arp_nd", "ns", frame, len);
    memset(frame + 22, 0, 16); /* from nobody to the group of the address: duplicate address detection */
    memcpy(frame + 38, (const uint8_t[]){0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, 0, 0, 0x50}, 16);
    frame[19] = 24;
    seed("arp_nd", "ns-detection", frame, len - 8);
    len = tagged(frame, arp_nd_build_na(frame, MAC, &v6, false));
    seed("arp_nd", "na-tagged", frame, len);
    seed("arp_nd", "na-tagged-twice", frame, tagged(frame, len));
}

/* ------------------------------------------------------------------ configuration */

static void text(const char *name, const char *yaml)
{
    seed("config", name, yaml, strlen(yaml));
}

static void config(void)
{
    text("least", "cluster: prod\nnode: a\nlisten: 10.1.0.1:7400\ndata: /var/lib/vipd\npeers: {a: 10.1.0.1:7400}\n");
    text("all", "# every key\n"
                "cluster: prod\n"
                "node: b\n"
                "listen: \"[2001:db8::2]:7400\"\n"
                "data: /var/lib/vipd\n"
                "key-file: /key\n"
                "peers:\n"
                "  a: 10.1.0.1:7400\n"
                "  b: '[2001:db8::2]:7400'\n"
                "interfaces: [eth0, eth1.10]\n"
                "control: /run/vipd/control.sock\n"
                "witness: false\n"
                "timing: {interval: 100ms, suspect: 400ms, promise: 1s, margin: 5ms, election: 600ms}\n"
                "fence: addresses\n"
                "log: trace\n");
    text("wrong", "clutser: prod\nnode:\nlisten: [2001:db8::2]:7400\ninterfaces:\n  - \"eth\\u20ac\"\n  - ~\n");
    text("key-open", "cluster: p\nnode: a\nlisten: 10.1.0.1:1\ndata: /d\nkey-file: /open\npeers: {a: 10.1.0.1:1}\n");
    text("not-taken", "cluster: &x prod\nnode: *x\ndata: !!str /d\n<<: {a: b}\n---\njoin: |\n  a\n");
}

/* Sections of the cluster's document, and what people write by mistake. */
static void document(void)
{
    static const char VIPS[] = "checks:\n  disk: {file: /run/ok, weight: 20, scope: node}\n"
                               "  haproxy: {http: \"http://127.0.0.1:8404/healthz\", every: 1s, timeout: 500ms, fall: 4, rise: 1}\n"
                               "groups:\n  web: {prefer: {b: 50, a: 100}, failback: never, hooks: {after-take: up}}\n"
                               "vips:\n  web-v4: {address: 10.0.0.50/24, dev: eth0, group: web, require: [haproxy]}\n"
                               "  db: {address: 10.0.0.60/24, nodes: [a, b], apart-from: [web-v4], reset-connections: false,\n"
                               "       hooks: {before-release: {run: leave.sh, timeout: 200ms}}}\n"
                               "  \"fd00::61\": {address: \"fd00::61/64\", enabled: false, probe: false, conflict: yield}\n";
    static const char SERVICES[] = "vips: {w: {address: 10.0.0.50/24}}\nservices:\n"
                                   "  web: {vips: w, ports: [443], to: {\"10.0.0.11:8443\": {}, \"10.0.0.12:8443\": {weight: 50}},\n"
                                   "        on-fail: keep, check: {http: /healthz, every: 500ms, fall: 5}}\n"
                                   "notifications:\n  ops: {mail: [ops@example.com], when: warning}\n";
    static const char SETTINGS[] = "settings: {failback: after 10m, announce: {count: 7, interval: 250ms, refresh: 0s}, hold-down: {after: 2, max: 1h}}\n"
                                   "voters: {count: 5}\nnodes: {a: {capacity: 200}}\n";
    static const char WRONG[] = "vips:\n  a: {address: 10.0.0.5, hooks: {after-take: ../x}}\n  b: {addres: [1, 2]}\nvip: ~\n";

    seed("document", "vips", VIPS, sizeof VIPS - 1);
    seed("document", "services", SERVICES, sizeof SERVICES - 1);
    seed("document", "settings", SETTINGS, sizeof SETTINGS - 1);
    seed("document", "wrong", WRONG, sizeof WRONG - 1);
}

/* Small texts: the first line of a server that is checked, lines of BIRD, and files of keys. */
static void lines(void)
{
    static const char KEYS[] = "\xef\xbb\xbf# two keys\r\n 00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF \r\n"
                               "ff112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";
    static const char BIRD_UP[] = "1002-neighbor1  BGP        ---        up     10:18:05.899  Established   ";
    static const char BIRD_REFUSED[] = " neighbor2  BGP        ---        start  10:18:05.899  Active        Socket: Connection refused";
    static const char BIRD_STATUS[] = "8002 bird.conf:1:2 syntax error\n1020-bfd1:\n 10.1.0.1  eth0  Up\n0000 \n"
                                      "1002-neighbor1  BGP  ---  up  10:18:05.899  Established\n1006-  Neighbor AS: 65001\n"
                                      "   Source address: 10.1.0.2\n   Neighbor graceful restart active\n   Channel ipv4\n"
                                      "   State: UP\n   Routes: 0 imported, 5 exported\n0000 \n";
    static const char COMMUNITIES[] = "65000:100,4200000000:1:2,no-export,no-advertise";
    static const char PORTS[] = "80,443/tcp,53/udp,10000-20000/sctp";
    static const char WIDE[] = "\xff\xfe" "0\0" "0\0" "\n\0";

    static const char SECRETS[] = "xjoin vipd1:AAAA-_ \"https://user:pass@host:81/a?b#c\" http://host:9093/api/v2/alerts";

    seed("secret", "each", SECRETS, sizeof SECRETS - 1);
    seed("http_status", "ok", "HTTP/1.1 200 OK", 15);
    seed("http_status", "short", "HTTP/1.0 404", 12);
    seed("dns_reply", "nxdomain", "\x12\x34\x81\x83\0\1\0\0\0\0\0\0\1a\4test\0\0\1\0\1", 24);
    seed("dns_reply", "refused", "\x12\x34\x81\x05\0\0\0\0\0\0\0\0", 12);
    seed("ip_fragment", "udp", (const uint8_t[201]){69, 0x45, 0, 0, 200, [10] = 17}, 201);
    seed("ip_fragment", "ipv6", (const uint8_t[201]){81, 0x60, 0, 0, 0, 0, 160, 17}, 201);
    seed("ip_fragment", "later", (const uint8_t[201]){100, 0x46, 0, 0, 200, 0, 0, 0x20, 9, 0, 17}, 201);
    seed_unit_message();
    seed("bird", "up", BIRD_UP, sizeof BIRD_UP - 1);
    seed("bird", "refused", BIRD_REFUSED, sizeof BIRD_REFUSED - 1);
    seed("bird", "status", BIRD_STATUS, sizeof BIRD_STATUS - 1);
    seed("community", "list", COMMUNITIES, sizeof COMMUNITIES - 1);
    seed("open_ports", "list", PORTS, sizeof PORTS - 1);
    seed("key_text", "two", KEYS, sizeof KEYS - 1);
    seed("key_text", "wide", WIDE, sizeof WIDE - 1);
}

static void route(void)
{
    static const char ROUTES[] = "default via 10.0.0.1,src 10.0.0.9 to 192.0.2.0/24 nexthop via 10.0.0.1 weight 2 nexthop dev eth1 onlink table 100 metric 5,"
                                 "blackhole 2001:db8::/32 scope host mtu 1400";
    static const char RULES[] = "not from 10.0.0.0/8 fwmark 0x10/0xff iif eth0 lookup main,to fd00::/64 ipproto udp sport 10-20 priority 7 prohibit";

    seed("route", "routes", ROUTES, sizeof ROUTES - 1);
    seed("route", "rules", RULES, sizeof RULES - 1);
}

/* ------------------------------------------------------------------ configurations of others */

static void import(void)
{
    static const char INCLUDES[] = "include x\n@a $P=1\n@^a $P=2\n\0"
                                   "vrrp_instance V { priority 10$P \n virtual_ipaddress {\n 10.0.0.1/24 dev eth0 label eth0:1\n }\n}\n";
    static const char REPEATS[] = "$VI= \\\n vrrp_instance V${N} { \\\n state MASTER \\\n virtual_ipaddress { \\\n 10.0.${N}.1 \\\n } \\\n }\n"
                                  "~SEQ(N, 1, 3) $VI\n~LST({N}, {7}, {8}) $VI\n";
    static const char TRACKS[] = "vrrp_script c { script \"killall -0 haproxy\" interval 2 weight 2 }\nvrrp_sync_group G { group { A B } }\n"
                                 "vrrp_instance A { interface eth0 priority 101\n track_script { c }\n virtual_ipaddress { 10.0.0.1 }\n notify /x.sh\n}\n"
                                 "vrrp_instance B { nopreempt\n virtual_ipaddress_excluded { fd00::1/64 }\n}\n";

    static const char CIB[] = "<cib><configuration><nodes><node uname=\"a\"/></nodes><resources><group id=\"g\"><primitive id=\"v\" class=\"ocf\" provider=\"heartbeat\" type=\"IPaddr2\"><instance_attributes><nvpair name=\"ip\" value=\"10.0.0.1\"/><nvpair name=\"cidr_netmask\" value=\"24\"/></instance_attributes></primitive></group></resources><constraints><rsc_location rsc=\"g\" node=\"a\" score=\"-INFINITY\"/></constraints></configuration></cib>\n";
    static const char PCS[] = "Pacemaker Nodes:\n a b\nResources:\n Group: g\n  Resource: v (class=ocf provider=heartbeat type=IPaddr2)\n   Attributes: ip=10.0.0.1 cidr_netmask=24\nLocation Constraints:\n  resource 'v' prefers node 'a' with score 5\nColocation Constraints:\n  v with w (score:-INFINITY)\n";
    static const char CTDB[] = "10.0.0.1/24 eth0\n10.0.0.2/24 eth0,eth1\n\0" "192.168.0.1\n192.168.0.2\n";

    static const char SERVERS[] = "@a vrrp_instance V {\ninterface e\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.5/24\n}\n}\n"
                                  "virtual_server_group G {\nfwmark 3\n10.0.0.5 0\n10.0.0.5-6 80\n}\n"
                                  "virtual_server group G {\nlb_kind DR\nreal_server 10.0.0.1 80 {\nlvs_method NAT\nTCP_CHECK {\n}\n}\nreal_server 10.0.0.2 80 {\n}\n}\n"
                                  "virtual_server 10.0.0.5 81 {\nprotocol TCP\nreal_server 10.0.0.1 81 {\nnotify_down x\nMISC_CHECK {\nmisc_path \"[[ -e a ]]\"\n}\n}\n}\n\0"
                                  "virtual_server 10.0.0.5 81 {\nprotocol TCP\nreal_server 10.0.0.2 81 {\nnotify_down x\nMISC_CHECK {\nmisc_path b\n}\n}\n}\n";

    static const char KUBE_VIP[] = "env:\n- name: vip_interface\n  value: eth0 # x\n- {name: port, value: \"6443\"}\n- name: address\n  value: '10.0.0.5,fd00::5'\n- name: svc_enable\n  value: \"true\"\n\0"
                                   "{\"name\": \"vip_arp\",\n\"value\": \"true\"},\n{\"name\": \"vip_address\",\n\"value\": \"10.0.0.5\"}\n";

    seed("import", "cib", CIB, sizeof CIB - 1);
    seed("import", "pcs", PCS, sizeof PCS - 1);
    seed("import", "ctdb", CTDB, sizeof CTDB - 1);
    seed("import", "includes", INCLUDES, sizeof INCLUDES - 1);
    seed("import", "repeats", REPEATS, sizeof REPEATS - 1);
    seed("import", "tracks", TRACKS, sizeof TRACKS - 1);
    seed("import", "servers", SERVERS, sizeof SERVERS - 1);
    seed("import", "kube-vip", KUBE_VIP, sizeof KUBE_VIP - 1);
}

void seeds_outside(void)
{
    import();
    document();
    lines();
    route();
    values();
    control();
    arp_nd();
    config();
}
