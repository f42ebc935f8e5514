#ifndef VIPD_CORE_LIMITS_H
#define VIPD_CORE_LIMITS_H

/* Everything that a peer or a user can grow has a limit; docs/reference/limits.md states them for users. The
 * simulator (tests/sim) builds with smaller ones, so that a cluster is cheap to restart. */

#define NAME_MAX_LEN 63         /* bytes of a node's, VIP's, group's or cluster's name, without the NUL */
#define NAME_SIZE (NAME_MAX_LEN + 1)
#define DEV_SIZE 16             /* IFNAMSIZ */
#ifndef NODES_MAX
#define NODES_MAX 64            /* slots of nodes; a node set is one uint64_t */
#endif
#define VOTERS_MAX 7
#define FORMER_MAX 8            /* recoveries of a cluster that it remembers, a ring */
#define VOTER_REPLACE_MS 60000 /* at the founding: a voter lost for so long is replaced */
#ifndef VIPS_MAX
#define VIPS_MAX 16384
#endif
#ifndef PORTION_MIN
#define PORTION_MIN 64          /* VIPs that may leave the nodes that hold them in one entry ... */
#endif
#define PORTIONS_MAX 64         /* ... or, of a plan with more, so many that it takes no more entries than this */
#define GROUPS_IN_USE_MAX 256   /* groups that have attributes, or a VIP that is not deleted */
#define GROUPS_MAX (2 * GROUPS_IN_USE_MAX) /* slots of groups; a deleted VIP keeps its group until it has been released */
#define PREFERS_MAX 8           /* weighted preferences of one VIP or group */
#define APART_MAX 8             /* apart-from references of one VIP */
#ifndef LINKS_MAX
#define LINKS_MAX 256           /* interfaces that one node reports */
#define LINK_NAMES_MAX 512      /* entries of a node's links: one for each interface, and one for each alternative name */
#endif
#define LINKS_MAX_FORMAT_5 16   /* both of these limits while the cluster's format is below 6 */
#define TRACKED_MAX 16          /* interfaces that the VIPs of a cluster need besides their own */
#define NEIGHBORS_MAX 4          /* BGP routers of one node */
#define BGP_HOLD_MS 9000
#define COMMUNITIES_SIZE 128    /* bytes of a list of BGP communities, with commas and the NUL */
#define NEIGHBOR_WHY_SIZE 64    /* bytes of the reason why there is no session with one, with the NUL */
#define ROUTES_SIZE 512         /* bytes of the routes that one VIP brings along, with commas and the NUL */
#define RULES_SIZE 128          /* likewise of its rules of policy routing */
#define TRACK_SIZE 64           /* bytes of those of one VIP, with commas and the NUL */
#define UNITS_SIZE 256          /* bytes of the units that follow one VIP, with commas and the NUL */
#define OPEN_PORTS_MAX 64       /* ports or ranges of ports that one VIP lists */
#define OPEN_PORTS_TOTAL_MAX 32768 /* likewise all VIPs together */
#define OPEN_PORTS_SIZE (OPEN_PORTS_MAX * sizeof "65534-65535/sctp") /* bytes of one VIP's list, with commas and the NUL */
#define IGNORED_PORTS_MAX 16    /* ports or ranges of ports in one VIP's `ignore-ports` */
#define IGNORED_PORTS_SIZE (IGNORED_PORTS_MAX * sizeof "65534-65535/sctp")
#define LEARNT_PORTS_MAX 16     /* ports of one VIP that nodes are judged for */
#define LEARNT_PORTS_TOTAL_MAX (2 * VIPS_MAX) /* likewise of all VIPs together */
#define VIP_ATTRIBUTES_MAX 32   /* one a bit of enum vip_set */
#define LINK_HOPS_MAX 4         /* next hops of the host's routes by one interface */
#define LINK_PREFIXES_MAX 8     /* own addresses of one reported interface, one of each subnet first */
#ifndef HISTORY_MAX
#define HISTORY_MAX 8192        /* entries of the replicated history, a ring */
#endif
#ifndef HISTORY_NAMES_BYTES
#define HISTORY_NAMES_BYTES (1u << 20) /* of its entries that are about many VIPs, for their names; a ring */
#endif
#ifndef KEPT_MAX
#define KEPT_MAX 8              /* documents of earlier revisions, a ring */
#endif
#ifndef KEPT_BYTES_MAX
#define KEPT_BYTES_MAX 524288   /* bytes of each */
#endif
#define DEDUP_MAX 256           /* request ids remembered in format 1, a ring */
#ifndef SESSIONS_MAX
#define SESSIONS_MAX 16384      /* clients whose last change is remembered */
#define SESSIONS_HASH 32768     /* places of their index */
#endif
#ifndef SESSIONS_ANSWERS_BYTES
#define SESSIONS_ANSWERS_BYTES (1u << 20) /* of the answers to them, where those tell more than the table does; a ring */
#endif
#define CHECKS_MAX 64           /* health checks; a set of checks is one uint64_t */
#define CHECK_TARGET_MAX_LEN 255 /* bytes of what a check looks at */
#define CHECK_TARGET_SIZE (CHECK_TARGET_MAX_LEN + 1)
#ifndef SERVICES_MAX
#define SERVICES_MAX 256
#endif
#define BACKENDS_MAX 32         /* of one service; a set of them is one uint32_t */
#define SERVICE_VIPS_MAX 16     /* VIPs of one service */
#define SERVICE_PORTS_MAX 16    /* its ports or ranges of ports */
#define SERVICE_ALLOW_MAX 16    /* prefixes of clients that may use it */
#define SERVICE_TARGET_SIZE 128 /* of what its health check asks for, with the NUL */
#define RECEIVERS_MAX 16        /* receivers of notifications */
#define RECEIVER_TARGET_SIZE 512 /* bytes of one's addresses or URL, with the NUL */
#define RECEIVER_FILTER_SIZE 256 /* bytes of the names of VIPs, of groups, or of nodes that it is told of, with commas and the NUL */
#define RECEIVER_WHY_SIZE 160   /* of the sentence that says why a message was lost, with the NUL */
#define ALERTS_MAX 128          /* problems that notifications have announced, or are about to */
#define HOOK_PROGRAM_MAX_LEN 31 /* bytes of the name of a hook's program */
#define HOOK_PROGRAM_SIZE (HOOK_PROGRAM_MAX_LEN + 1)
#define HOOK_TIMEOUT_MIN_MS 10
#define HOOK_TIMEOUT_MAX_MS 60000
#define HOOK_TIMEOUT_DEFAULT_MS 2000
#define MAC_SIZE 6              /* bytes of an Ethernet address */
#define CREDENTIAL_SIZE 33      /* of the public half of a node's credential: a compressed point of P-256 */
#define PROOF_MAX 72            /* of a signature by it, in DER */
#define CONFLICTS_MAX 32        /* changed conflicts of one report and entry; the others follow in the next */
#define REACHED_MAX 64          /* VIPs of one entry that tells whether they are reached; the others follow in the next */
#define SILENCE_LAST 15         /* reasons why one is not (struct vip) */
#define WHO_SIZE 32             /* who asked: "uid 0 on a" */
#define MAINTENANCE_WORDS_MAX 1024 /* bytes of a maintenance's command, each word with its NUL */
#define MAINTENANCE_TAIL_SIZE 512  /* of the end of its output that is kept, with the NUL */
#define MAINTENANCE_WHY_SIZE 192   /* of the sentence that says why it stopped, with the NUL */

#define VERSION_SIZE 32

#define SLOT_NONE (-1)

#endif
