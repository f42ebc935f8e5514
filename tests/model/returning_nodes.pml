/* A model of docs/design/returning-nodes.md for Spin. README.md lists its assumptions and its flags. */

#define NODES 3
#ifndef TAKEOVERS
#define TAKEOVERS 2
#endif
#ifndef CHANGES
#define CHANGES 2 /* changes of the configuration, including removals */
#endif
#ifndef PROMOTIONS
#define PROMOTIONS 1
#endif

#ifdef OLD_RULE
#define NO_N8
#define NO_T4
#define NO_T4_CLOSE
#endif

/* A set of nodes is a byte with one bit for each node. */
#define ALL 7
#define only(n) (1 << (n))
#define has(set, n) (((set) & only(n)) != 0)
#define size(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2))
#define add(set, n) set = set | only(n)
#define drop(set, n) set = set & ~only(n)

/* This is the set of the nodes k for which test(n, k) holds. */
#define those(test, n) (test(n, 0) | test(n, 1) << 1 | test(n, 2) << 2)

/* ---------------------------------------------------------------- The properties */

#define ONE_HOLDER 1      /* Two nodes never hold the VIP at once. */
#define RESOLVED 2        /* If two do, a hello in each direction ends that. */
#define NOT_DEPOSED 3     /* A node that does not serve takes the VIP from nobody. */
#define LOG_SURVIVES 4    /* The nodes never all lose their logs. */
#define CHANGE_SURVIVES 5 /* The last change is not lost unless a takeover follows it. */
#define TAKEOVER_STANDS 6 /* A node does not give up its takeover for nothing. */
#define ORDERED 7         /* Of two branches, exactly one wins, and three form no cycle. */

#ifdef ONLY
#define check(property, condition) assert(property != ONLY || (condition))
#else
#define check(property, condition) assert(condition)
#endif

/* ---------------------------------------------------------------- The state */

/* As in table/epoch.h, an epoch has the number of takeovers, and a rank that is higher for a lower id. */
#define make_epoch(takeovers, n) ((takeovers) * NODES + NODES - 1 - (n))
#define takeovers_of(it) (it.epoch / NODES)
#define author_of(it) (NODES - 1 - it.epoch % NODES)

typedef Table {
    byte epoch;
    byte members;
    byte voters;
    byte changed_at;   /* the time of the last change of the configuration */
    byte taken_over_at /* the time of the takeover that began the epoch */
}

Table table[NODES];  /* what each node has on its disk */
Table before[NODES]; /* what it had before its own takeover, or an empty table */
Table empty_table;
byte n_takeovers;
byte n_changes;
short begun;      /* the set of the epochs that a later takeover must avoid */
byte must_remain; /* the time of the change that must survive, or 0 */

#define clock (n_takeovers + n_changes)

/* These are sets of nodes. */
byte with_log = ALL;
byte stopped; /* for good */
byte confirmed;
byte proven; /* confirmed in the first way, which does not lapse */
byte leased; /* with a quorum and a lease */
byte probed; /* whose probe has got no answer, and who have not asked their kernel for the address yet */
byte adding; /* whose kernel is adding the address */
byte holders;
byte accepted[NODES];   /* whose connection the node has accepted */
byte heard[NODES];      /* who has responded to the node in its epoch */
byte refused_by[NODES]; /* who has told the node, in its own branch, that it was removed */

#define are_connected(a, b) (has(accepted[a], b) && has(accepted[b], a))
#define share_branch(a, b) (table[a].epoch == table[b].epoch)
#define are_peers(a, b) (are_connected(a, b) && share_branch(a, b))
#define peers_of(n) those(are_peers, n)
#define branch_holds_vip(n) ((holders & those(share_branch, n)) != 0)
#define serves(n) (has(leased, n) && (has(confirmed, n) || branch_holds_vip(n)))

/* This is what a hello, or the reply to one, says about the sender's branch. */
typedef Branch {
    byte epoch;
    bool is_serving;
    byte changed_at;
    byte taken_over_at
}

mtype = { HELLO, ACCEPTANCE, REFUSAL, REFUSAL_AS_REMOVED };

typedef Message {
    mtype kind; /* 0 if there is no message */
    byte sender;
    byte receiver;
    bool has_sender_closed; /* The message may still arrive, but its connection is gone. */
    bool was_overtaken;     /* The two nodes have been connected since it was sent. */
    Branch branch
}

Message message; /* It arrives before anything else happens. */
Message delayed; /* With STALE, one message may arrive after any number of other steps. */
#define theirs message.branch

/* These are zero between steps. In a step, the node n acts, and m is the other node. */
byte n, m, i, j, nodes, reply;
Branch ours, leaders, thirds;
byte must_keep; /* the holders that this step must not depose */

inline copy_table(to, from) {
    to.epoch = from.epoch;
    to.members = from.members;
    to.voters = from.voters;
    to.changed_at = from.changed_at;
    to.taken_over_at = from.taken_over_at
}

inline describe(to, from, serving) {
    to.epoch = from.epoch;
    to.is_serving = serving;
    to.changed_at = from.changed_at;
    to.taken_over_at = from.taken_over_at
}

inline clear_message(it) {
    it.kind = 0;
    it.sender = 0;
    it.receiver = 0;
    it.has_sender_closed = false;
    it.was_overtaken = false;
    describe(it.branch, empty_table, false)
}

inline move_message(to, from) {
    to.kind = from.kind;
    to.sender = from.sender;
    to.receiver = from.receiver;
    to.has_sender_closed = from.has_sender_closed;
    to.was_overtaken = from.was_overtaken;
    describe(to.branch, from.branch, from.branch.is_serving);
    clear_message(from)
}

inline begin_to_return(node) {
    drop(probed, node);
    drop(confirmed, node);
    drop(proven, node);
    heard[node] = 0;
    refused_by[node] = 0
}

inline disconnect(a, b) {
    drop(accepted[a], b);
    drop(accepted[b], a)
}

/* This also closes a connection whose hello or reply is in transit. */
inline disconnect_all(node) {
    disconnect(node, (node + 1) % NODES);
    disconnect(node, (node + 2) % NODES);
    if
    :: delayed.kind != 0 && delayed.sender == node -> delayed.has_sender_closed = true
    :: delayed.kind != 0 && delayed.receiver == node -> clear_message(delayed)
    :: else
    fi
}

/* No state says that a node is off. It is off from here until its next step, which may never come. */
inline go_down(node) {
    disconnect_all(node);
    drop(adding, node);
    drop(holders, node);
    begin_to_return(node)
}

inline delete_log() {
    drop(with_log, n);
    copy_table(table[n], empty_table);
    copy_table(before[n], empty_table);
    go_down(n)
}

inline stop_for_good() {
    printf("%d stops for good\n", n);
    add(stopped, n);
    delete_log() /* The model forgets it, because no daemon reads it again. */
}

inline enter_branch(node, leader) {
    copy_table(table[node], table[leader]);
    copy_table(before[node], empty_table);
    begin_to_return(node)
}

/* ---------------------------------------------------------------- Raft and the leases */

#define has_newer_log(a, b) \
    (!share_branch(a, b) -> table[a].epoch > table[b].epoch : \
    (table[a].changed_at != table[b].changed_at -> table[a].changed_at > table[b].changed_at : \
    table[a].voters > table[b].voters))

/* Connected nodes of one branch have the same table. A node closes its connection to a node that it has removed. */
inline replicate() {
    i = 0;
    do
    :: i < NODES * NODES ->
        n = i / NODES;
        m = i % NODES;
        if
        :: has(accepted[n], m) && !has(table[n].members, m) -> disconnect(n, m); i++
        :: else ->
            if
            :: are_peers(n, m) && has(table[m].members, n) && has_newer_log(m, n) -> copy_table(table[n], table[m]); i = 0
            :: else -> i++
            fi
        fi
    :: else -> break
    od;
    skip
}

/* T2: a node that has accepted a higher epoch has no lease, and sends no acks. */
#ifdef NO_T2
#define has_given_up(n) false
#else
#define has_accepted_higher_epoch(n, k) (has(accepted[n], k) && table[k].epoch > table[n].epoch)
#define has_given_up(n) (those(has_accepted_higher_epoch, n) != 0)
#endif

inline update_leases() {
    nodes = with_log & ~(has_given_up(0) | has_given_up(1) << 1 | has_given_up(2) << 2);
    leased = 0;
    for (i : 0 .. NODES - 1) {
        j = table[i].voters & nodes & (only(i) | peers_of(i));
        leased = leased | (has(nodes, i) && 2 * size(j) > size(table[i].voters)) << i
    }
    probed = probed & leased;
    adding = adding & leased;
    holders = holders & leased
}

/* ---------------------------------------------------------------- It asks the link (N8) */

#ifdef NO_N8_REMOVED
#define none_was_removed(n) true
#else
#define none_was_removed(n) (table[n].members == ALL)
#endif

/* Without probes, a confirmation only decides who serves. It saves states to allow one at any time instead. */
#ifdef BLIND
#define counts_responses(n) false
#define is_unopposed(n) has(leased, n)
#else
#define counts_responses(n) (none_was_removed(n) && !has(proven, n))
#define is_unopposed(n) serves(n)
#endif

#define has_heard_all(n) (counts_responses(n) && has(leased, n) && (table[n].members & ~heard[n]) == only(n))

/* All but the first kind of confirmation lapse with the lease, because a rival may take the VIP in the meantime. */
#ifdef NO_N8_LAPSE
#define may_be_confirmed ALL
#else
#define may_be_confirmed (leased | proven)
#endif

/* The first two kinds take effect at once. The third is in take_over(), and is_unopposed() stands for the ten seconds. */
inline update_confirmations() {
    for (i : 0 .. NODES - 1) {
        heard[i] = heard[i] | peers_of(i);
        proven = proven | has_heard_all(i) << i;
        j = has(confirmed | proven, i) || (confirmed & may_be_confirmed & peers_of(i)) != 0;
        confirmed = (confirmed | j << i) & may_be_confirmed;
        heard[i] = (counts_responses(i) -> heard[i] : 0)
    }
    skip
}

#if defined(NO_N8) || defined(BLIND)
#define needs_probe(n) false
#else
#define needs_probe(n) (!has(confirmed, n))
#endif

/* A node whose kernel is adding the address answers a probe with one of its own. */
#ifdef NO_N8_ANSWER
#define answering holders
#else
#define answering (holders | adding)
#endif

/* A confirmed node with a lease is in a failover if its branch does not hold the VIP. No probe falls into a rival's. */
#define link_seems_free(n) (answering == 0 && (confirmed & leased & ~those(share_branch, n)) == 0)

/* A branch gives the VIP to one node at a time. */
#define is_next_owner(n) (has(leased, n) && ((probed | adding | holders) & those(share_branch, n)) == 0)

/* Only a rival with a lease can probe between the steps. Without one, it saves states to take them all at once. */
#define has_leased_rival(n) ((leased & ~those(share_branch, n)) != 0)
#define may_probe(n) (is_next_owner(n) && needs_probe(n) && link_seems_free(n) && has_leased_rival(n))
#define may_take_at_once(n) (is_next_owner(n) && (!needs_probe(n) || link_seems_free(n) && !has_leased_rival(n)))
#define may_take_vip(n) (has(adding, n) || may_take_at_once(n))

/* A node that has probed, and has not asked its kernel yet, leaves the VIP to a rival whose probe it hears. */
inline probe() {
    printf("%d probes, and gets no answer\n", n);
#ifndef NO_N8_LISTEN
    probed = 0;
#endif
    add(probed, n)
}

inline begin_to_add() {
    printf("%d asks its kernel for the address\n", n);
    drop(probed, n);
    add(adding, n)
}

inline take_vip() {
    printf("%d takes the VIP\n", n);
    drop(adding, n);
    add(holders, n)
}

/* ---------------------------------------------------------------- It compares branches (T4) */

#ifndef REVERSE
#define REVERSE 0 /* the number of the rule of the order that is reversed */
#endif

#define is_ahead(rule, x, y) (rule == REVERSE -> (x) < (y) : (x) > (y))

#if defined(NO_T4_CONSENT)
#define counts_takeover(it) false
#elif defined(NO_T4_IDLE)
#define counts_takeover(it) true
#else
#define counts_takeover(it) it.is_serving
#endif

#define decided_at(it) (counts_takeover(it) && it.taken_over_at > it.changed_at -> it.taken_over_at : it.changed_at)

#if defined(NO_T4)
#define wins(a, b) (a.epoch > b.epoch)
#else
#define wins(a, b) \
    (decided_at(a) != decided_at(b) -> is_ahead(1, decided_at(a), decided_at(b)) : \
    (a.is_serving != b.is_serving -> is_ahead(2, a.is_serving, b.is_serving) : \
    (takeovers_of(a) != takeovers_of(b) -> is_ahead(3, takeovers_of(a), takeovers_of(b)) : \
    author_of(a) < author_of(b))))
#endif

/* Only a change that nobody has agreed to lose is worth an interruption of the VIP. */
#define has_later_change(it, other) (it.changed_at > other.changed_at && it.changed_at > other.taken_over_at)

inline protect_holders_from(other) {
    must_keep = (other.is_serving || has_later_change(other, table[n]) -> 0 : holders)
}

/* The nodes n and m are in different branches. The third node may be in yet another one. */
inline check_order() {
    i = NODES - n - m;
    describe(thirds, table[i], serves(i));
    j = wins(ours, theirs);
    check(ORDERED, j != wins(theirs, ours));
    check(ORDERED, thirds.epoch == ours.epoch || thirds.epoch == theirs.epoch || j != wins(theirs, thirds) || j != wins(thirds, ours));
    check(TAKEOVER_STANDS, j || takeovers_of(ours) <= takeovers_of(theirs) || theirs.is_serving || theirs.changed_at > ours.changed_at);
    describe(thirds, empty_table, false)
}

inline yield() {
    printf("%d yields\n", n);
    if
    :: takeovers_of(theirs) >= takeovers_of(ours) -> delete_log()
    :: takeovers_of(theirs) < takeovers_of(ours) && before[n].members != 0 ->
        copy_table(table[n], before[n]);
        copy_table(before[n], empty_table);
        go_down(n)
    :: else -> stop_for_good()
    fi
}

/* The sender may have deleted its log for this node's branch, even if that connection has ended. */
#ifdef NO_T4_OVERTAKEN
#define was_accepted_as_winner are_connected(n, m)
#else
#define was_accepted_as_winner message.was_overtaken
#endif

/* These are the rows of the page's table. A node that accepts a higher epoch loses its lease in update_leases(). */
inline compare_branches() {
    if
    :: ours.epoch != theirs.epoch -> check_order()
    :: else
    fi;
    j = wins(ours, theirs);
    if
    :: ours.epoch == theirs.epoch -> reply = ACCEPTANCE
    :: ours.epoch > theirs.epoch && j -> reply = ACCEPTANCE
    :: ours.epoch < theirs.epoch && j -> reply = REFUSAL
    :: ours.epoch < theirs.epoch && !j -> reply = ACCEPTANCE
    :: ours.epoch > theirs.epoch && !j ->
        reply = REFUSAL;
        if
        :: was_accepted_as_winner
        :: else -> yield()
        fi
    fi
}

#define other_voters(n) (table[n].voters & ~only(n))

#ifdef NO_T4
#define needs_majority true
#else
#define needs_majority (ours.epoch == theirs.epoch)
#endif

#define is_refused_by_majority(n) (other_voters(n) == 0 || 2 * size(refused_by[n]) > size(other_voters(n)))

inline learn_of_removal() {
    refused_by[n] = refused_by[n] | (needs_majority -> only(m) & other_voters(n) : 0);
    if
    :: needs_majority && is_refused_by_majority(n) -> stop_for_good()
    :: !needs_majority && (theirs.is_serving || wins(theirs, ours)) ->
        /* A removed node cannot depose a branch that serves, whatever it has changed. */
        must_remain = (theirs.is_serving && table[n].changed_at == must_remain -> 0 : must_remain);
        stop_for_good()
    :: else
    fi
}

#define may_send_hello(n, m) (n != m && has(with_log & table[n].members, m) && !are_connected(n, m))

inline send_hello() {
    message.kind = HELLO;
    message.sender = n;
    message.receiver = m;
    describe(theirs, table[n], serves(n))
}

inline receive_message() {
    n = message.receiver;
    m = message.sender;
    describe(ours, table[n], serves(n));
    printf("%d (epoch %d, serves %d) receives %e from %d (epoch %d, serves %d)\n",
           n, ours.epoch, ours.is_serving, message.kind, m, theirs.epoch, theirs.is_serving);
    protect_holders_from(theirs);
    reply = REFUSAL;
    if
    :: !has(table[n].members, m) -> reply = REFUSAL_AS_REMOVED /* A node believes only its own members. */
    :: has(table[n].members, m) && message.kind == REFUSAL_AS_REMOVED -> learn_of_removal()
    :: else -> compare_branches()
    fi;
    if
    :: message.has_sender_closed || are_connected(n, m)
    :: else ->
        if
        :: reply == ACCEPTANCE && (message.kind == HELLO || message.kind == ACCEPTANCE && has(accepted[m], n)) -> add(accepted[n], m)
        :: else -> disconnect(n, m)
        fi
    fi;
    if
    :: message.kind == HELLO && !message.has_sender_closed ->
        message.kind = reply;
        message.sender = n;
        message.receiver = m;
        message.was_overtaken = are_connected(n, m);
        message.has_sender_closed = reply != ACCEPTANCE;
        describe(theirs, ours, ours.is_serving)
    :: else -> clear_message(message)
    fi
}

/* The leader m sends its log to n, which is in a lower epoch or has no log. */
#define may_follow(n, m) (are_connected(n, m) && has(leased, m) && table[m].epoch > table[n].epoch)
#define may_refill(n, m) (has(table[m].members & ~with_log & ~stopped, n) && has(leased, m))

inline follow() {
    printf("%d follows %d\n", n, m);
    describe(leaders, table[m], serves(m));
    protect_holders_from(leaders);
    drop(adding, n);
    drop(holders, n);
    add(with_log, n);
    enter_branch(n, m);
#ifndef NO_T4_CLOSE
    disconnect_all(n); /* The other connections were accepted for the branch that n has left. */
#endif
    add(accepted[n], m);
    add(accepted[m], n)
}

/* ---------------------------------------------------------------- The administrator */

/* The command awaits the members that are connected, and names the others, which are off at that moment. */
#define awaited(n) those(are_connected, n)
#define absent_members(n) (table[n].members & ~only(n) & ~awaited(n))
#define is_older(n, k) has_newer_log(k, n)

/* Ids only order the authors of two takeovers. If node 1 is the first, the second can still have a lower or a higher id. */
#define is_turn_of(n) (n_takeovers < TAKEOVERS && (n_takeovers > 0 || n == 1))
#define may_take_over(n) \
    (is_turn_of(n) && has(with_log & ~leased, n) && absent_members(n) != 0 && \
     (awaited(n) & (leased | those(is_older, n))) == 0)

/* This leaves the set in `nodes`. */
inline switch_off(set) {
    nodes = set;
    for (i : 0 .. NODES - 1) {
        if
        :: has(nodes, i) -> go_down(i)
        :: else
        fi
    }
    skip
}

inline take_over() {
    printf("%d takes over while the set %d is off\n", n, absent_members(n));
    switch_off(absent_members(n));
    copy_table(before[n], table[n]);
    j = make_epoch(takeovers_of(table[n]) + 1, n);
    table[n].epoch = (has(begun, j) -> j + NODES : j); /* A node never begins an abandoned epoch again. */
    table[n].voters = only(n);
    begin_to_return(n);
    n_takeovers++;
    table[n].taken_over_at = clock;
    must_remain = 0; /* The administrator has agreed to lose the changes that this node lacks. */
    begun = (n_takeovers < TAKEOVERS -> begun | only(table[n].epoch) : 0);
    for (i : 0 .. NODES - 1) {
        if
        :: has(awaited(n), i) -> enter_branch(i, n)
        :: else
        fi
    }
#ifdef NO_N8_TAKEOVER
    add(confirmed, n)
#else
    confirmed = confirmed | none_was_removed(n) << n /* The administrator cannot name a removed node. */
#endif
}

#define may_promote(n, m) (PROMOTIONS && has(leased & table[n].voters, n) && has(leased & peers_of(n) & ~table[n].voters, m))
#define may_change(n) (has(leased, n) && n_changes < CHANGES)

/* The change removes these members, which may be none. They are off at that moment. */
inline change_configuration(removed) {
    printf("%d commits a change that removes the set %d\n", n, removed);
    switch_off(removed);
    n_changes++;
    table[n].voters = table[n].voters & ~nodes;
    table[n].members = table[n].members & ~nodes;
    table[n].changed_at = clock;
    must_remain = clock
}

/* ---------------------------------------------------------------- The schedule */

inline pick(node) {
    if
    :: node = 0
    :: node = 1
    :: node = 2
    fi
}

#define has_something_to_lose(n) ((accepted[n] | heard[n] | refused_by[n] | delayed.kind) != 0 || has(probed | adding | holders | confirmed, n))

inline step_of_one_node() {
    if
    :: d_step { has_something_to_lose(n) -> printf("%d loses power\n", n); go_down(n) }
    :: d_step { may_probe(n) -> probe() }
    :: d_step { has(probed, n) -> begin_to_add() }
    :: d_step { may_take_vip(n) -> take_vip() }
    :: d_step { is_unopposed(n) && !has(confirmed, n) -> printf("%d is confirmed\n", n); add(confirmed, n) }
    :: d_step { may_take_over(n) -> take_over() }
    :: d_step { may_change(n) -> change_configuration(0) }
    :: d_step { may_change(n) && size(absent_members(n)) == 2 -> change_configuration(absent_members(n)) }
    :: else -> goto nothing_happens
    fi
}

inline step_of_two_nodes() {
    if
    :: d_step { may_send_hello(n, m) -> send_hello() }
    :: d_step { n < m && are_connected(n, m) -> printf("%d and %d are cut off from each other\n", n, m); disconnect(n, m) }
    :: d_step { may_follow(n, m) || may_refill(n, m) -> follow() }
    :: d_step { may_follow(n, m) -> printf("%d deletes its log, which %d contradicts\n", n, m); delete_log() }
    :: d_step { may_change(n) && has(absent_members(n), m) -> change_configuration(only(m)) }
    :: d_step { may_promote(n, m) -> printf("%d promotes %d\n", n, m); add(table[n].voters, m) }
    :: else -> goto nothing_happens
    fi
}

#define has_change(time, k) (table[k].changed_at == time)

/* This follows every step. */
inline finish_step() {
    delayed.was_overtaken = delayed.was_overtaken || are_connected(delayed.sender, delayed.receiver);
    replicate();
    update_leases();
    update_confirmations();
#ifndef BLIND
    check(ONE_HOLDER, size(holders) <= 1);
#endif
    check(NOT_DEPOSED, (must_keep & ~holders) == 0);
    check(CHANGE_SURVIVES, must_remain == 0 || those(has_change, must_remain) != 0);
#ifdef STALE
    check(LOG_SURVIVES, (with_log | stopped) != 0); /* A node that has stopped still has its log on its disk. */
#else
    check(LOG_SURVIVES, with_log != 0);
#endif
    describe(ours, empty_table, false);
    describe(leaders, empty_table, false);
    must_keep = 0;
    nodes = 0;
    reply = 0;
    i = 0;
    j = 0
}

/* From any state with two holders, the network may become healthy. All nodes with a lease then exchange hellos. */
bool is_healthy;
byte pairs_left;

inline send_next_hello() {
    pairs_left--;
    n = pairs_left / NODES;
    m = pairs_left % NODES;
    if
    :: has(leased, n) && has(leased, m) && may_send_hello(n, m) -> send_hello()
    :: else
    fi
}

#define have_removed_each_other(a, b) (!has(table[a].members, b) && !has(table[b].members, a))
#define is_resolved(a, b) (!has(holders, a) || !has(holders, b) || have_removed_each_other(a, b))

/* Within one branch, it does not matter what a hello says. */
#define may_delay_message (message.kind != 0 && theirs.epoch != table[message.receiver].epoch && delayed.kind == 0 && !is_healthy)
#define must_continue (message.kind != 0 || pairs_left > 0)

active proctype cluster() {
    d_step {
        for (i : 0 .. NODES - 1) {
            table[i].members = ALL;
            table[i].voters = ALL
        }
        i = 0
    }
    do
    :: atomic {
        !is_healthy ->
        do
        ::  if
            :: d_step { message.kind != 0 -> receive_message() }
#ifdef STALE
            :: d_step {
                may_delay_message ->
                printf("%e from %d to %d is delayed\n", message.kind, message.sender, message.receiver);
                move_message(delayed, message)
            }
            :: d_step { message.kind == 0 && delayed.kind != 0 -> move_message(message, delayed); receive_message() }
#endif
            :: !must_continue ->
                pick(n);
                if
                :: step_of_one_node()
                :: m = (n + 1) % NODES; step_of_two_nodes()
                :: m = (n + 2) % NODES; step_of_two_nodes()
                fi
            :: d_step {
                !is_healthy && message.kind == 0 && delayed.kind == 0 && size(holders) > 1 ->
                printf("the network is healthy from now on\n");
                is_healthy = true;
                pairs_left = NODES * NODES
            }
            :: d_step { pairs_left > 0 && message.kind == 0 -> send_next_hello() }
            fi;
            d_step { finish_step() }
nothing_happens:
            n = 0;
            m = 0;
            if
            :: must_continue
            :: else -> break
            fi
        od
    }
    :: is_healthy ->
        check(RESOLVED, is_resolved(0, 1) && is_resolved(0, 2) && is_resolved(1, 2));
        break
    od
}
