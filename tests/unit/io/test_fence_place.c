/* io/fence/fence: where the programs stand on interfaces, among filters of others. Needs root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <bpf/bpf.h>
#include <net/if.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "fence_bed.h"
#include "io/fence/ebpf/private.h"
#include "io/fence/ebpf/tcx_name.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* The one that the test has open; closed and removed behind every test, failed ones too. */
static struct fence *fence;

static void open_with_vips(void)
{
    static const struct addr vip = {.family = 4, .bytes = {10, 0, 0, 50}};
    assert_done(fence_open(&fence));
    assert_done(fence_vips_replace(fence, &vip, 1));
}

static int close_fence(bool remove)
{
    struct fence *closed = fence;
    fence = NULL;
    return fence_close(closed, remove);
}

static struct hook_list list_programs(const struct hook_ops *ops, const char *dev, enum fence_side side)
{
    struct hook_link link;
    struct hook_list list;
    assert_done(hook_find_link(ops, dev, &link));
    assert_done(ops->list(&link, side, &list));
    return list;
}

/* The packet fence's tc filters on one side of an interface. */
static struct hook_list own_filters(const char *dev, enum fence_side side)
{
    struct hook_list all = list_programs(&TC_HOOK_OPS, dev, side), own = {0};
    FOR_FIRST(filter, all.items, all.n) {
        if (filter->kind == PROGRAM_FENCE) {
            own.items[own.n++] = *filter;
        }
    }
    return own;
}

static bool has_foreign_filters(const char *side, int n)
{
    return bed_run("test $(tc filter show dev dev0 %s | grep -c flowid) = %d", side, n) == 0;
}

static struct hook_list tcx(const char *dev, enum fence_side side)
{
    return list_programs(&TCX_HOOK_OPS, dev, side);
}

static bool has_qdisc(const char *dev, const char *kind)
{
    return bed_run("tc qdisc show dev %s | grep -q '^qdisc %s '", dev, kind) == 0;
}

static int check_any_fence(const char *dev)
{
    static const struct program ANY[FENCE_SIDES_N] = {{.kind = PROGRAM_FENCE}, {.kind = PROGRAM_FENCE}};
    struct hook_link link;
    assert_done(hook_find_link(hook_choose_ops(), dev, &link));
    return hook_check(&link, ANY);
}

static int fresh_link(void **state)
{
    return bed_run("ip link add dev0 type veth peer name dev1 && ip link set dev0 up && ip link set dev1 up");
}

static int no_link(void **state)
{
    return bed_run("ip link del dev0");
}

static void attaching_is_idempotent_and_closing_leaves_it_in_force(void **state)
{
    assert_done(fence_open(&fence));
    assert_int_equal(fence_attach(fence, "dev0"), -EINVAL); /* no VIPs set: it might replace an earlier run's */
    assert_done(close_fence(false));

    open_with_vips();
    assert_int_equal(fence_check(fence, "dev0"), FENCE_ABSENT);
    assert_done(fence_attach(fence, "dev0"));
    assert_done(fence_check(fence, "dev0"));
    struct hook_list before = own_filters("dev0", FENCE_IN);
    assert_int_equal(before.n, 1);
    assert_done(fence_attach(fence, "dev0"));
    struct hook_list after = own_filters("dev0", FENCE_IN);
    assert_int_equal(after.n, 1);
    assert_int_equal(after.items[0].id, before.items[0].id);
    assert_int_equal(after.items[0].handle, before.items[0].handle);
    assert_done(close_fence(false));
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 1);
    assert_int_equal(own_filters("dev0", FENCE_OUT).n, 1);

    assert_done(hook_detach_everywhere(PROGRAM_FENCE));
    assert_false(has_qdisc("dev0", "clsact"));
    assert_done(hook_detach_everywhere(PROGRAM_FENCE));
}

static void what_cannot_be_fenced_is_refused_with_a_reason(void **state)
{
    open_with_vips();
    assert_int_equal(fence_attach(fence, "nothere"), -ENODEV);
    assert_int_equal(fence_check(fence, "nothere"), -ENODEV);
    assert_int_equal(fence_attach(fence, "lo"), -EOPNOTSUPP);
    assert_non_null(strstr(fence_error(), "loopback"));
    assert_int_equal(bed_run("tc qdisc add dev dev0 ingress"), 0);
    assert_int_equal(fence_attach(fence, "dev0"), tcx_is_supported() ? 0 : -EBUSY); /* before all filters it needs no qdisc */
    assert_int_equal(fence_check(fence, "dev0"), tcx_is_supported() ? 0 : FENCE_ABSENT);
    assert_true(tcx_is_supported() || strstr(fence_error(), "ingress") != NULL);
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 0);
    assert_done(close_fence(true));
    assert_true(has_qdisc("dev0", "ingress"));
}

/* A tun device begins with the IP header; the program for Ethernet would read its addresses at the wrong place. */
static void a_link_without_a_header_gets_its_own_program(void **state)
{
    if (bed_run("ip tuntap add dev tun0 mode tun 2>/dev/null") != 0) {
        print_message("the kernel has no tun device\n");
        skip();
    }
    open_with_vips();
    assert_done(fence_attach(fence, "tun0"));
    assert_int_equal(bed_run("tc filter show dev tun0 ingress | grep -q vipd_in_bare"), 0);
    assert_int_equal(bed_run("tc filter show dev tun0 egress | grep -q vipd_out_bare"), 0);
    assert_done(close_fence(true));
    assert_int_equal(bed_run("ip link del tun0"), 0);
}

static void an_earlier_run_is_replaced_in_its_seat(void **state)
{
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    struct hook_list before = own_filters("dev0", FENCE_OUT);
    assert_done(close_fence(false));
    open_with_vips();
    assert_int_equal(fence_check(fence, "dev0"), FENCE_ABSENT); /* that one is not this one */
    assert_done(fence_attach(fence, "dev0"));
    struct hook_list after = own_filters("dev0", FENCE_OUT);
    assert_int_equal(after.n, 1);
    assert_int_equal(after.items[0].handle, before.items[0].handle);
    assert_int_equal(after.items[0].priority, before.items[0].priority);
    assert_int_not_equal(after.items[0].id, before.items[0].id);
    assert_done(close_fence(true));
    assert_false(has_qdisc("dev0", "clsact")); /* the mark that we made it outlived the first run */
}

#define OTHERS_BPF "tc filter add dev dev0 %s prio 1 bpf bytecode '1,6 0 0 4294967295' flowid 1:1"
#define OTHERS_U32 "tc filter add dev dev0 %s prio 1 protocol ip u32 match u32 0 0 flowid 1:1"

static void others_filters_stay_and_come_later(void **state)
{
    assert_int_equal(bed_run("tc qdisc add dev dev0 clsact"), 0);
    assert_int_equal(bed_run(OTHERS_BPF, "ingress"), 0);
    assert_int_equal(bed_run(OTHERS_BPF, "egress"), 0);
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(list_programs(&TC_HOOK_OPS, "dev0", FENCE_IN).items[0].kind, PROGRAM_FENCE);
    assert_true(has_foreign_filters("ingress", 1));

    /* One that comes after us and puts itself first is seen, and overtaken by attaching again. */
    assert_int_equal(bed_run(OTHERS_BPF, "egress"), 0);
    assert_int_equal(fence_check(fence, "dev0"), FENCE_BEHIND);
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(own_filters("dev0", FENCE_OUT).n, 1);

    assert_done(hook_detach_everywhere(PROGRAM_FENCE));
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 0);
    assert_true(has_foreign_filters("ingress", 1));
    assert_true(has_foreign_filters("egress", 2));
    assert_done(close_fence(true));
    assert_true(has_qdisc("dev0", "clsact"));
}

static void a_qdisc_of_others_is_kept_even_when_empty(void **state)
{
    assert_int_equal(bed_run("tc qdisc add dev dev0 clsact"), 0);
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    assert_done(close_fence(true));
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 0);
    assert_true(has_qdisc("dev0", "clsact"));
}

static void a_qdisc_of_ours_that_others_use_is_kept(void **state)
{
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(bed_run("tc filter add dev dev0 egress prio 2 protocol ip u32 match u32 0 0 flowid 1:1"), 0);
    assert_done(close_fence(true));
    assert_int_equal(own_filters("dev0", FENCE_OUT).n, 0);
    assert_true(has_foreign_filters("egress", 1));
    assert_true(has_qdisc("dev0", "clsact"));
}

static void another_kind_of_filter_cannot_be_overtaken(void **state)
{
    assert_int_equal(bed_run("tc qdisc add dev dev0 clsact"), 0);
    assert_int_equal(bed_run(OTHERS_U32, "ingress"), 0);
    open_with_vips();
    assert_int_equal(fence_attach(fence, "dev0"), FENCE_BEHIND);
    assert_non_null(strstr(fence_error(), "ingress"));
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 1);
    assert_int_equal(own_filters("dev0", FENCE_OUT).n, 1);
    uint32_t handle = own_filters("dev0", FENCE_IN).items[0].handle;
    assert_int_equal(fence_attach(fence, "dev0"), FENCE_BEHIND);
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 1);
    assert_int_equal(own_filters("dev0", FENCE_IN).items[0].handle, handle); /* it cannot come earlier, and is not moved in vain */

    /* gone: the next attach moves up, and leaves one of ours */
    assert_int_equal(bed_run("tc filter del dev dev0 ingress prio 1"), 0);
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 1);
    assert_done(close_fence(true));
}

/* Another's program, which accepts everything: no filter is asked then. */
static int load_accept_all(void)
{
    const struct bpf_insn code[] = {{.code = BPF_ALU64 | BPF_MOV | BPF_K}, {.code = BPF_JMP | BPF_EXIT}};
    return bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "accepts", "unspecified", code, COUNT(code), NULL);
}

#define TCX_INGRESS ((enum bpf_attach_type)46)
#define BEFORE (1u << 3)

static void assert_same_maps(int fd, int other_fd)
{
    uint32_t ids[2][64] = {};
    const int fds[] = {fd, other_fd};

    for (size_t i = 0; i < countof(fds); i++) {
        struct bpf_prog_info info = {.nr_map_ids = countof(ids[i]), .map_ids = (uintptr_t)ids[i]};
        assert_int_equal(bpf_obj_get_info_by_fd(fds[i], &info, &(uint32_t){sizeof info}), 0);
        assert_true(info.nr_map_ids > 0);
    }
    assert_memory_equal(ids[0], ids[1], sizeof ids[0]);
}

static void others_tcx_programs_stay_and_come_later(void **state)
{
    if (!tcx_is_supported()) {
        print_message("the kernel has no tcx hook (Linux 6.6)\n");
        skip();
    }
    int ifindex = (int)if_nametoindex("dev0"), program = load_accept_all(), later = load_accept_all();
    assert_int_equal(bpf_prog_attach(program, ifindex, TCX_INGRESS, 0), 0);
    open_with_vips();
    assert_int_equal(check_any_fence("dev0"), FENCE_BEHIND);
    assert_done(fence_attach(fence, "dev0"));
    struct hook_list now = tcx("dev0", FENCE_IN);
    assert_int_equal(now.n, 2);
    assert_int_equal(now.items[0].kind, PROGRAM_FENCE);
    assert_int_equal(tcx("dev0", FENCE_OUT).n, 1);

    const struct program *own = &fence->programs[0][FENCE_IN];
    assert_int_equal(own->stand_in_fd, -1);

    /* One that puts itself first is seen, and overtaken. */
    assert_int_equal(bpf_prog_attach(later, ifindex, TCX_INGRESS, BEFORE), 0);
    assert_int_equal(fence_check(fence, "dev0"), FENCE_BEHIND);
    assert_non_null(strstr(fence_error(), "tcx"));
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(tcx("dev0", FENCE_IN).n, 3);
    assert_int_equal(tcx("dev0", FENCE_IN).items[0].id, now.items[0].id);
    assert_same_maps(own->fd, own->stand_in_fd);

    /* The next run takes the place of this one. */
    assert_done(close_fence(false));
    assert_done(check_any_fence("dev0"));
    open_with_vips();
    assert_int_equal(fence_check(fence, "dev0"), FENCE_ABSENT);
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(tcx("dev0", FENCE_IN).n, 3);
    assert_int_not_equal(tcx("dev0", FENCE_IN).items[0].id, now.items[0].id);
    assert_done(close_fence(true));
    assert_int_equal(tcx("dev0", FENCE_IN).n, 2);
    assert_int_equal(tcx("dev0", FENCE_OUT).n, 0);
    (void)close(program);
    (void)close(later);
}

/* A child process attaches the filters, because it cannot get the tcx hook back. */
static void leave_filters_behind(void)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        bool is_open = bed_hide_tcx() == 0 && fence_open(&fence) == 0 && fence_vips_replace(fence, NULL, 0) == 0;
        _exit(is_open && fence_attach(fence, "dev0") == 0 && fence_attach(fence, "dev1") == 0 ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void filters_of_a_killed_daemon_go(void **state)
{
    assert_int_equal(bed_run("tc qdisc add dev dev1 clsact"), 0);
    leave_filters_behind();
    assert_int_equal(own_filters("dev1", FENCE_IN).n, 1);
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    assert_done(fence_attach(fence, "dev1"));
    assert_int_equal(has_qdisc("dev0", "clsact"), !tcx_is_supported());
    assert_true(has_qdisc("dev1", "clsact"));
    assert_int_equal(own_filters("dev1", FENCE_IN).n, tcx_is_supported() ? 0 : 1);
    assert_done(close_fence(false));
    assert_done(check_any_fence("dev0"));
    assert_done(hook_detach_everywhere(PROGRAM_FENCE));
}

static void only_exact_names_are_records(void **state)
{
    static const char *const OTHERS[] = {"loop", "lo-vipd-fence-", "lo-vipd-fence-07", "lo-vipd-fence-7x", "lo-vipd-fence-4294967303", "lo-vipd-7"};
    struct tcx_record record;

    for (size_t i = 0; i < COUNT(OTHERS); i++) {
        assert_false(tcx_name_parse(OTHERS[i], &record));
    }
    assert_true(tcx_name_parse("lo-vipd-balance-4294967295", &record));
    assert_int_equal(record.kind, PROGRAM_BALANCER);
    assert_int_equal(record.id, UINT32_MAX);
}

static void what_is_missing_is_seen_and_put_back(void **state)
{
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(bed_run("tc filter del dev dev0 egress"), 0);
    assert_int_equal(fence_check(fence, "dev0"), FENCE_ABSENT);
    assert_non_null(strstr(fence_error(), "egress"));
    assert_done(fence_attach(fence, "dev0"));

    assert_int_equal(no_link(NULL), 0); /* another interface of the same name is another interface */
    assert_int_equal(fresh_link(NULL), 0);
    assert_int_equal(fence_check(fence, "dev0"), FENCE_ABSENT);
    assert_done(fence_attach(fence, "dev0"));
    assert_done(fence_check(fence, "dev0"));
    assert_done(close_fence(true));
}

static void a_strangers_filter_with_our_handle_is_not_ours(void **state)
{
    assert_int_equal(bed_run("tc qdisc add dev dev0 clsact"), 0);
    assert_int_equal(bed_run("tc filter add dev dev0 ingress prio 1 handle 0x%x bpf bytecode '1,6 0 0 0' flowid 1:1",
                             PROGRAM_KINDS[PROGRAM_FENCE].handle_base), 0);
    open_with_vips();
    assert_done(fence_attach(fence, "dev0"));
    assert_int_equal(own_filters("dev0", FENCE_IN).n, 1);
    assert_done(close_fence(true));
    assert_true(has_foreign_filters("ingress", 1));
}

static int no_fence(void **state)
{
    return close_fence(true);
}

static int nothing_left(void **state)
{
    int r = no_fence(state);
    return no_link(state) != 0 ? -1 : r;
}

static int hide_tcx(void **state)
{
    return bed_hide_tcx();
}

#define FENCE_TEST(f) cmocka_unit_test_teardown(f, no_fence)
#define LINK_TEST(f) cmocka_unit_test_setup_teardown(f, fresh_link, nothing_left)

int main(void)
{
    const char *reason = bed_missing();
    if (reason) {
        print_message("SKIPPED: the kernel fence on interfaces: %s\n", reason);
        return EXIT_SKIPPED;
    }
    const struct CMUnitTest tests[] = {
        LINK_TEST(what_cannot_be_fenced_is_refused_with_a_reason),
        LINK_TEST(others_tcx_programs_stay_and_come_later),
        LINK_TEST(filters_of_a_killed_daemon_go),
        FENCE_TEST(only_exact_names_are_records),
    };
    const struct CMUnitTest tests_without_tcx[] = {
        LINK_TEST(attaching_is_idempotent_and_closing_leaves_it_in_force),
        LINK_TEST(what_cannot_be_fenced_is_refused_with_a_reason),
        FENCE_TEST(a_link_without_a_header_gets_its_own_program),
        LINK_TEST(an_earlier_run_is_replaced_in_its_seat),
        LINK_TEST(others_filters_stay_and_come_later),
        LINK_TEST(a_qdisc_of_others_is_kept_even_when_empty),
        LINK_TEST(a_qdisc_of_ours_that_others_use_is_kept),
        LINK_TEST(another_kind_of_filter_cannot_be_overtaken),
        LINK_TEST(what_is_missing_is_seen_and_put_back),
        LINK_TEST(a_strangers_filter_with_our_handle_is_not_ours),
    };
    int n_failed = cmocka_run_group_tests(tests, NULL, NULL);
    return n_failed + cmocka_run_group_tests(tests_without_tcx, hide_tcx, NULL);
}
