/* The daemon's half of the kernel fence; fence.bpf.c is the kernel's. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/fence/ebpf/echo_map.h"
#include "io/fence/ebpf/kept_map.h"
#include "io/fence/ebpf/private.h"

#include <linux/capability.h>
#include <linux/pkt_cls.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/utsname.h>

#include "fence.skel.h"
#include "io/fence/ebpf/tcx_record.h"
#include "io/fence/ebpf/trie_size.h"
#include "io/process/clock.h"
#include "io/process/privilege.h"

/* An abstract socket lives in its network namespace and dies with its process: the name is a lock on the namespace's
 * hooks. Two daemons there would replace each other's programs, and each would believe itself fenced. */
#define LOCK_NAME "vipd-fence"

/* ------------------------------------------------------------------------------------------------- open and close */

static bool has_capability(unsigned capability)
{
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {0};
    if (syscall(SYS_capget, &head, data) != 0) {
        return true; /* then the kernel's own words must do */
    }
    return (data[CAP_TO_INDEX(capability)].effective & CAP_TO_MASK(capability)) != 0;
}

/* Turns what the kernel said to a load into what is missing. */
static int explain_load(int r)
{
    struct utsname kernel = {0};
    (void)uname(&kernel);
    bool bpf = has_capability(CAP_BPF) || has_capability(CAP_SYS_ADMIN);
    bool net = has_capability(CAP_NET_ADMIN);
    if (r == -EPERM && privilege_is_in_user_namespace()) {
        return fence_set_error(r, "cannot load the packet fence: eBPF is not permitted in a user namespace (an unprivileged container)");
    }
    if ((r == -EPERM || r == -EACCES) && !(bpf && net)) {
        return fence_set_error(-EPERM, "cannot load the packet fence: missing %s%s%s", bpf ? "" : "CAP_BPF",
                          bpf || net ? "" : " and ", net ? "" : "CAP_NET_ADMIN");
    }
    if (r != -ENOMEM && fence_verifier_has_rejected()) {
        return fence_set_error(-EOPNOTSUPP, "cannot load the packet fence: the verifier of Linux %s rejects %s", kernel.release, fence_get_libbpf_warning());
    }
    if (r == -EPERM) {
        return fence_set_error(-EPERM,
                          "cannot load the packet fence: not permitted (kernel %s; before 5.11 it needs CAP_SYS_RESOURCE or a higher RLIMIT_MEMLOCK; a security module may forbid bpf()): %s",
                          kernel.release, fence_get_libbpf_warning());
    }
    if (r == -ENOMEM) {
        return fence_set_error(r, "cannot load the packet fence: out of memory");
    }
    return fence_set_error(-EOPNOTSUPP,
                      "cannot load the packet fence: kernel %s does not support it (needed: Linux 5.8 with CONFIG_BPF_SYSCALL, CONFIG_NET_CLS_BPF, CONFIG_NET_CLS_ACT, CONFIG_NET_SCH_INGRESS): %s: %s",
                      kernel.release, strerror(-r), fence_get_libbpf_warning());
}

int fence_lock(int *ret_fd)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    memcpy(name.sun_path + 1, LOCK_NAME, sizeof(LOCK_NAME) - 1); /* the leading NUL makes it abstract */
    socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + sizeof(LOCK_NAME));
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&name, len) != 0) {
        if (errno == EADDRINUSE) {
            return fence_set_error(-errno, "another vipd is running in this network namespace");
        }
        return fence_set_error_if_failed(-errno, "cannot lock the packet fence");
    }
    *ret_fd = fd_take_ownership(&fd);
    return 0;
}

/* Makes an array of `n` words accessible without system calls. */
static int map_words(const struct bpf_map *map, size_t n, uint64_t **ret)
{
    void *memory = mmap(NULL, n * sizeof(uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED, bpf_map__fd(map), 0);
    if (memory == MAP_FAILED) {
        return fence_set_error_if_failed(-errno, "cannot map the packet fence's array %s", bpf_map__name(map));
    }
    *ret = memory;
    return 0;
}

#define PROGRAMS_N (2 * FENCE_SIDES_N) /* [bare][side] */

static int note_programs(struct fence *fence)
{
    const struct fence_bpf *skeleton = fence->skeleton;
    const bool has_shortcut = bpf_program__autoload(skeleton->progs.vipd_in);
    const struct bpf_program *const programs[PROGRAMS_N] = {has_shortcut ? skeleton->progs.vipd_in : skeleton->progs.vipd_in_full,
                                                            has_shortcut ? skeleton->progs.vipd_out : skeleton->progs.vipd_out_full,
                                                            skeleton->progs.vipd_in_bare, skeleton->progs.vipd_out_bare};
    fence->vips_fd = bpf_map__fd(skeleton->maps.vips);
    fence->expiring_fd = bpf_map__fd(skeleton->maps.expiring);
    fence->vip_links_fd = bpf_map__fd(skeleton->maps.vip_links);
    fence->interfaces_fd = bpf_map__fd(skeleton->maps.interfaces);
    fence->kept_fd = bpf_map__fd(skeleton->maps.kept);
    fence->withheld_fd = bpf_map__fd(skeleton->maps.withheld);
    fence->ports_fd = bpf_map__fd(skeleton->maps.ports);
    fence->watched_fd = bpf_map__fd(skeleton->maps.watched);
    fence->learnt_ports_fd = bpf_map__fd(skeleton->maps.learnt_ports);
    fence->new_ports_fd = bpf_map__fd(skeleton->maps.new_ports);
    fence->alerts_fd = bpf_map__fd(skeleton->maps.alerts);
    fence->kernel_has_fd = bpf_map__fd(skeleton->maps.kernel_has);
    for (uint32_t i = 0; i < PROGRAMS_N; i++) {
        const uint32_t bare = i / FENCE_SIDES_N;
        const uint32_t side = i % FENCE_SIDES_N;
        int err = program_describe(programs[i], &fence->programs[bare][side]);
        if (err) {
            return err;
        }
        fence->programs[bare][side].stand_in_source = skeleton->obj;
    }
    return 0;
}

static void shrink_tries_if_charged(const struct fence_bpf *skeleton)
{
    struct bpf_map *const tries[] = {skeleton->maps.ports, skeleton->maps.kept};
    struct rlimit limit;

    if (!trie_is_charged_in_full() || getrlimit(RLIMIT_MEMLOCK, &limit) != 0) {
        return;
    }
    FOR_ALL(trie, tries) {
        size_t entry_size = bpf_map__key_size(*trie) + bpf_map__value_size(*trie);
        uint32_t n_entries = trie_choose_charged_entries(bpf_map__max_entries(*trie), entry_size, limit.rlim_cur);
        (void)bpf_map__set_max_entries(*trie, n_entries); /* It fails only for a map that exists already. */
    }
    (void)bpf_map__set_max_entries(skeleton->maps.withheld, FENCE_WITHHELD_CHARGED_MAX);
}

/* Returns whether this process may load a program that compares two pointers into a packet. Without CAP_PERFMON, that needs Linux 6.6 or a backport. */
static bool may_read_packets_directly(void)
{
    static const struct bpf_insn COMPARISON[] = {
        {.code = BPF_LDX | BPF_MEM | BPF_W, .dst_reg = BPF_REG_2, .src_reg = BPF_REG_1, .off = offsetof(struct __sk_buff, data)},
        {.code = BPF_LDX | BPF_MEM | BPF_W, .dst_reg = BPF_REG_3, .src_reg = BPF_REG_1, .off = offsetof(struct __sk_buff, data_end)},
        {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0},
        {.code = BPF_JMP | BPF_JGT | BPF_X, .dst_reg = BPF_REG_2, .src_reg = BPF_REG_3, .off = 1},
        {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = 1},
        {.code = BPF_JMP | BPF_EXIT},
    };
    AUTO_CLOSE int fd = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, nullptr, "", COMPARISON, countof(COMPARISON), nullptr);

    return fd >= 0;
}

/* NULL: errno */
static struct fence_bpf *load(bool has_shortcut)
{
    struct fence_bpf *skeleton = fence_bpf__open();
    if (!skeleton) {
        return NULL;
    }
    (void)bpf_program__set_autoload(skeleton->progs.vipd_in, has_shortcut);
    (void)bpf_program__set_autoload(skeleton->progs.vipd_out, has_shortcut);
    (void)bpf_program__set_autoload(skeleton->progs.vipd_in_full, !has_shortcut);
    (void)bpf_program__set_autoload(skeleton->progs.vipd_out_full, !has_shortcut);
    skeleton->rodata->has_redirect_neigh = libbpf_probe_bpf_helper(BPF_PROG_TYPE_SCHED_CLS, BPF_FUNC_redirect_neigh, NULL) != 0;
    shrink_tries_if_charged(skeleton);
    int r = fence_bpf__load(skeleton);
    if (r < 0) {
        fence_bpf__destroy(skeleton);
        errno = -r;
        return NULL;
    }
    return skeleton;
}

/* NULL: errno */
static struct fence_bpf *load_with_retries(bool has_shortcut)
{
    struct fence_bpf *skeleton = load(has_shortcut);

    for (int i = 1; !skeleton && errno == EAGAIN && i < LOAD_TRIES; i++) {
        skeleton = load(has_shortcut);
    }
    return skeleton;
}

/* An ARP request for 192.0.2.1 (RFC 5737: nobody's) under a lease that runs and under one that ends now. */
static int self_test(struct fence *fence)
{
    static const uint8_t frame[64] = {
        [0] = 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, [12] = 0x08, 0x06, [14] = 0, 1, 8, 0, 6, 4, 0, 1,
        [28] = 192, 0, 2, 2, [38] = 192, 0, 2, 1,
    };
    static const struct addr nobody = {.family = 4, .bytes = {192, 0, 2, 1}};
    bool while_leased = true, afterwards = false;
    uint32_t ns;
    int r = fence_vip_add(fence, &nobody);
    if (r < 0) {
        return r;
    }
    fence_set_lease(fence, clock_ns(CLOCK_BOOTTIME) + 60 * 1000000000ull);
    r = fence_try(fence, FENCE_IN, false, frame, sizeof(frame), 1, &while_leased, &ns);
    fence_set_lease(fence, clock_ns(CLOCK_BOOTTIME));
    if (r == 0) {
        r = fence_try(fence, FENCE_IN, false, frame, sizeof(frame), 1, &afterwards, &ns);
    }
    fence_set_lease(fence, 0);
    int deleted = fence_vip_del(fence, &nobody);
    if (r < 0) {
        return r;
    }
    if (deleted < 0) {
        return deleted;
    }
    if (while_leased || !afterwards) {
        return fence_set_error(-EOPNOTSUPP,
                          "the packet fence fails its self-test: it %s (does a time namespace shift CLOCK_BOOTTIME?)",
                          while_leased ? "drops packets during a lease" : "passes packets after the lease has expired");
    }
    return 0;
}

/* Takes the lock, loads the programs and tests them. After an error the caller closes the fence. */
static int lock_and_load(struct fence *fence)
{
    int err = fence_lock(&fence->lock_fd);
    if (err) {
        return err;
    }
    /* With the lock taken, no other process can be between recording a program and attaching it. */
    tcx_record_prune();
    tcx_register_attached_programs();
    fence->hook_ops = hook_choose_ops();
    fence_capture_libbpf_warnings();
    fence->skeleton = may_read_packets_directly() ? load_with_retries(true) : NULL;
    if (!fence->skeleton) { /* A verifier that rejects the shortcut must not cost the whole fence. */
        fence->skeleton = load_with_retries(false);
    }
    if (!fence->skeleton) {
        return explain_load(-errno);
    }
    fence->lease = (uint64_t *)fence->skeleton->data_lease->lease;
    err = map_words(fence->skeleton->maps.hints, FENCE_HINT_WORDS, &fence->hint_words);
    if (err) {
        return err;
    }
    fence->hints = hints_new(fence->hint_words);
    if (!fence->hints) {
        return fence_set_error(-ENOMEM, "cannot open the packet fence: out of memory");
    }
    err = map_words(fence->skeleton->maps.lifetime, 1, &fence->lifetime);
    if (err) {
        return err;
    }
    err = map_words(fence->skeleton->maps.echoes, FENCE_ECHO_KEYS_N, &fence->echoes);
    if (err) {
        return err;
    }
    err = note_programs(fence);
    if (err) {
        return err;
    }
    return self_test(fence);
}

int fence_open(struct fence **ret)
{
    struct fence *fence = calloc(1, sizeof(*fence));
    if (!fence) {
        return fence_set_error(-ENOMEM, "cannot open the packet fence: out of memory");
    }
    fence->lock_fd = -1;
    int r = lock_and_load(fence);
    if (r < 0) {
        fence_close(fence, false);
        return r;
    }
    *ret = fence;
    return 0;
}

int fence_close(struct fence *fence, bool remove)
{
    if (!fence) {
        return 0;
    }
    int r = 0;
    if (remove) {
        r = hook_detach_everywhere(PROGRAM_FENCE);
    }
    if (fence->lifetime) {
        (void)munmap(fence->lifetime, sizeof(uint64_t));
    }
    if (fence->hint_words) {
        (void)munmap(fence->hint_words, FENCE_HINT_WORDS * sizeof(uint64_t));
    }
    hints_free(fence->hints);
    for (unsigned i = 0; i < PROGRAMS_N; i++) {
        struct program *program = &fence->programs[i / FENCE_SIDES_N][i % FENCE_SIDES_N];
        if (program->stand_in_source != nullptr) {
            fd_close(&program->stand_in_fd);
        }
    }
    if (fence->echoes) {
        (void)munmap(fence->echoes, FENCE_ECHO_KEYS_N * sizeof(uint64_t));
    }
    fence_bpf__destroy(fence->skeleton);
    port_rules_clear(&fence->port_rules);
    fd_close(&fence->lock_fd);
    free(fence);
    return r;
}

/* ------------------------------------------------------------------------------------------- lease, counters, trial */

void fence_set_lease(struct fence *fence, uint64_t end_boottime_ns)
{
    __atomic_store_n(&fence->lease[FENCE_LEASE_END], fence->sealed ? 0 : end_boottime_ns, __ATOMIC_RELEASE);
}

void fence_set_link_deadline(struct fence *fence, uint64_t end_boottime_ns)
{
    __atomic_store_n(&fence->lease[FENCE_LEASE_LINK_END], fence->sealed ? 0 : end_boottime_ns, __ATOMIC_RELEASE);
}

void fence_set_alone_deadline(struct fence *fence, uint64_t end_boottime_ns)
{
    __atomic_store_n(&fence->lease[FENCE_LEASE_ALONE_END], fence->sealed ? 0 : end_boottime_ns, __ATOMIC_RELEASE);
}

void fence_set_daemon_deadline(struct fence *fence, uint64_t end_boottime_ns)
{
    __atomic_store_n(&fence->lease[FENCE_LEASE_DAEMON_END], end_boottime_ns, __ATOMIC_RELEASE);
}

void fence_replace_lifetime(struct fence *fence, uint64_t end_boottime_ns)
{
    __atomic_store_n(fence->lifetime, end_boottime_ns, __ATOMIC_RELEASE);
}

void fence_set_lifetime(struct fence *fence, uint64_t end_boottime_ns)
{
    if (end_boottime_ns > __atomic_load_n(fence->lifetime, __ATOMIC_ACQUIRE)) {
        fence_replace_lifetime(fence, end_boottime_ns);
    }
}

void fence_set_has_balancer(const struct fence *fence, bool has_balancer)
{
    __atomic_store_n(&fence->lease[FENCE_LEASE_HAS_BALANCER], has_balancer, __ATOMIC_RELEASE);
}

uint64_t fence_take_dropped_digest(struct fence *fence)
{
    return __atomic_exchange_n(&fence->lease[FENCE_LEASE_DROPPED], 0, __ATOMIC_RELAXED);
}

uint64_t fence_digest_address(const struct addr *addr)
{
    uint64_t words[2] = {0};

    memcpy(words, addr->bytes, addr_size(addr));
    return FENCE_DIGEST(words);
}

void fence_seal(struct fence *fence)
{
    fence->sealed = true;
    fence_set_link_deadline(fence, 0);
    fence_set_alone_deadline(fence, 0);
    fence_set_lease(fence, 0);
}

void fence_share(const struct fence *fence, int *ret_vips_fd, int *ret_lease_fd)
{
    *ret_vips_fd = fence->vips_fd;
    *ret_lease_fd = bpf_map__fd(fence->skeleton->maps.data_lease);
}

uint64_t fence_lease(const struct fence *fence)
{
    return __atomic_load_n(&fence->lease[FENCE_LEASE_END], __ATOMIC_ACQUIRE);
}

int fence_stats(const struct fence *fence, struct fence_stats *ret)
{
    uint64_t sums[FENCE_DROPS_N] = {0};
    int r = 0;
    for (uint32_t i = 0; r == 0 && i < FENCE_DROPS_N; i++) {
        r = fence_sum_per_cpu_counters(MAP_FD(fence, drops), &i, &sums[i], 1);
    }
    *ret = (struct fence_stats){
        .arp_in = sums[FENCE_DROP_ARP_IN],
        .nd_in = sums[FENCE_DROP_ND_IN],
        .ip_in = sums[FENCE_DROP_IP_IN],
        .arp_out = sums[FENCE_DROP_ARP_OUT],
        .nd_out = sums[FENCE_DROP_ND_OUT],
        .ip_out = sums[FENCE_DROP_IP_OUT],
        .unreadable = sums[FENCE_DROP_UNREADABLE],
    };
    return r;
}

int fence_try(const struct fence *fence, enum fence_side side, bool bare, const void *frame, size_t len,
              uint32_t repeat, bool *ret_dropped, uint32_t *ret_ns)
{
    LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = frame, .data_size_in = (uint32_t)len, .repeat = (int)repeat);
    int r = bpf_prog_test_run_opts(fence->programs[bare][side].fd, &opts);
    if (r < 0) {
        return fence_set_error_if_failed(r, "cannot test the packet fence");
    }
    if (opts.retval != TC_ACT_SHOT && opts.retval != (uint32_t)TC_ACT_UNSPEC) {
        return fence_set_error(-EPROTO, "the packet fence returned the unexpected verdict %u", opts.retval);
    }
    *ret_dropped = opts.retval == TC_ACT_SHOT;
    *ret_ns = opts.duration;
    return 0;
}
