/*
 * This library makes the kernel's verifier reject eBPF programs of the daemon. test_survival.py loads it
 * with LD_PRELOAD.
 *
 * In each program whose name begins with the value of REJECTED_PROGRAM, the first instruction is replaced by
 * one that reads an uninitialised register. A value that ends with `$` is a whole name.
 */

#include <dlfcn.h>
#include <linux/bpf.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYSCALL_ARGS_N 6

static void corrupt_matching_program(const union bpf_attr *attr)
{
    const char *prefix = getenv("REJECTED_PROGRAM");

    if (prefix == NULL) {
        return;
    }
    size_t len = strcspn(prefix, "$");
    if (strncmp(attr->prog_name, prefix, len) != 0 || (prefix[len] == '$' && attr->prog_name[len] != '\0')) {
        return;
    }
    struct bpf_insn *instructions =
        (struct bpf_insn *)(uintptr_t)attr->insns; // NOLINT(performance-no-int-to-ptr)
    if (instructions[0].code == (BPF_JMP | BPF_CALL) && instructions[0].src_reg == BPF_PSEUDO_CALL) {
        instructions +=
            1 + instructions[0].imm; /* The program only calls a function, which is damaged instead. */
    }
    instructions[0] =
        (struct bpf_insn){.code = BPF_ALU64 | BPF_MOV | BPF_X, .dst_reg = BPF_REG_0, .src_reg = BPF_REG_7};
}

long syscall(long number, ...)
{
    long (*next)(long, ...) = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    long args[SYSCALL_ARGS_N];
    va_list list;

    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGS_N; i++) {
        args[i] = va_arg(list, long);
    }
    va_end(list);
    if (number == SYS_bpf && (int)args[0] == BPF_PROG_LOAD) {
        corrupt_matching_program((const union bpf_attr *)args[1]); // NOLINT(performance-no-int-to-ptr)
    }
    return next(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
