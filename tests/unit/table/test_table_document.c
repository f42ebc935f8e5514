/* The replicated table: documents, repeated requests, history. */

#include "table_bed.h"
#include "table/compact_spec.h"
#include "table_digest.h"

/* ------------------------------------------------------------------ documents */

static struct vip_item doc_items[4];
static struct group doc_groups[2];

static struct command document_of(uint32_t n_vips, uint32_t n_deletes)
{
    struct command command = command_of(COMMAND_APPLY);

    command.apply.revision = table.revision;
    strcpy(command.apply.source, "cluster.yaml");
    command.apply.n_vips = n_vips;
    command.apply.vips = doc_items;
    command.apply.n_deletes = n_deletes;
    command.apply.deletes = moves;
    command.apply.groups = doc_groups;
    return command;
}

static void doc_item(int i, int slot, const char *name, const char *address, uint32_t set)
{
    const struct vip_spec spec = spec_of(address);

    doc_items[i] = (struct vip_item){.slot = (uint16_t)slot, .set = set, .spec = vip_spec_compact(&spec, NULL)};
    strcpy(doc_items[i].spec.name, name);
}

/* New VIPs may refer to each other, before they are there; names change hands within one document. */
static void a_document_is_one_entry(void **state)
{
    struct command command;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("db", "10.0.0.51/24"), OUTCOME_DONE);
    assert_int_equal(add("old", "10.0.0.52/24"), OUTCOME_DONE);
    assert_true(table.revision == table.applied);
    doc_item(0, 0, "db", "10.0.0.50/24", VIP_SET_NAME); /* web and db swap names */
    doc_item(1, 7, "new", "10.0.0.60/24", VIP_SET_ALL);
    doc_items[1].spec.settings.n_apart = 1;
    doc_items[1].spec.settings.apart[0] = 9;
    strcpy(doc_items[1].spec.group, "g");
    doc_item(2, 9, "old", "10.0.0.61/24", VIP_SET_ALL); /* the name of one that goes */
    doc_item(3, 1, "web", "10.0.0.51/16", VIP_SET_NAME | VIP_SET_LEN);
    moves[0] = (struct move){.vip = 2, .to = SLOT_NONE, .moved = table.vips[2].moved};
    command = document_of(4, 1);
    command.apply.n_groups = 1;
    strcpy(doc_groups[0].name, "g");
    doc_groups[0].n_prefers = 1;
    doc_groups[0].prefers[0] = (struct prefer){.node = 1, .weight = 9};
    command.apply.kept = "vips: {}\n";
    command.apply.kept_size = 9;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table_vip_by_name(&table, "db"), 0);
    assert_int_equal(table_vip_by_name(&table, "web"), 1);
    assert_int_equal(table.vips[1].address.len, 16);
    assert_int_equal(table_vip_by_name(&table, "old"), 9);
    assert_true(table.vips[2].deleted && table.vips[7].settings.apart[0] == 9);
    assert_int_equal(table.groups[table.vips[7].group].prefers[0].weight, 9);
    assert_true(table.revision == table.applied && table.n_kept == 1 && table.kept[0].revision == table.applied - 1);
    table_index(&table);
    assert_int_equal(table_vip_by_name(&table, "web"), 1);
}

static void a_document_is_void_as_a_whole(void **state)
{
    struct command command;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("db", "10.0.0.51/24"), OUTCOME_DONE);
    doc_item(0, 5, "a", "10.0.0.60/24", VIP_SET_ALL);
    strcpy(doc_items[0].spec.group, "fresh");
    doc_item(1, 6, "b", "10.0.0.60/24", VIP_SET_ALL);
    command = document_of(2, 0);
    assert_void(apply(&command), OUTCOME_CONFLICT); /* one address twice: the first is taken back */
    assert_int_equal(table_vip_by_name(&table, "a"), SLOT_NONE);
    assert_int_equal(table_group_by_name(&table, "fresh"), SLOT_NONE);
    doc_item(1, 6, "a", "10.0.0.61/24", VIP_SET_ALL);
    assert_void(apply(&command), OUTCOME_INVALID); /* one name twice */
    doc_item(1, 6, "db", "10.0.0.61/24", VIP_SET_ALL);
    assert_void(apply(&command), OUTCOME_CONFLICT); /* a name in use */
    doc_item(1, 5, "b", "10.0.0.61/24", VIP_SET_ALL);
    assert_void(apply(&command), OUTCOME_STALE); /* one slot twice */
    doc_item(1, 0, "b", "10.0.0.61/24", VIP_SET_ALL);
    assert_void(apply(&command), OUTCOME_STALE); /* another VIP's slot */
    doc_item(1, 6, "b", "10.0.0.61/24", VIP_SET_ALL & ~(uint32_t)VIP_SET_DEV);
    assert_void(apply(&command), OUTCOME_STALE); /* a change of one that is not there */
    doc_item(1, 6, "10.0.0.62", "10.0.0.61/24", VIP_SET_ALL);
    doc_items[0].spec.name[0] = '0';
    assert_void(apply(&command), OUTCOME_INVALID); /* another's address as a name */
    doc_items[0].spec.name[0] = 'a';
    doc_item(1, 6, "b", "10.0.0.61/24", VIP_SET_ALL);
    doc_items[1].spec.settings.n_apart = 1;
    doc_items[1].spec.settings.apart[0] = 40;
    assert_void(apply(&command), OUTCOME_NOT_FOUND);
    doc_items[1].spec.settings.n_apart = 0;
    moves[0] = (struct move){.vip = 1, .to = SLOT_NONE, .moved = table.vips[1].moved + 1};
    command.apply.n_deletes = 1;
    assert_void(apply(&command), OUTCOME_STALE); /* it has moved */
    command.apply.n_deletes = 0;
    command.apply.has_settings = true;
    command.apply.settings = (struct settings){.announce_count = 0, .announce_interval_ms = 200, .announce_refresh_ms = 0};
    assert_void(apply(&command), OUTCOME_INVALID);
    command.apply.has_settings = false;
    command.apply.revision--;
    assert_void(apply(&command), OUTCOME_STALE); /* L0 */
    command.apply.revision++;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.n_vips, 4);
}

static struct object_item doc_checks[3];

static struct object_item check_of(int slot, const char *name)
{
    struct object_item item = {.slot = (uint8_t)slot, .spec.check = check_spec_default()};

    strcpy(item.spec.name, name);
    item.spec.check.kind = CHECK_FILE;
    strcpy(item.spec.check.target, "/run/ok");
    return item;
}

/* A document's checks: void with it, whatever is wrong; its VIPs may require what it makes, and nothing that it deletes. */
static void checks_of_a_document(void **state)
{
    struct command command;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    doc_checks[0] = check_of(0, "a");
    doc_checks[1] = check_of(3, "b");
    doc_item(0, 0, "", "10.0.0.50/24", VIP_SET_CHECKS);
    doc_items[0].spec.settings.checks = 1ull << 3;
    command = document_of(1, 0);
    command.apply.objects[OBJECT_CHECK].items = doc_checks;
    command.apply.objects[OBJECT_CHECK].n = 1;
    assert_void(apply(&command), OUTCOME_NOT_FOUND); /* without b */
    command.apply.objects[OBJECT_CHECK].n = 2;
    doc_checks[1].slot = 0;
    assert_void(apply(&command), OUTCOME_STALE); /* one slot twice */
    doc_checks[1] = check_of(3, "a");
    assert_void(apply(&command), OUTCOME_CONFLICT); /* one name twice */
    doc_checks[1] = check_of(3, "-");
    assert_void(apply(&command), OUTCOME_INVALID);
    doc_checks[1] = check_of(3, "b");
    doc_checks[1].spec.check.timeout_ms = 0;
    assert_void(apply(&command), OUTCOME_INVALID);
    doc_checks[1] = check_of(3, "b");
    doc_checks[1].gone = true;
    assert_void(apply(&command), OUTCOME_STALE); /* it is not there */
    doc_checks[1].gone = false;
    command.apply.has_voting = true;
    command.apply.voting = (struct voting){.count = 4, .replace_ms = 60000};
    assert_void(apply(&command), OUTCOME_INVALID);
    command.apply.voting.count = 5;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.vips[0].settings.checks == 1ull << 3 && table.voting.count == 5);
    assert_true(table_check_by_name(&table, "a") == 0 && table_check_by_name(&table, "b") == 3);
    assert_true(table.required == 9 && table.revision == table.applied && table.checks_index == table.applied);
    /* b goes: not while the VIP requires it, nor with one that would */
    doc_checks[0] = check_of(3, "b");
    doc_checks[0].gone = true;
    command = document_of(0, 0);
    command.apply.objects[OBJECT_CHECK].items = doc_checks;
    command.apply.objects[OBJECT_CHECK].n = 1;
    assert_void(apply(&command), OUTCOME_CONFLICT);
    doc_item(0, 7, "new", "10.0.0.60/24", VIP_SET_ALL);
    doc_items[0].spec.settings.checks = 1ull << 3;
    moves[0] = (struct move){.vip = 0, .to = SLOT_NONE, .moved = table.vips[0].moved};
    command.apply.n_vips = command.apply.n_deletes = 1;
    assert_void(apply(&command), OUTCOME_NOT_FOUND);
    doc_items[0].spec.settings.checks = 1;
    doc_checks[0] = check_of(3, "a");
    doc_checks[0].gone = true;
    assert_void(apply(&command), OUTCOME_STALE); /* another one's slot */
    doc_checks[0] = check_of(3, "b");
    doc_checks[0].gone = true;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.checks[3].spec.name[0] == '\0' && table.vips[0].deleted && table.vips[0].settings.checks == 0);
    assert_true(table.vips[7].settings.checks == 1 && table.required == 1);
    assert_int_equal(last_history()->kind, HISTORY_CHECK_DELETE);
}

/* Pins are operation; all else that a document says makes a revision. */
static void what_makes_a_revision(void **state)
{
    struct command command;
    uint64_t revision;

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    revision = table.revision;
    command = set_of(0, VIP_SET_PINNED);
    command.vip_set.spec.settings.pinned = 1;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.revision == revision && table.changed > revision);
    command = document_of(1, 0); /* as `vip move` of many has it */
    command.apply.source[0] = '\0';
    doc_item(0, 0, "", "10.0.0.50/24", VIP_SET_PINNED);
    doc_items[0].spec.settings.pinned = 2;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.vips[0].settings.pinned == 2 && table.revision == revision && table.changed == table.applied);
    command = set_of(0, VIP_SET_DEV);
    strcpy(command.vip_set.spec.settings.dev, "eth7");
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.revision == table.applied);
    assert_int_equal(del(COMMAND_VIP_DELETE, 0, 0), OUTCOME_DONE);
    assert_true(table.revision == table.applied);
    revision = table.revision;
    assert_int_equal(del(COMMAND_VIP_PURGE, 0, table.vips[0].moved), OUTCOME_DONE);
    assert_true(table.revision == revision);
}

static void what_is_so_already_is_no_change(void **state)
{
    struct command command = command_of(COMMAND_SETTINGS);

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_true(outcome.index == table.applied);
    command.settings = table.settings;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(outcome.index == 0);
    command = set_of(0, VIP_SET_PREFERS);
    command.request = 98;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(outcome.index == 0);
    assert_int_equal(apply(&command), OUTCOME_DONE); /* from memory */
    assert_true(outcome.index == 0);
}

static void a_request_is_done_once(void **state)
{
    struct command command = command_of(COMMAND_VIP_ADD);
    struct vip_spec spec = spec_of("10.0.0.50/24");
    uint64_t first;

    command.request = 99;
    command.vip_add.n_vips = 1;
    command.vip_add.vips = &spec;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    first = table.applied;
    assert_true(outcome.index == first);
    assert_int_equal(apply(&command), OUTCOME_DONE); /* without memory: a conflict */
    assert_true(outcome.index == first && table.n_vips == 1 && table.n_dedup == 1);
    command.request = 100;
    assert_int_equal(apply(&command), OUTCOME_CONFLICT);
    first = table.applied;
    assert_int_equal(del(COMMAND_VIP_DELETE, 0, 0), OUTCOME_DONE);
    assert_int_equal(del(COMMAND_VIP_PURGE, 0, table.vips[0].moved), OUTCOME_DONE);
    assert_int_equal(apply(&command), OUTCOME_CONFLICT); /* refused then, so refused */
    assert_true(outcome.index == first && table.n_vips == 0);
    for (uint64_t i = 0; i < DEDUP_MAX; i++) { /* forgotten after so many others */
        struct command other = command_of(COMMAND_SETTINGS);

        other.request = 1000 + i;
        other.settings = table.settings;
        assert_int_equal(apply(&other), OUTCOME_DONE);
    }
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.n_vips, 1);
}

#define SERIALS 65536u

static enum outcome_code ask(uint64_t request)
{
    struct command command = command_of(COMMAND_SETTINGS);

    command.request = request;
    command.settings = table.settings;
    return apply(&command);
}

/* However many changes other clients make; of a client that is forgotten at last it is known that it may be. */
static void a_request_is_done_once_for_each_client(void **state)
{
    struct command command = command_of(COMMAND_VIP_ADD);
    struct vip_spec spec = spec_of("10.0.0.50/24");
    uint64_t own = 7 * SERIALS + 3, first;
    char answer[8] = "";

    table.format = 2;
    command.request = own;
    command.answer = "changes";
    command.answer_size = sizeof answer;
    command.vip_add.n_vips = 1;
    command.vip_add.vips = &spec;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    first = outcome.index;
    for (unsigned i = 0; i < 3 * SESSIONS_MAX; i++) { /* of one client */
        assert_int_equal(ask(8 * SERIALS + i + 1), OUTCOME_DONE);
    }
    for (uint64_t i = 0; i < SESSIONS_MAX - 2; i++) {
        assert_int_equal(ask((100 + i) * SERIALS), OUTCOME_DONE);
    }
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(outcome.index == first && table.n_vips == 1 && table.sessions.forgotten == 0);
    const struct session *session;
    assert_int_equal(sessions_find_request(&table.sessions, own, &session), SESSION_DUPLICATE);
    assert_true(session->answer_size == sizeof answer && sessions_copy_response(&table.sessions, session, answer));
    assert_string_equal(answer, "changes");
    command.request = own - 1; /* overtaken: nobody waits for it */
    assert_int_equal(apply(&command), OUTCOME_FAILED);
    command.request = own + 1;
    assert_int_equal(apply(&command), OUTCOME_CONFLICT);
    strcpy(answer, outcome.detail[0] != '\0' ? "told" : "");
    memset(&outcome, 0, sizeof outcome);
    assert_int_equal(apply(&command), OUTCOME_CONFLICT);
    assert_true(strcmp(answer, "told") == 0 && strstr(outcome.detail, "10.0.0.50") != NULL); /* the first time's reason */
    for (uint64_t i = 0; i < SESSIONS_MAX; i++) {
        assert_int_equal(ask((900000 + i) * SERIALS), OUTCOME_DONE);
    }
    assert_int_equal(sessions_find_request(&table.sessions, own + 1, &session), SESSION_NEW);
    assert_true(table.sessions.forgotten > first && table.sessions.forgotten <= table.applied);
}

/* Nothing was done, so the same request may be decided anew and succeed. */
static void a_stale_request_is_not_remembered(void **state)
{
    struct command command;

    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    moves[0] = move_of(0, 0, REASON_MANUAL);
    moves[0].moved--;
    command = command_of(COMMAND_MOVE);
    command.request = 5;
    command.move.n_moves = 1;
    command.move.moves = moves;
    assert_int_equal(apply(&command), OUTCOME_STALE);
    moves[0].moved++;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.vips[0].owner, 0);
}

static void history_is_a_ring(void **state)
{
    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    for (int i = 0; i < HISTORY_MAX + 10; i++) {
        assert_int_equal(move_vip(0, i % 3, REASON_REBALANCE), OUTCOME_DONE);
    }
    assert_true(table.n_history > HISTORY_MAX);
    assert_true(last_history()->index == table.applied);
    assert_true(table.history[table.n_history % HISTORY_MAX].index == table.applied - HISTORY_MAX + 1);
}

static void the_digest_sees_every_field(void **state)
{
    struct command command;
    uint64_t digest;

    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    command = report_of(0);
    command.request = 3;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    digest = table_digest(&table);
    copy = table;
    assert_true(table_digest(&copy) == digest);
#define DIFFERS(change)                                                                                                \
    do {                                                                                                               \
        copy = table;                                                                                                  \
        change;                                                                                                        \
        assert_true(table_digest(&copy) != digest);                                                                    \
    } while (0)
    DIFFERS(copy.applied++);
    DIFFERS(copy.changed++);
    DIFFERS(copy.revision++);
    DIFFERS(copy.n_kept++);
    DIFFERS(copy.voters ^= 1);
    DIFFERS(copy.timing.margin_ms++);
    DIFFERS(copy.settings.announce_refresh_ms++);
    DIFFERS(copy.nodes[0].gen++);
    DIFFERS(copy.nodes[0].since_ms++);
    DIFFERS(copy.nodes[0].leaving_run++);
    DIFFERS(copy.nodes[0].links[0].up ^= true);
    DIFFERS(copy.nodes[0].at.port++);
    DIFFERS(copy.nodes[3].witness ^= true);
    DIFFERS(copy.vips[0].prev++);
    DIFFERS(copy.vips[0].settings.pinned++);
    DIFFERS(copy.vips[0].deleted ^= true);
    DIFFERS(copy.vips[0].address.len--);
    DIFFERS(copy.vips[0].settings.dev[0]++);
    DIFFERS(copy.vips[0].moved_ms++);
    DIFFERS(copy.vips[0].reason++);
    DIFFERS(strcpy(copy.groups[7].name, "g"));
    DIFFERS(copy.history[0].at_ms++);
    DIFFERS(copy.history[1].who[0] = 'x');
    DIFFERS(copy.history[0].took_ms++);
    DIFFERS(copy.n_history++);
    DIFFERS(copy.maintenance.state++);
    DIFFERS(copy.maintenance.beat++);
    DIFFERS(copy.maintenance.held ^= true);
    DIFFERS(copy.maintenance.words_size = 1);
    DIFFERS(copy.maintenance.n_steps++);
    DIFFERS(copy.maintenance.before.n_links++);
    DIFFERS(copy.maintenance.tail[0]++);
    DIFFERS(copy.dedup[0].index++);
    table.format = FORMAT_LAST;
    digest = table_digest(&table);
    for (int i = 0; i < VIP_ATTRIBUTES_N; i++) {
        if (VIP_ATTRIBUTES[i].part == ATTRIBUTE_IN_VIP_SETTINGS && VIP_ATTRIBUTES[i].size > 0) {
            DIFFERS(((char *)&copy.vips[0].settings)[VIP_ATTRIBUTES[i].offset] ^= 1);
        }
    }
#undef DIFFERS
    copy = table;
    memset(copy.by_name, 0, sizeof copy.by_name); /* derived */
    assert_true(table_digest(&copy) == digest);
}

static void texts_are_complete(void **state)
{
    for (int i = 0; i < REASONS_N; i++) {
        assert_string_not_equal(reason_text((enum reason)i), "unknown");
    }
    for (int i = 0; i < HISTORY_KINDS_N; i++) {
        assert_string_not_equal(history_kind_text((enum history_kind)i), "unknown");
        assert_non_null(EVENT_KINDS[i].phrase);
    }
    assert_string_equal(reason_text((enum reason)REASONS_N), "unknown");
    assert_string_equal(history_kind_text((enum history_kind)HISTORY_KINDS_N), "unknown");
    assert_string_equal(node_status_text(NODE_ADMITTED), "admitted");
    assert_string_equal(node_role_text(ROLE_SPARE), "spare");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(a_document_is_one_entry),
        T(a_document_is_void_as_a_whole),
        T(checks_of_a_document),
        T(what_makes_a_revision),
        T(what_is_so_already_is_no_change),
        T(a_request_is_done_once),
        T(a_request_is_done_once_for_each_client),
        T(a_stale_request_is_not_remembered),
        T(history_is_a_ring),
        T(the_digest_sees_every_field),
        T(texts_are_complete),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
