/* The replicated table: VIPs, their attributes and groups. */

#include "table_bed.h"

static struct vip_spec specs[VIPS_MAX];

/* ------------------------------------------------------------------ founding */

static void a_virtual_mac_address_is_one_vips(void **state)
{
    struct vip_spec web = spec_of("10.1.0.50/24"), other = spec_of("10.1.1.50/24"), six = spec_of("fd00::32/64"), zero = spec_of("10.1.1.0/16");

    web.settings.vmac = VMAC_FROM_ADDRESS;
    other.settings.vmac = 50;
    six.settings.vmac = 50;
    zero.settings.vmac = VMAC_FROM_ADDRESS;
    assert_int_equal(add_spec(&web), OUTCOME_DONE);
    assert_int_equal(add_spec(&other), OUTCOME_CONFLICT);
    strcpy(other.settings.dev, "eth1"); /* the first one may be there, too */
    assert_int_equal(add_spec(&other), OUTCOME_CONFLICT);
    other.settings.vmac = 51;
    assert_int_equal(add_spec(&other), OUTCOME_DONE);
    assert_int_equal(add_spec(&six), OUTCOME_DONE); /* 00:00:5e:00:02:32 */
    assert_int_equal(add_spec(&zero), OUTCOME_INVALID);
}

static void a_virtual_mac_address_has_many_spellings(void **state)
{
    static const struct
    {
        const char *text;
        int vmac; /* -1: refused */
    } cases[] = {{"yes", VMAC_FROM_ADDRESS}, {"true", VMAC_FROM_ADDRESS}, {"no", 0}, {"none", 0}, {"", 0}, {"51", 51}, {"255", 255}, {"0", -1}, {"256", -1},
                 {"00:00:5e:00:01:33", 51}, {"00:00:5E:00:02:ff", 255}, {"00:00:5e:00:01:", -1}, {"00:00:5e:00:01:333", -1}, {"02:00:00:00:00:01", -1},
                 {"-1", -1}, {"5x", -1}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint16_t vmac = 7;
        bool good = vmac_parse(cases[i].text, &vmac);

        if (good != (cases[i].vmac >= 0) || (good && vmac != cases[i].vmac)) {
            fail_msg("%s: %d", cases[i].text, vmac);
        }
    }
}

/* ------------------------------------------------------------------ VIPs */

static void new_vips_get_their_owners_only_in_the_table_of_the_plan(void **state)
{
    struct command command = command_of(COMMAND_VIP_ADD);
    const uint8_t owners[] = {2, 0, UINT8_MAX};

    specs[0] = spec_of("10.0.0.50/24");
    specs[1] = spec_of("10.0.0.51/24");
    specs[2] = spec_of("10.0.0.52/24");
    command.vip_add.vips = specs;
    command.vip_add.n_vips = command.vip_add.n_owners = 3;
    command.vip_add.planned = table.changed;
    memcpy(command.vip_add.owners, owners, sizeof owners);
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.vips[0].owner == 1 && table.vips[0].fresh && table.vips[0].prev == SLOT_NONE);
    assert_true(table.vips[1].owner == SLOT_NONE && table.vips[2].owner == SLOT_NONE);

    specs[0] = spec_of("10.0.0.53/24");
    command.vip_add.n_vips = 1;
    command.request = 0;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.vips[3].used && table.vips[3].owner == SLOT_NONE);
}

static void found_by_name_and_address(void **state)
{
    struct vip_spec spec = spec_of("2001:db8::50/64");
    struct addr addr;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add_spec(&spec), OUTCOME_DONE);
    assert_string_equal(table.vips[1].name, "2001:db8::50");
    assert_int_equal(table_vip_find(&table, "web"), 0);
    assert_int_equal(table_vip_find(&table, "10.0.0.50"), 0);
    assert_int_equal(table_vip_find(&table, "2001:0db8::0050"), 1);
    assert_int_equal(table_vip_by_name(&table, "10.0.0.50"), SLOT_NONE);
    assert_int_equal(table_vip_find(&table, "Web"), SLOT_NONE);
    assert_int_equal(addr_parse("2001:db8::50", &addr), 0);
    assert_int_equal(table_vip_by_addr(&table, &addr), 1);
    assert_true(table.n_vips == 2 && table.vips_end == 2);
    assert_int_equal(table.vips[1].reason, REASON_NEW);
    assert_int_equal(last_history()->kind, HISTORY_VIP_ADD);
    assert_string_equal(last_history()->subject, "2001:db8::50");
}

static void refused_vips(void **state)
{
    struct vip_spec spec;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_void(add("web", "10.0.0.51/24"), OUTCOME_CONFLICT);
    assert_string_equal(outcome.detail, "the name web is in use by VIP 10.0.0.50");
    assert_void(add("web2", "10.0.0.50/32"), OUTCOME_CONFLICT);
    assert_string_equal(outcome.detail, "10.0.0.50 is the address of VIP web");
    assert_void(add("x", "10.9.0.2/24"), OUTCOME_CONFLICT);
    assert_string_equal(outcome.detail, "10.9.0.2 is already an address of node b");
    struct link *link = &table.nodes[2].links[0]; /* not where it listens, but it has it */
    table.nodes[2].n_links = 1;
    link->n_prefixes = 1;
    assert_int_equal(prefix_parse("2001:db8::7/64", &link->prefixes[0], NULL), 0);
    assert_void(add("x", "2001:db8::7/128"), OUTCOME_CONFLICT);
    assert_string_equal(outcome.detail, "2001:db8::7 is already an address of node c");
    assert_void(add("10.0.0.52", "10.0.0.51/24"), OUTCOME_INVALID);
    assert_void(add("x y", "10.0.0.51/24"), OUTCOME_INVALID);
    assert_void(add("-x", "10.0.0.51/24"), OUTCOME_INVALID);
    assert_void(add("x", "224.0.0.5/24"), OUTCOME_INVALID);
    assert_void(add("x", "127.0.0.1/8"), OUTCOME_INVALID);
    assert_void(add("x", "fe80::1/64"), OUTCOME_INVALID);
    assert_void(add("x", "0.0.0.0/0"), OUTCOME_INVALID);
    spec = spec_of("10.0.0.51/24");
    spec.address.len = 33;
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec.address.len = 0;
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    memset(&spec.address, 0, sizeof spec.address);
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec = spec_of("2001:db8::1/64");
    memset(spec.address.addr.bytes, 0, 10);
    spec.address.addr.bytes[10] = spec.address.addr.bytes[11] = 0xff; /* ::ffff:0.0.0.1 would be a second name */
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec = spec_of("10.0.0.51/24");
    spec.settings.nodes = 1ull << 9;
    assert_void(add_spec(&spec), OUTCOME_NOT_FOUND);
    spec = spec_of("10.0.0.51/24");
    spec.settings.pinned = 9;
    assert_void(add_spec(&spec), OUTCOME_NOT_FOUND);
    spec = spec_of("10.0.0.51/24");
    spec.settings.n_prefers = 2;
    assert_void(add_spec(&spec), OUTCOME_INVALID); /* a twice */
    spec = spec_of("10.0.0.51/24");
    spec.settings.n_apart = 1;
    spec.settings.apart[0] = 7;
    assert_void(add_spec(&spec), OUTCOME_NOT_FOUND);
    spec = spec_of("10.0.0.51/24");
    strcpy(spec.settings.dev, "eth 0");
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec = spec_of("10.0.0.51/24");
    strcpy(spec.group, "a/b");
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec = spec_of("10.0.0.51/24");
    spec.hooks[HOOK_AFTER_TAKE] = (struct hook){"../sh", 1000};
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec.hooks[HOOK_AFTER_TAKE] = (struct hook){"notify", HOOK_TIMEOUT_MAX_MS + 1};
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    spec.hooks[HOOK_AFTER_TAKE] = (struct hook){"notify", HOOK_TIMEOUT_MIN_MS - 1};
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    table.nodes[1].witness = true;
    spec = spec_of("10.0.0.51/24");
    spec.settings.nodes = 3;
    assert_void(add_spec(&spec), OUTCOME_INVALID);
    assert_int_equal(add("10.0.0.51", "10.0.0.51/24"), OUTCOME_DONE);
}

static void all_or_none(void **state)
{
    struct command command = command_of(COMMAND_VIP_ADD);

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    for (int i = 0; i < 4; i++) {
        specs[i] = spec_of("10.0.0.60/24");
        specs[i].address.addr.bytes[3] = (uint8_t)(60 + i);
        strcpy(specs[i].group, "g");
    }
    strcpy(specs[3].name, "10.0.0.61"); /* not its own address */
    command.vip_add.vips = specs;
    command.vip_add.n_vips = 4;
    assert_void(apply(&command), OUTCOME_INVALID);
    assert_int_equal(table_vip_find(&table, "10.0.0.60"), SLOT_NONE);
    assert_int_equal(table_group_by_name(&table, "g"), SLOT_NONE);
    specs[3].name[0] = '\0';
    specs[3].address = specs[0].address;
    assert_void(apply(&command), OUTCOME_CONFLICT);
    command.vip_add.n_vips = 3;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.n_vips, 4);
    assert_int_equal(table_vip_find(&table, "10.0.0.62"), 3);
    assert_int_equal(table.vips[3].group, table_group_by_name(&table, "g"));
}

static void full(void **state)
{
    struct command command = command_of(COMMAND_VIP_ADD);

    for (int i = 0; i < VIPS_MAX; i++) {
        specs[i] = spec_of("10.1.0.0/16");
        specs[i].address.addr.bytes[2] = (uint8_t)(i >> 8);
        specs[i].address.addr.bytes[3] = (uint8_t)i;
    }
    command.vip_add.vips = specs;
    command.vip_add.n_vips = VIPS_MAX;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.n_vips, VIPS_MAX);
    assert_void(add("x", "10.0.0.50/24"), OUTCOME_LIMIT);
    assert_string_equal(outcome.detail, "a cluster can have at most 16384 VIPs");
    for (int i = 0; i < VIPS_MAX; i += 97) {
        assert_int_equal(table_vip_by_addr(&table, &specs[i].address.addr), i);
        assert_int_equal(table_vip_by_name(&table, table.vips[i].name), i);
    }
    assert_int_equal(del(COMMAND_VIP_DELETE, 5000, 0), OUTCOME_DONE);
    assert_void(add("x", "10.0.0.50/24"), OUTCOME_LIMIT); /* its tombstone takes the room */
    assert_int_equal(del(COMMAND_VIP_PURGE, 5000, table.vips[5000].moved), OUTCOME_DONE);
    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(table_vip_find(&table, "x"), 5000);
}

/* Slots are taken and freed in random order; every lookup agrees with a plain search, and with a rebuilt index. */
static void lookups_after_many_changes(void **state)
{
    uint64_t seed = 88172645463325252ull;
    char name[NAME_SIZE], address[ADDR_TEXT_MAX];

    for (int i = 0; i < 6000; i++) {
        seed ^= seed << 13;
        seed ^= seed >> 7;
        seed ^= seed << 17;
        int which = (int)((seed >> 20) % 300);

        snprintf(name, sizeof name, "n%d", which);
        snprintf(address, sizeof address, "10.2.%d.%d", which / 250, which % 250 + 1);
        int slot = table_vip_find(&table, address);
        if (slot == SLOT_NONE) {
            char with[ADDR_TEXT_MAX + 4];

            snprintf(with, sizeof with, "%s/16", address);
            assert_int_equal(add(name, with), OUTCOME_DONE);
            slot = table_vip_find(&table, name);
        } else {
            assert_int_equal(table_vip_by_name(&table, name), slot);
            assert_int_equal(del(COMMAND_VIP_DELETE, slot, 0), OUTCOME_DONE);
            assert_int_equal(table_vip_by_name(&table, name), SLOT_NONE);
            assert_int_equal(table_vip_by_addr(&table, &table.vips[slot].address.addr), slot);
            assert_int_equal(del(COMMAND_VIP_PURGE, slot, table.vips[slot].moved), OUTCOME_DONE);
            slot = SLOT_NONE;
        }
        assert_int_equal(table_vip_find(&table, name), slot);
        assert_int_equal(table_vip_find(&table, address), slot);
    }
    int used = 0;
    for (int slot = 0; slot < table.vips_end; slot++) {
        if (table.vips[slot].used) {
            used++;
            assert_int_equal(table_vip_by_name(&table, table.vips[slot].name), slot);
            assert_int_equal(table_vip_by_addr(&table, &table.vips[slot].address.addr), slot);
        }
    }
    assert_int_equal(used, table.n_vips);
    assert_in_range(used, 50, 250);
    copy = table;
    table_index(&copy);
    assert_true(copy.n_vips == table.n_vips && copy.vips_end == table.vips_end);
    for (int slot = 0; slot < table.vips_end; slot++) {
        if (table.vips[slot].used) {
            assert_int_equal(table_vip_by_name(&copy, table.vips[slot].name), slot);
        }
    }
}

static void set_attributes(void **state)
{
    struct command command;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("db", "10.0.0.51/24"), OUTCOME_DONE);
    command = set_of(0, VIP_SET_ENABLED | VIP_SET_DEV | VIP_SET_NODES | VIP_SET_PREFERS | VIP_SET_APART | VIP_SET_NAME);
    strcpy(command.vip_set.spec.name, "www");
    strcpy(command.vip_set.spec.settings.dev, "eth1");
    command.vip_set.spec.settings.nodes = 3;
    command.vip_set.spec.settings.n_prefers = 1;
    command.vip_set.spec.settings.prefers[0] = (struct prefer){.node = 1, .weight = 9};
    command.vip_set.spec.settings.n_apart = 1;
    command.vip_set.spec.settings.apart[0] = 1;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_false(table.vips[0].settings.enabled);
    assert_string_equal(table.vips[0].settings.dev, "eth1");
    assert_true(table.vips[0].settings.nodes == 3 && table.vips[0].settings.prefers[0].weight == 9 && table.vips[0].settings.apart[0] == 1);
    assert_int_equal(table_vip_find(&table, "www"), 0);
    assert_int_equal(table_vip_find(&table, "web"), SLOT_NONE);
    assert_int_equal(last_history()->kind, HISTORY_VIP_SET);
    assert_int_equal(last_history()->set, command.vip_set.set);
    assert_false(last_history()->enabled);
    assert_void(apply(&command), OUTCOME_STALE); /* names it by its old name */
    command = set_of(0, VIP_SET_NAME);
    strcpy(command.vip_set.spec.name, "db");
    assert_void(apply(&command), OUTCOME_CONFLICT);
    command = set_of(0, VIP_SET_APART);
    command.vip_set.spec.settings.n_apart = 1;
    assert_void(apply(&command), OUTCOME_INVALID); /* from itself */
    command = set_of(0, VIP_SET_NODES | VIP_SET_ENABLED);
    command.vip_set.spec.settings.nodes = 1ull << 50;
    command.vip_set.spec.settings.enabled = true;
    assert_void(apply(&command), OUTCOME_NOT_FOUND);
    assert_false(table.vips[0].settings.enabled); /* all or nothing */
    uint64_t changed = table.changed, history = table.n_history;
    command = set_of(0, VIP_SET_ENABLED);
    assert_int_equal(apply(&command), OUTCOME_DONE); /* it is disabled already */
    assert_true(table.changed == changed && table.n_history == history);
}

static void groups_come_and_go(void **state)
{
    struct vip_spec spec = spec_of("10.0.0.50/24");
    struct command command;

    strcpy(spec.group, "web");
    assert_int_equal(add_spec(&spec), OUTCOME_DONE);
    assert_int_equal(table_group_by_name(&table, "web"), table.vips[0].group);
    command = set_of(0, VIP_SET_GROUP);
    strcpy(command.vip_set.spec.group, "db");
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table_group_by_name(&table, "web"), SLOT_NONE);
    assert_int_not_equal(table_group_by_name(&table, "db"), SLOT_NONE);
    command = command_of(COMMAND_GROUP_SET);
    strcpy(command.group.name, "web");
    command.group.n_prefers = 1;
    command.group.prefers[0] = (struct prefer){.node = 2, .weight = 10};
    assert_int_equal(apply(&command), OUTCOME_DONE);
    int group = table_group_by_name(&table, "web");
    assert_int_equal(table.groups[group].prefers[0].node, 2);
    command.group.prefers[0].node = 60;
    assert_void(apply(&command), OUTCOME_NOT_FOUND);
    command.group.n_prefers = 0;
    assert_int_equal(apply(&command), OUTCOME_DONE); /* nobody is in it: forgotten */
    assert_int_equal(table_group_by_name(&table, "web"), SLOT_NONE);
    assert_int_equal(table_group_by_name(&table, ""), SLOT_NONE);
}

static enum outcome_code add_in_own_group(int i)
{
    struct vip_spec spec = spec_of("10.2.0.1/16");

    spec.address.addr.bytes[2] = (uint8_t)(i >> 8);
    spec.address.addr.bytes[3] = (uint8_t)i;
    snprintf(spec.group, sizeof spec.group, "g%d", i);
    return add_spec(&spec);
}

static void as_many_groups_as_there_may_be(void **state)
{
    struct command command;

    table.format = RESULT_LIMITS_FORMAT - 1;
    for (int i = 0; i < GROUPS_IN_USE_MAX; i++) {
        assert_int_equal(add_in_own_group(i), OUTCOME_DONE);
    }
    assert_int_equal(del(COMMAND_VIP_DELETE, 0, 0), OUTCOME_DONE);
    assert_void(add_in_own_group(300), OUTCOME_LIMIT); /* A node of the last release has no slot for it. */
    table.format = RESULT_LIMITS_FORMAT;
    assert_int_equal(add_in_own_group(300), OUTCOME_DONE);
    assert_string_equal(table.groups[table.vips[0].group].name, "g0");
    assert_void(add_in_own_group(301), OUTCOME_LIMIT);

    command = set_of(1, VIP_SET_GROUP);
    strcpy(command.vip_set.spec.group, "other");
    assert_int_equal(apply(&command), OUTCOME_DONE); /* Its former group goes. */
    command = command_of(COMMAND_GROUP_SET);
    command.group = (struct group){.name = "g0", .failback = OWN_FAILBACK_NEVER};
    assert_void(apply(&command), OUTCOME_LIMIT);
    strcpy(command.group.name, "other");
    assert_int_equal(apply(&command), OUTCOME_DONE);
    command = set_of(1, VIP_SET_GROUP);
    strcpy(command.vip_set.spec.group, "third");
    assert_void(apply(&command), OUTCOME_LIMIT); /* Its former group now stays. */
}

static void a_group_has_one_pin(void **state)
{
    struct vip_spec spec = spec_of("10.0.0.50/24");
    struct command command;

    strcpy(spec.group, "web");
    spec.settings.pinned = 0;
    assert_int_equal(add_spec(&spec), OUTCOME_DONE);
    spec.address = prefix_of("10.0.0.51/24");
    spec.settings.pinned = SLOT_NONE;
    assert_int_equal(add_spec(&spec), OUTCOME_DONE);
    command = set_of(1, VIP_SET_PINNED);
    command.vip_set.spec.settings.pinned = 2;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.vips[1].settings.pinned, 2);
    assert_int_equal(table.vips[0].settings.pinned, SLOT_NONE);
    command.vip_set.spec.settings.pinned = 40;
    assert_void(apply(&command), OUTCOME_NOT_FOUND);
}

/* ------------------------------------------------------------------ deletion */

static void a_deleted_vip_reserves_its_address(void **state)
{
    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("db", "10.0.0.51/24"), OUTCOME_DONE);
    struct command command = set_of(1, VIP_SET_APART);
    command.vip_set.spec.settings.n_apart = 1;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_void(del(COMMAND_VIP_DELETE, 0, table.vips[0].moved - 1), OUTCOME_STALE);
    assert_void(del(COMMAND_VIP_PURGE, 0, table.vips[0].moved), OUTCOME_STALE); /* not deleted */
    assert_int_equal(del(COMMAND_VIP_DELETE, 0, table.vips[0].moved), OUTCOME_DONE);
    assert_true(table.vips[0].used && table.vips[0].deleted);
    assert_int_equal(table.vips[0].owner, SLOT_NONE);
    assert_int_equal(table.vips[0].prev, 0);
    assert_true(table.vips[0].moved == table.applied);
    assert_int_equal(table.vips[0].reason, REASON_DELETED);
    assert_int_equal(last_history()->kind, HISTORY_VIP_DELETE);
    assert_int_equal(last_history()->from, 0);
    assert_int_equal(table_vip_find(&table, "web"), SLOT_NONE);
    assert_int_equal(table_vip_find(&table, "10.0.0.50"), SLOT_NONE);
    assert_void(del(COMMAND_VIP_DELETE, 0, 0), OUTCOME_STALE);
    assert_void(add("web", "10.0.0.50/24"), OUTCOME_CONFLICT);
    assert_string_equal(outcome.detail, "10.0.0.50 is still being released");
    assert_int_equal(add("web", "10.0.0.52/24"), OUTCOME_DONE); /* the name is free */
    assert_void(del(COMMAND_VIP_PURGE, 0, table.vips[0].moved - 1), OUTCOME_STALE);
    assert_int_equal(table.vips[1].settings.n_apart, 1);
    assert_int_equal(del(COMMAND_VIP_PURGE, 0, table.vips[0].moved), OUTCOME_DONE);
    assert_false(table.vips[0].used);
    assert_int_equal(table.vips[1].settings.n_apart, 0);
    assert_int_equal(table_vip_find(&table, "web"), 2);
    assert_int_equal(add("again", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(table_vip_find(&table, "again"), 0);
}

/* Disabled first, so without owner: whoever is still to be waited for is not forgotten by deleting. */
static void deleting_without_owner_keeps_prev(void **state)
{
    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(move_vip(0, SLOT_NONE, REASON_DISABLED), OUTCOME_DONE);
    assert_int_equal(del(COMMAND_VIP_DELETE, 0, 0), OUTCOME_DONE);
    assert_int_equal(table.vips[0].prev, 0);
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    assert_int_equal(clear(0), OUTCOME_DONE);
    assert_int_equal(table.vips[0].prev, SLOT_NONE);
    assert_int_equal(add("db", "10.0.0.51/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(1, 1, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(fence(1, NULL, 0), OUTCOME_DONE);
    assert_int_equal(clear(1), OUTCOME_DONE);
    assert_int_equal(del(COMMAND_VIP_DELETE, 1, 0), OUTCOME_DONE);
    assert_int_equal(table.vips[1].prev, SLOT_NONE); /* its owner was cleared */
}

/* A row that is added with the bit or the name of another one would be taken for it. */
static void attributes_are_distinct(void **state)
{
    uint32_t bits = 0;

    for (int i = 0; i < VIP_ATTRIBUTES_N; i++) {
        assert_true(VIP_ATTRIBUTES[i].bit != 0 && (bits & VIP_ATTRIBUTES[i].bit) == 0);
        bits |= VIP_ATTRIBUTES[i].bit;
        for (int j = 0; j < i; j++) {
            assert_string_not_equal(VIP_ATTRIBUTES[i].name, VIP_ATTRIBUTES[j].name);
        }
    }
    assert_int_equal(bits, attribute_get_bits_in_format(FORMAT_LAST));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(a_virtual_mac_address_is_one_vips),
        T(a_virtual_mac_address_has_many_spellings),
        T(new_vips_get_their_owners_only_in_the_table_of_the_plan),
        T(found_by_name_and_address),
        T(refused_vips),
        T(all_or_none),
        T(full),
        T(lookups_after_many_changes),
        T(set_attributes),
        T(groups_come_and_go),
        T(as_many_groups_as_there_may_be),
        T(a_group_has_one_pin),
        T(a_deleted_vip_reserves_its_address),
        T(deleting_without_owner_keeps_prev),
        T(attributes_are_distinct),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
