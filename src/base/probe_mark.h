#ifndef VIPD_BASE_PROBE_MARK_H
#define VIPD_BASE_PROBE_MARK_H

/* A node's probe of a VIP says whether the node can serve that VIP, in bytes that other hosts ignore. The
 * daemon and the packet fence both include this file (docs/design/last-holder.md). */

/* An ARP probe has its mark in the first four bytes of the Ethernet padding. */
#define PROBE_MARK_PADDING 0x76697031u
#define PROBE_MARK_PADDING_OF_LAST_RESORT 0x76697032u

/* A neighbour solicitation has its mark in the flow label. */
#define PROBE_MARK_LABEL_MASK 0xfffffu
#define PROBE_MARK_LABEL 0x7631u
#define PROBE_MARK_LABEL_OF_LAST_RESORT 0x7632u

#endif
