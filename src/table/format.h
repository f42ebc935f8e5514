#ifndef VIPD_CORE_FORMAT_H
#define VIPD_CORE_FORMAT_H

/* Formats: one number for all that nodes of different versions have to understand of each other (docs/design/formats.md). The log
 * and its snapshots are written in the cluster's format, which the table has; what goes from one node to another, in
 * the highest that both read. A version that adds a command, or a field to one of these, takes the next number.
 *
 *   1   vipd 0.1
 *   2   vipd 0.2
 *   3   vipd 0.3
 *   4   vipd 0.4
 *   5   vipd 0.5
 *   6   vipd 0.6
 *   7   vipd 0.7
 *   8   vipd 0.8 */

/* A build that pretends to be of the next version; tests put it beside this one. */
#ifndef VIPD_PRETEND_FORMAT
#define VIPD_PRETEND_FORMAT 0
#endif

#define FORMAT_FIRST 1u /* what this version reads: never more than the last format of the version before it */
#define FORMAT_LAST (8u + VIPD_PRETEND_FORMAT)

#endif
