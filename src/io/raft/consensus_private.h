#ifndef VIPD_IO_CONSENSUS_PRIVATE_H
#define VIPD_IO_CONSENSUS_PRIVATE_H

/* What the files of the consensus share. See consensus_step.c for how an event goes through. */

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

#include "base/rule.h"
#include "io/raft/consensus.h"
#include "io/raft/consensus_log.h"
#include "table/epoch.h"
#include "wire/raft_message.h"

#define CAPACITY 65535 /* of the disk, as the library counts: always enough, a full disk is fatal instead */

#define INFLIGHT_ENTRIES 256 /* sent to a follower and not acknowledged: the bound of a pipeline */

/* A snapshot and the memory that it points to. */
struct consensus_image
{
    struct consensus_snapshot snapshot;
    void *configuration;
    void *data;
};

struct consensus_work
{
    struct consensus_job job; /* first: what the owner sees */
    uint64_t since_ms;        /* when it was given out */
    struct consensus_work *next;
    struct consensus_entry *entries;
    struct consensus_blob **blobs;
    struct consensus_image *image;
    bool install;                            /* of a snapshot from the leader; else one taken here */
    struct raft_configuration configuration; /* install: the library's own form, given back when it is on disk */
    unsigned trailing;                       /* taken: entries that stay behind it */
};

/* A message on its way out. */
struct consensus_letter
{
    struct consensus_letter *next;
    uint64_t to;
    uint64_t after; /* number of the job that must be on disk before; 0 = none */
    size_t len;
    uint8_t frame[] __attribute__((counted_by(len)));
};

/* Until the first election of a run. */
struct consensus_first
{
    uint64_t reached[CONSENSUS_SERVERS_MAX]; /* ids of the servers with a connection */
    unsigned n_reached;
    uint64_t term;     /* at the start */
    uint64_t since_ms; /* when a majority of the voters was reached */
    uint64_t ask_ms;   /* when to ask for votes next; UINT64_MAX = not planned */
    uint64_t again_ms; /* from one time to the next */
    bool asked;
};

struct consensus_vote_reply
{
    uint64_t from;
    struct raft_request_vote_result result;
};

/* The last term in which this server was a candidate (consensus_election.c). */
struct consensus_election
{
    struct raft_request_vote request; /* Its term is 0 before the first candidacy. */
    uint64_t started_ms;
    uint64_t n_won_before; /* stats.elections when the term started */
    unsigned n_lost;       /* consecutive earlier terms of this candidate that had no leader */
    struct consensus_vote_reply replies[CONSENSUS_SERVERS_MAX];
    unsigned n_replies;
    unsigned n_counted; /* replies that the library has received */
};

#define RARE_MS 1000 /* between heartbeats to a follower that is heard otherwise */

/* What the leader has sent to a server, beyond what the library keeps. */
struct consensus_follower
{
    uint64_t id;         /* 0: free */
    uint64_t install_ms; /* when a snapshot was last sent to it; 0: none is under way */
    uint64_t told;       /* the highest index that it has been told is committed */
    bool withheld;       /* entries were kept from it that it would have been sent */
    uint64_t asked_ms;   /* when it was last sent entries, or none as a heartbeat */
    uint64_t waits_ms;   /* the first time since its last answer; 0: it has answered */
    bool away;           /* there was no connection to it when it was sent something, and has been none since */
    bool sound;          /* its last answer acknowledged something, and its connection was not lost after that */
    uint64_t answered_ms;
    uint64_t heard_ms;   /* when it last said that it follows this leader: consensus_heard() */
    uint64_t repeated_ms; /* when the library was last told its last answer again */
    struct raft_append_entries_result answer; /* the last one */
    uint64_t read_round; /* the newest that it has answered */
};

struct consensus
{
    struct raft raft;
    struct consensus_options options;
    const struct consensus_ops *ops;
    void *ud;
    uint64_t now_ms;
    uint64_t not_before_ms; /* no timeout is due earlier */
    bool started, dead, pumping;
    bool ticking; /* what the library sends now is due to nothing but the time */

    struct consensus_log log;
    struct consensus_image *snapshot; /* the one that the library knows of; NULL = none */
    uint64_t applied;
    uint64_t configuration_index; /* the newest configuration that is applied; 0 = none */
    void *configuration;
    size_t configuration_len;

    struct consensus_work *works, *works_last, *works_due; /* not completed, oldest first; the first not yet given out */
    uint64_t job_number, job_done;
    uint64_t held_job; /* the last one that messages wait for: it sets term or vote */
    uint64_t queued_term, queued_vote; /* what the disk has when all jobs are done */
    uint64_t job_done_ms;              /* when the last job was completed */
    bool taking;       /* a snapshot taken here is being written */
    uint64_t take_after; /* no snapshot before this index is applied: the last try failed */

    struct consensus_letter *letters, *letters_last;
    size_t letters_bytes;
    uint64_t heard_ms; /* when a leader was last heard */
    uint64_t led_ms;   /* ... by its connection */
    bool commit_news;  /* of a leader: the commit index has advanced, and not everybody was told */
    struct raft_append_entries_result answer; /* this server's last one to a leader */
    uint64_t answer_ms;
    struct consensus_follower followers[CONSENSUS_SERVERS_MAX]; /* of the leader; in no order */

    struct consensus_first first;
    struct consensus_election election;

    uint64_t disk_index, disk_term;
    uint64_t low_index, low_term; /* what was left after a truncation that the owner has not been told */
    bool disk_news, low_news, restore_due;

    uint64_t barrier;
    bool barrier_due;
    bool is_taking_over; /* The entry of a takeover is being written. */

    uint64_t read_round, read_confirmed; /* the last one begun; all up to this one are confirmed */
    bool read_news;
    bool said_role, said_leader;
    uint64_t said_term, said_leader_id;

    struct consensus_stats stats;
    struct raft_entry scratch[RAFT_MESSAGE_ENTRIES_MAX];
};

/* consensus_servers.c */
[[nodiscard]] int consensus_decode(const void *data, size_t len, struct raft_configuration *ret);
[[nodiscard]] int consensus_configuration_set(struct consensus *c, uint64_t index, const void *data, size_t len);
void consensus_configuration_mend(struct consensus *c);
/* As consensus_servers(). */
unsigned consensus_servers_of(const struct raft_configuration *configuration, struct consensus_server *ret, unsigned max);
const struct raft_server *consensus_server(const struct consensus *c, uint64_t id); /* NULL: none */

/* consensus_send.c */
void consensus_post(struct consensus *c, const struct raft_message *message);
void consensus_post_bytes(struct consensus *c, uint64_t to, const void *frame, size_t len);
/* To all, if the commit index has advanced since, and whether it had; to one, when an acknowledgement of it comes in after that. */
bool consensus_post_commit(struct consensus *c);
void consensus_post_commit_to(struct consensus *c, uint64_t id);
/* To a server with a new connection: what is committed, with this leader's entries if it has not acknowledged anything to it yet. */
void consensus_post_greeting(struct consensus *c, uint64_t id);
/* Tells the leader of an old term that there is a newer one. */
void consensus_refuse(struct consensus *c, uint64_t to);
struct consensus_follower *consensus_follower(struct consensus *c, uint64_t id); /* NULL: no room */
/* A server answered what it was sent. */
void consensus_answered(struct consensus *c, uint64_t id, const struct raft_append_entries_result *result);
/* Whether it acknowledged something in this leader's term, no longer ago than it takes a server that is well. */
bool consensus_answers(struct consensus *c, uint64_t id);
/* Sends what waits for nothing any more; whether it did. */
bool consensus_deliver(struct consensus *c);
void consensus_letters_free(struct consensus *c);

/* consensus_step.c */
/* Takes over the time; false: dead. */
[[nodiscard]] bool consensus_begin(struct consensus *c, uint64_t now_ms);
void consensus_die(struct consensus *c, int error, const char *what);
uint64_t consensus_term_of(const struct consensus *c, uint64_t index); /* 0: unknown */
void consensus_first_begin(struct consensus *c); /* the library has started */
void consensus_first_connected(struct consensus *c, uint64_t id);
void consensus_first_disconnected(struct consensus *c, uint64_t id);
uint64_t consensus_first_due_ms(const struct consensus *c); /* UINT64_MAX: not planned, or over */
/* If it is due, lets the library's election timer run out. */
void consensus_first_ask(struct consensus *c);
/* Steps the library and takes over its updates, without any callback but `fatal`. 0, or the library's error: nothing
 * happened then. */
[[nodiscard]] int consensus_step(struct consensus *c, struct raft_event *event);
/* The same where no error is expected: one is fatal. 0 or -EIO. */
[[nodiscard]] int consensus_step_or_die(struct consensus *c, struct raft_event *event, const char *what);
/* Appends an entry; 0 or the library's error. */
[[nodiscard]] int consensus_append(struct consensus *c, enum raft_entry_type type, const void *data, size_t len);

/* consensus_election.c */
/* Returns whether the election timer is stopped because the term or the vote is being written. */
bool consensus_election_is_paused(const struct consensus *c);
/* Restarts the election timer after the term and the vote have reached the disk. */
void consensus_election_vote_written(struct consensus *c);
/* Records a vote request that this server sends. */
void consensus_election_note_request(struct consensus *c, const struct raft_request_vote *request);
/* Keeps a vote for consensus_election_count_vote(), or drops a pre-vote request. Returns false if the library is to
 * receive the message now. */
bool consensus_election_intercept(struct consensus *c, uint64_t from, const struct raft_message *message);
/* Passes one kept vote to the library, if this server's own vote is on disk. Returns whether it did. */
bool consensus_election_count_vote(struct consensus *c);
/* Handles an expired election timer by repeating the vote request. Returns false if the library is to handle it. */
bool consensus_election_extend(struct consensus *c);

/* consensus_epoch.c */
/* Returns whether the rules for epochs let libraft have the message. It may call ops->superseded. */
bool consensus_epoch_admit_message(struct consensus *c, const struct raft_message *message);

/* consensus_takeover.c */
/* Makes this server the leader when the entry of its takeover is on disk. Returns whether it did. */
bool consensus_takeover_elect(struct consensus *c);

/* consensus_snapshot.c */
struct consensus_work *consensus_work_new(struct consensus *c); /* queued; NULL: dead, no memory */
void consensus_work_free(struct consensus_work *work);
[[nodiscard]] int consensus_image_new(const struct consensus_snapshot *snapshot, void *data, struct consensus_image **ret);
void consensus_image_free(struct consensus_image *image);
void consensus_install(struct consensus *c, struct consensus_work *work, struct raft_update *update);
void consensus_installed(struct consensus *c, struct consensus_work *work);
void consensus_taken(struct consensus *c, struct consensus_work *work);
bool consensus_take_if_due(struct consensus *c);

/* consensus_read.c */
struct read_round;
uint64_t consensus_read_begin(struct consensus *c); /* a new round */
void consensus_read_received(struct consensus *c, uint64_t from, const struct read_round *message);
void consensus_read_again(struct consensus *c);   /* with each heartbeat: what was lost */
bool consensus_tell_read(struct consensus *c);    /* the callback, if it is due */

/* consensus_pump.c */
/* Makes the callbacks that are due. Every public function ends with it. 0, or -EIO when dead. */
[[nodiscard]] int consensus_pump(struct consensus *c);

/* consensus_believe.c */
bool consensus_is_stranger(const struct consensus *c, uint64_t from);
/* What no sound server sends, or what came too late to mean anything. */
bool consensus_is_impossible(struct consensus *c, uint64_t from, const struct raft_message *message);
/* Whether all that the message would bring into the log can be applied. */
bool consensus_is_sound(const struct consensus *c, const struct raft_message *message);
uint64_t consensus_leader_term(const struct raft_message *message); /* 0: only others than leaders send it */

/* consensus_receive.c */
/* Gives a message to the library, with memory that it may own. 0 or -errno. */
[[nodiscard]] int consensus_step_message(struct consensus *c, struct raft_message *message,
                                     const struct raft_buffer *configuration);
/* Before the library looks at the time: it hears the last answers again of those who are well. */
[[nodiscard]] int consensus_answer_again(struct consensus *c);
/* Forgets a leader that has been silent for too long, where the library would not. */
void consensus_forget_leader(struct consensus *c);

#endif
