#ifndef VIPD_SIM_RULES_H
#define VIPD_SIM_RULES_H

/* Included before everything else in the simulator's build of the product (CMakeLists.txt): here RULE() asks whether the
 * rule is in force in this run. The labels are those of docs/reference/safety.md. X(label, what it means to break it). */

#define SIM_RULES(X)                                                                                                   \
    X(L0, "an entry does not look whether the state that it was decided on is still so")                               \
    X(V1_ADMIT, "a voter acks a node that its table does not admit")                                                   \
    X(V1_GEN, "a voter acks under any gen")                                                                            \
    X(V1_PROMISE, "a voter acks without a promise")                                                                    \
    X(V1_SLEW, "a promise is waited for as long as ever on a clock that is slewed fast")                               \
    X(V1_ATOMIC, "the check comes before a fence is applied, the ack after it")                                        \
    X(V1_SEQ, "old heartbeats are acked, too")                                                                         \
    X(V1_KEEP, "an admit resets the voters' promises")                                                                 \
    X(V2_CATCH, "a voter is armed before it has caught up")                                                            \
    X(V2_PROMISE, "a restarted voter begins without promises")                                                         \
    X(V2_DISK, "entries are applied before they are on the node's own disk")                                           \
    X(V2_LOWER, "a log that was cut does not lower what a node has to catch up with")                                  \
    X(N1_LENGTH, "a lease is longer than a promise allows")                                                            \
    X(N1_SLEW, "a lease is as long as ever on a clock that is slewed slow")                                            \
    X(N1_SEND, "a lease counts from when the ack came")                                                                \
    X(N1_MAJORITY, "one voter's ack is enough")                                                                        \
    X(N1_NOW, "a lease stays as long as it was when the voters change")                                                \
    X(N1_RUN, "acks of an earlier run count")                                                                          \
    X(N2_CATCH, "a node holds before it has caught up")                                                                \
    X(N2_ADMIT, "a node holds though its table says that it is fenced")                                                \
    X(N2_OWNER, "a node holds what its table gives to another one")                                                    \
    X(N2_PREV, "a new owner does not wait for the one before")                                                         \
    X(N2_EXCEPT, "a VIP counts as released though the report lists it as an exception")                                \
    X(N3_KERNEL, "released is told from memory, before the kernel was asked")                                          \
    X(N3_ORDER, "additions do not wait for removals")                                                                  \
    X(N3_SERIAL, "an addition is still in flight while entries are applied")                                           \
    X(N3_GATE, "the gate is opened again while the kernel holds what N2 forbids")                                      \
    X(N4, "a start does not remove what an earlier run left")                                                          \
    X(N7_ADD, "a daemon adds addresses before it has attached its packet fence")                                       \
    X(N7_REPORT, "a daemon reports new entries and releases before it has attached its packet fence")                  \
    X(N5, "the kernel does not keep the lease")                                                                        \
    X(N5_ABSOLUTE, "the kernel is given a relative time")                                                              \
    X(N6_GATE, "the gate stays open when another host claims what the node has")                                       \
    X(N6_LATER, "acks of heartbeats sent before the claim open it again")                                              \
    X(N6_SOON, "the heartbeat that is sent because of the claim does not open it again")                               \
    X(N6_PROBE, "a VIP that nobody held is taken without asking for it")                                               \
    X(V3_NAMED, "a fenced node that a voter does not name has no promise of it left")                                  \
    X(V2_LONGEST, "a restarted voter knows only of the timing that is in force now")                                   \
    X(V2_CEILING, "a restarted voter forgets that nodes may have requested longer promises")                           \
    X(L7_CEILING, "a lower ceiling counts at once, though promises under the earlier one still run")                   \
    X(N1_GRANTED, "a lease is as long as the node's own timing has it, whatever the voters promised")                  \
    X(L7, "a change of the timing is over before every member knows of it")                                            \
    X(V4_VOID, "acks of heartbeats before the one that returned the promises count")                                   \
    X(V4_LAST, "an old heartbeat that returned promises ends later ones")                                              \
    X(L1_SILENCE, "a silent node is not fenced")                                                                       \
    X(L1_RELEASE, "a node that does not release is not fenced")                                                        \
    X(L1_DEAF, "a node that does not hold what it could is not fenced")                                                \
    X(L2_PROMISE, "a clear does not wait for the promises")                                                            \
    X(L2_APPLIED, "a report about another fence counts")                                                               \
    X(L2_MAJORITY, "one voter's report is enough")                                                                     \
    X(L3, "a VIP is moved again, deleted and purged before its last move is settled")                                  \
    X(L4_RELEASED, "a node is admitted before it has released")                                                        \
    X(L4_GEN, "an admit does not make a new gen")                                                                      \
    X(L4_HOLD, "no hold-down for a node that flaps")                                                                   \
    X(L5_ONE, "two voters are changed at once: one takes another one's place in one entry")                              \
    X(L5_APPLIED, "the voters are changed before all have applied the last change")                                          \
    X(L5_ACKS, "a standby is promoted before it acks heartbeats")                                                      \
    X(L5_THIRD, "two running nodes keep one voter while the third node is away")                                       \
    X(L5_DELETE, "a node is deleted before it is cleared")                                                             \
    X(L6, "a leader judges before its first entry is applied")                                                         \
    X(R1, "a VIP leaves a node that nobody who asks hears, without that node's word")                                 \
    X(READ_ROUND, "a leader answers what it is asked without a majority's word that it still is one")                 \
    X(REPEAT_ONCE, "a request that was done before is done again")                                                     \
    X(REPEAT_INDEX, "a repeated request is answered with its own index, not with that of the first time")              \
    X(N8, "a node that starts as the only voter takes its VIPs without waiting for the other members")                 \
    X(N8_PROBE, "a returning node takes its VIPs without probing them")                                                \
    X(N8_LAPSE, "a node stays confirmed although it has had no lease for long")                                        \
    X(N8_REMOVED, "a returning node does not expect a rival among the removed nodes")                                  \
    X(S1, "the link also decides exclusive VIPs")                                                                      \
    X(S2, "the deadline of stateless VIPs opens the packet fence for all VIPs")                                        \
    X(S3, "a node without a quorum ignores the hosts that answer for a VIP")                                           \
    X(S4, "a VIP counts as exclusive before every member has applied the change")                                      \
    X(S4_REMOVED, "a VIP counts as exclusive although a removed node takes it for stateless")                          \
    X(S5, "a node without a quorum serves a VIP that an uncommitted entry made stateless")                             \
    X(P1_CONTINUE, "a node of a pair begins a lease without the other one's ack")                                      \
    X(P1_RESUME, "a node of a pair that has paused needs the other one's ack")                                         \
    X(P1_ASK, "after a long pause, a node of a pair goes on without waiting for news of a takeover")                   \
    X(P1_CLAIM, "after a stranger's claim, a node of a pair needs the other one's ack")                                \
    X(P1_PROGRAM, "a node keeps its lease alone though a program may let the other one take over")                     \
    X(P2_WITHDRAW, "the voters of a pair are changed while its terms are in force")                                    \
    X(P2_RENEW, "terms stay in force though a node may have claimed their number")                                     \
    X(P2_ACKED, "a failed query of the arbiter withdraws the terms though the other node may be dead")                 \
    X(P2_DRAIN, "a drain takes the vote from a node of a pair")                                                        \
    X(P2_MEMBER, "a third member ends the terms before it votes")                                                      \
    X(P2_TIMING, "a change of the timing withdraws the terms")                                                         \
    X(P3, "a node takes over under terms that its log has withdrawn")                                                  \
    X(P3_ARBITER, "an arbiter program grants a number to both nodes")                                                  \
    X(P4, "a node that has taken over acks the other one before that has applied the takeover")                        \
    X(P5_GATEWAY, "a node takes over though the gateway does not reply")                                               \
    X(P5_PEER, "a node takes over though the other one replies to ARP")                                                \
    X(P5_WAIT, "a node takes over before the other one's lease from the gateway has ended")                            \
    X(P5_TIMING, "a node waits only for the promise of the terms, though the timing has a longer one")                 \
    X(P5_LEASE, "a node whose lease has ended takes over by the gateway")                                              \
    X(P6, "a node of a pair whose disk hangs does not resign")                                                         \
    X(P6_LEASE, "a node that has resigned keeps its lease alone")                                                      \
    X(P6_RUN, "a resignation counts although a later process has had an ack")                                          \
    X(PLANNED_STOP, "the voters stay as they are when one of them is stopped in order")                                \
    X(T1, "a new epoch has leases before all running members have entered it")                                         \
    X(T2_LEASE, "a node that knows of a higher epoch has a lease")                                                     \
    X(T2_DATAGRAM, "heartbeats and answers of another epoch count")                                                    \
    X(T3_YIELD, "a node keeps applied entries that a higher epoch lacks")                                              \
    X(T4_SERVES, "a branch that does not serve can win against one that does")                                         \
    X(T4_REMOVAL, "a node that another branch has removed goes on")                                                    \
    X(T3_ELECTION, "a node stands for election in an epoch that its log has not reached")                              \
    X(U1_MOVED, "a suspended unit continues although its VIP has moved")                                               \
    X(U1_EPOCH, "a suspended unit continues after a takeover by hand")                                                 \
    X(U1_ABSENT, "a suspended unit continues although a member may be in another branch")                              \
    X(DELETE, "a deleted address is forgotten with whoever it waits for")

enum sim_rule
{
#define SIM_RULE_ENUM(label, text) SIM_RULE_##label,
    SIM_RULES(SIM_RULE_ENUM)
#undef SIM_RULE_ENUM
        SIM_RULES_N
};

extern bool sim_broken[SIM_RULES_N];

#define RULE(label) (!sim_broken[SIM_RULE_##label])

#endif
