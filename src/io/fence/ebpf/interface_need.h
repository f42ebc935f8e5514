#ifndef VIPD_IO_FENCE_EBPF_INTERFACE_NEED_H
#define VIPD_IO_FENCE_EBPF_INTERFACE_NEED_H

/* Decides whether an interface needs the eBPF packet fence (docs/design/fence.md, "Interfaces"). */

enum link_need
{
    LINK_NEED_NOW,
    /* The interface is a guest's port of a bridge, which has its own packet fence. A host may have hundreds
     * of them, so a starting daemon does not wait for them. */
    LINK_NEED_SOON,
    /* The interface is down, and may be about to move into a container or to join a bridge. It gets no
     * packet fence yet, but keeps one that it has. */
    LINK_NEED_LATER,
    /* The interface is a guest's port, and the kernel has no tcx hook. The guest's manager may need the
     * port's qdisc. */
    LINK_NEED_NONE,
};

/* Reads the state of an interface, which waits for the kernel's rtnl lock. Returns LINK_NEED_NOW after an
 * error. */
enum link_need link_need_read(int ifindex);

#endif
