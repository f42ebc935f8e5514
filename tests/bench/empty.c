/* bench_empty INTERFACE: attaches a program that does nothing to the ingress and the egress of an interface.
 * It uses the hooks that the packet fence would: tcx, or tc filters before Linux 6.6. */

#include <net/if.h>
#include <stdcountof.h>
#include <stdio.h>

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/pkt_cls.h>

/* These types of attachment are newer than the kernel's headers that vipd is built with. */
constexpr int TCX_INGRESS = 46;
constexpr int TCX_EGRESS = 47;

static bool attach_to_tcx(int program, int ifindex)
{
    return bpf_prog_attach(program, ifindex, (enum bpf_attach_type)TCX_INGRESS, 0) == 0 &&
           bpf_prog_attach(program, ifindex, (enum bpf_attach_type)TCX_EGRESS, 0) == 0;
}

static bool attach_filter(int program, int ifindex, enum bpf_tc_attach_point side)
{
    struct bpf_tc_hook hook = {.sz = sizeof hook, .ifindex = ifindex, .attach_point = side};
    struct bpf_tc_opts filter = {.sz = sizeof filter, .prog_fd = program};

    return bpf_tc_attach(&hook, &filter) == 0;
}

static bool attach_filters(int program, int ifindex)
{
    struct bpf_tc_hook qdisc = {.sz = sizeof qdisc, .ifindex = ifindex, .attach_point = BPF_TC_INGRESS};

    return bpf_tc_hook_create(&qdisc) == 0 && attach_filter(program, ifindex, BPF_TC_INGRESS) &&
           attach_filter(program, ifindex, BPF_TC_EGRESS);
}

int main(int argc, char **argv)
{
    static const struct bpf_insn EMPTY[] = {
        {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = TC_ACT_UNSPEC},
        {.code = BPF_JMP | BPF_EXIT},
    };

    if (argc != 2) {
        fprintf(stderr, "usage: bench_empty INTERFACE\n");
        return 2;
    }
    int ifindex = (int)if_nametoindex(argv[1]);
    int program = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "empty", "", EMPTY, countof(EMPTY), nullptr);
    if (program < 0 || !(attach_to_tcx(program, ifindex) || attach_filters(program, ifindex))) {
        perror("bench_empty");
        return 1;
    }
    return 0;
}
