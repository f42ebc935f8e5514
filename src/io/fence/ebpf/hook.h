#ifndef VIPD_IO_FENCE_EBPF_HOOK_H
#define VIPD_IO_FENCE_EBPF_HOOK_H

/* Puts the eBPF programs of the packet fence and of the load balancer in their places on an interface.
 *
 * On both sides of an interface, the packet fence runs first, and the load balancer directly after it. `lo`
 * has only the load balancer, at its ingress. A program stays attached when the daemon ends, and the next
 * daemon replaces it without a gap. Other software's programs are never detached.
 *
 * All functions act on the network namespace of the calling thread, and wait for the kernel's rtnl lock. Only
 * one thread may use them at a time. After any other result than 0, fence_error() describes it. */

#include "base/base.h"

constexpr int LO_IFINDEX = 1;              /* the index of `lo` in every network namespace */
constexpr unsigned HOOK_PROGRAMS_MAX = 64; /* the kernel's limit of tcx programs on one side */
constexpr uint32_t PROGRAM_ID_ANY = 0;

enum fence_side
{
    FENCE_IN = 0,
    FENCE_OUT,
    FENCE_SIDES_N
};

/* The reasons why a program is not in force. */
enum fence_outcome
{
    FENCE_ABSENT = 1, /* It is not attached, or an earlier daemon's program is attached instead. */
    FENCE_BEHIND,     /* Another program runs in its place, and may let packets bypass it. */
};

enum program_kind
{
    PROGRAM_FENCE = 0,
    PROGRAM_BALANCER,
    PROGRAM_FOREIGN, /* The program belongs to other software. */
};
constexpr unsigned OWN_PROGRAM_KINDS_N = PROGRAM_FOREIGN;

struct bpf_object;

/* A program that this process has loaded. */
struct program
{
    enum program_kind kind;
    uint32_t id;
    int fd;
    const char *name;
    const struct bpf_object *stand_in_source; /* the program's object, or nullptr if it needs no stand-in */
    int stand_in_fd;                          /* -1 until stand_in_load() has succeeded */
};

struct attached_program
{
    enum program_kind kind;
    uint32_t id;
    uint32_t handle;   /* only for a tc filter */
    uint16_t priority; /* only for a tc filter; the lowest runs first */
};

/* The programs on one side of an interface, in the order in which they run. */
struct hook_list
{
    struct attached_program items[HOOK_PROGRAMS_MAX];
    unsigned n;
    uint64_t revision; /* only for tcx; the kernel increments it with every change of the hook */
};

struct hook_link
{
    const struct hook_ops *ops;
    const char *dev;
    int ifindex;
};

/* A way to attach programs. Each function returns 0 or a negative errno. */
struct hook_ops
{
    const char *noun; /* what messages call an attached program */

    int (*list)(const struct hook_link *link, enum fence_side side, struct hook_list *ret);

    /* Attaches a program at hook_find_place(), and detaches the other programs of its kind. */
    int (*attach)(const struct hook_link *link, enum fence_side side, struct program *program);

    /* Detaches all programs of a kind from both sides. */
    int (*detach)(const struct hook_link *link, enum program_kind kind);
};

extern const struct hook_ops TCX_HOOK_OPS; /* the tcx hook of Linux 6.6 and later */
extern const struct hook_ops TC_HOOK_OPS;  /* filters of a clsact qdisc, for older kernels */

/* Returns the way in which programs are attached on this kernel. */
const struct hook_ops *hook_choose_ops(void);

/* Looks up an interface. The result points to `dev`. Returns 0 or -ENODEV. */
[[nodiscard]] int hook_find_link(const struct hook_ops *ops, const char *dev, struct hook_link *ret);

/* Returns the position of the first program of a kind, or -1 if there is none. */
int hook_find_kind(const struct hook_list *list, enum program_kind kind);

/* Returns the position in which a program of a kind belongs, or -1 if it must follow a packet fence that is
 * missing. */
int hook_find_place(const struct hook_link *link, const struct hook_list *list, enum program_kind kind);

/* Returns 1 if a program of a kind is attached in any position, 0 if not, or a negative errno. */
int hook_has_kind(const struct hook_link *link, enum program_kind kind);

/* Checks that a program is in its place on each side. With PROGRAM_ID_ANY, every program of that kind counts.
 * Returns 0, an enum fence_outcome or a negative errno. */
[[nodiscard]] int hook_check(const struct hook_link *link, const struct program programs[FENCE_SIDES_N]);

/*
 * Puts a program in its place on each side, or as near to it as other tc filters allow. Returns 0, -EBUSY if
 * an `ingress` qdisc is in the way of tc filters, -ENOSPC if no priority is free for them, -ERANGE if the tcx
 * hook is full, or another negative errno.
 */
[[nodiscard]] int hook_attach(const struct hook_link *link, struct program programs[FENCE_SIDES_N]);

/* Detaches the programs of a kind from all interfaces, whichever daemon has attached them. Continues after an
 * error. Returns 0 or the first negative errno. */
[[nodiscard]] int hook_detach_everywhere(enum program_kind kind);

#endif
