/* Consensus for one group as a pure state machine: an event goes in, actions come out.
 *
 * The core knows no clock, disk, socket or thread. The caller feeds events (a tick, a message, a
 * proposal, "durable up to here") with raft_step() and carries out the actions in their order.
 * Durability is explicit: the core asks for SAVE, TRUNCATE and APPEND, hears of them through SAVED
 * and PERSISTED, and holds back by itself every answer that would promise more than is durable. So
 * each SEND may go out at once. Happy path: PROPOSE gives an index; APPEND (journal) and SEND
 * (peers) leave together; PERSISTED and the peers' answers come back in any order; the majority
 * that completes first gives COMMIT.
 *
 * "§" cites the Raft dissertation (Ongaro, 2014). Membership changes use joint consensus (§4.3):
 * a reassignment replaces whole replica sets in one step, and no intermediate set can lose the
 * quorum that a sequence of single steps would need. Changes of learners alone take one entry.
 *
 * docs/internals/raft.md is the caller's page: events, actions, rules.
 */
#ifndef OTTLA_RAFT_RAFT_H
#define OTTLA_RAFT_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/block.h"
#include "base/status.h"
#include "base/view.h"

struct raft;

/* No node: no leader known, no vote given. Node ids are zero or above. */
#define RAFT_NO_NODE (-1)
/* Members of one group, learners included. */
#define RAFT_MEMBERS_MAX 1024
/* A higher min_term is ignored: a term must stay a 32-bit leader epoch. */
#define RAFT_MIN_TERM_MAX 2000000000u

/* ---- Entries ------------------------------------------------------------------------------- */

enum raft_entry_kind {
    RAFT_ENTRY_DATA = 0,          /* the caller's bytes */
    RAFT_ENTRY_NOOP = 1,          /* no bytes; lets a new leader commit what it found (§3.6.2) */
    RAFT_ENTRY_CONFIGURATION = 2, /* members; see raft_members_decode() */
};

/* One entry of the log. The window holds a reference on payload.block (which may be null when the
 * payload is empty). Entries that come out of the core are borrowed: valid until the next
 * raft_step(), raft_release() or raft_free() of the group; who keeps one longer calls block_ref. */
struct raft_entry {
    uint64_t index; /* 1 is the first entry ever; 0 is "before the log" */
    uint64_t term;
    uint8_t kind; /* enum raft_entry_kind */
    struct slice payload;
};

/* ---- Members ------------------------------------------------------------------------------- */

enum raft_member_flag {
    RAFT_VOTER = 1,     /* counts in the (new) majority */
    RAFT_OLD_VOTER = 2, /* counts in the old majority; only while a change is under way (§4.3) */
    RAFT_LEARNER = 4,   /* gets entries, does not vote, never leads (§4.2.1) */
};

struct raft_member {
    int32_t id;
    uint8_t flags; /* enum raft_member_flag */
};

/* The payload of a configuration entry for these members: a new block whose reference the caller
 * owns. Layout: u8 version 1, u16 count, then per member i32 id, u8 flags; big-endian. */
struct slice raft_members_encode(const struct raft_member *members, size_t count);

/* Reads such a payload into at most `capacity` members. STATUS_INVALID when it is malformed,
 * STATUS_LIMIT when there are more members than room. */
MUST_USE enum status raft_members_decode(struct view payload, struct raft_member *members,
                                         size_t capacity, size_t *count);

/* ---- Grants -------------------------------------------------------------------------------- */

/* The permission of another quorum for one replica to become the only voter (grant.c). Each group
 * has one, the latest; all zero if there never was one. */
struct raft_grant {
    int32_t holder;
    uint32_t term;         /* the only one in which the holder may use it */
    uint32_t unclean_term; /* of the latest grant that may have dropped committed entries */
};

/* Whether a replica whose log ends in `last_term` may get the clean grant that follows this one. */
static inline bool raft_grant_may_pass(struct raft_grant grant, int32_t node, uint64_t last_term)
{
    return last_term >= (node == grant.holder ? grant.unclean_term : grant.term);
}

/* ---- Messages ------------------------------------------------------------------------------ */

enum raft_message_kind {
    RAFT_PRE_VOTE = 1,    /* term = the one that would be asked for; index, log_term = last entry */
    RAFT_PRE_VOTE_REPLY,  /* accepted; term = the asked term if accepted, else the answerer's;
                           * hint_index = its min_term */
    RAFT_VOTE,            /* index, log_term = last entry; transfer: sent by order of the leader */
    RAFT_VOTE_REPLY,      /* accepted */
    RAFT_APPEND,          /* index, log_term = entry before the first; commit; entries or none */
    RAFT_APPEND_REPLY,    /* accepted: index = durable and equal up to here. Not accepted: index =
                           * the refused one, hint_index, log_term = nearest entry that may match;
                           * index 0 only tells the term */
    RAFT_HEARTBEAT,       /* commit, round; sleep: index, log_term = the last entry, go to rest */
    RAFT_HEARTBEAT_REPLY, /* index = equal up to here, hint_index = and durable up to here, round,
                           * sleep = at rest */
    RAFT_TIMEOUT_NOW,     /* leader transfer: start an election at once (§3.10) */
};

/* A message between two members of one group. The caller adds the group, encodes it, and may put
 * many into one frame: heartbeats and their replies carry no entries, so that those of all groups
 * between two brokers merge into one request per tick. `entries` is borrowed (see raft_entry). */
struct raft_message {
    uint8_t kind; /* enum raft_message_kind */
    bool accepted;  /* in an APPEND or HEARTBEAT it is the caller's, like `note` */
    bool transfer;
    bool sleep;
    bool withdrawn; /* APPEND_REPLY, HEARTBEAT_REPLY: the sender may not vote */
    bool busy;      /* HEARTBEAT_REPLY, set by the caller: it drops appends, so resend none yet */
    bool forgot;    /* PRE_VOTE_REPLY, VOTE_REPLY: by one that has forgotten what it promised */
    bool dir_full;  /* the caller's, like `note` */
    bool is_first;  /* APPEND, for the sender only: no earlier one is in flight to be overtaken */
    int32_t from;
    int32_t to;
    int32_t note;   /* the caller's: Raft neither sets nor reads it */
    uint32_t unclean_term; /* the caller's: that of the sender's latest grant */
    uint64_t term;
    uint64_t index;
    uint64_t log_term;
    uint64_t commit;     /* in a reply to a vote request or a heartbeat: the sender's tail_nonce */
    uint64_t hint_index; /* HEARTBEAT: the receiver's tail_nonce, with index = the last entry */
    uint64_t round;
    const struct raft_entry *entries;
    size_t entry_count;
};

/* The reply to a PRE_VOTE or VOTE for a replica whose log is unusable. It is no vote, but tells the
 * candidate not to wait for that log (lost_tail.c). */
struct raft_message raft_abstention(const struct raft_message *request);

/* ---- Events -------------------------------------------------------------------------------- */

enum raft_event_kind {
    RAFT_EVENT_START = 1,      /* the journal was replayed; from now on the group takes part */
    RAFT_EVENT_TICK,           /* one tick of time passed */
    RAFT_EVENT_MESSAGE,        /* message: received; `to` must be this node */
    RAFT_EVENT_PROPOSE,        /* propose: append these payloads */
    RAFT_EVENT_PERSISTED,      /* persisted: the journal has made an APPEND durable */
    RAFT_EVENT_SAVED,          /* saved: the journal has made a SAVE durable */
    RAFT_EVENT_CHANGE_MEMBERS, /* change: make these the members */
    RAFT_EVENT_TRANSFER,       /* node: hand leadership to it; RAFT_NO_NODE = whoever is nearest */
    RAFT_EVENT_READ,           /* read: is this still the leader, and what is committed? (§6.4) */
    RAFT_EVENT_CAMPAIGN,       /* start an election (with pre-vote) without waiting for the timer */
    RAFT_EVENT_SNAPSHOT_DONE,  /* snapshot: the peer has (index, term); index 0 = it failed */
    RAFT_EVENT_RESTORED,       /* snapshot: this node's state is durable up to (index, term) */
    RAFT_EVENT_PEER_LOST,      /* node: the link to it broke or went silent; if it leads, a new
                                * leader is looked for within a few ticks */
    RAFT_EVENT_PEER_GONE,      /* node: it was lost long ago; a leader may rest without it until
                                * PEER_BACK, which the caller then owes */
    RAFT_EVENT_PEER_BACK,      /* node: it can be reached again after PEER_LOST */
    RAFT_EVENT_WITHDRAW,       /* storage offline or damaged: resign, neither campaign nor vote */
    RAFT_EVENT_REJOIN,         /* undo WITHDRAW; what was forgotten is made up for */
    RAFT_EVENT_LINGERED,       /* the time since LINGER is over: spares get what waits for them */
    RAFT_EVENT_GRANT,          /* grant: the group has a new one; every replica gets this event */
    RAFT_EVENT_SKIP_TERM,      /* term: become a follower without a leader in this higher term */
    RAFT_EVENT_PEER_READY,     /* node: its link has room again (raft_actions.has_room) */
};

struct raft_event {
    uint8_t kind; /* enum raft_event_kind */
    bool hold;    /* TICK, PEER_LOST, CAMPAIGN: begin no election, however due; see
                   * raft_awaits_election(). START: a sole voter first follows for three timeouts */
    bool is_watched; /* TICK: followers soon get PEER_LOST if this leader's thread or links fail,
                      * so a steady group may quiesce between its proposals */
    union {
        const struct raft_message *message; /* MESSAGE; borrowed during the step */
        struct {
            /* PROPOSE; the window takes a reference of its own on each payload's block. All or
             * none are taken; they get consecutive indexes, see RAFT_ACTION_APPEND. */
            const struct slice *payloads;
            size_t count;
            bool at_once; /* for spares too: more copies are wanted than commit it */
            bool is_busy; /* the caller's groups commit often: spares may wait for the next tick */
        } propose;
        struct {
            /* PERSISTED: the `term` and `last` of the RAFT_ACTION_APPEND that is durable now. */
            uint64_t term;
            uint64_t index;
        } persisted;
        struct {
            /* SAVED: the values of the RAFT_ACTION_SAVE that is durable now. */
            uint64_t term;
            int32_t voted_for;
        } saved;
        struct {
            /* CHANGE_MEMBERS: all members that shall be, each RAFT_VOTER or RAFT_LEARNER. */
            const struct raft_member *members;
            size_t count;
        } change;
        struct {
            uint64_t context; /* READ: comes back in READ_READY or READ_FAILED */
            bool has_asker;   /* asks for `asker`, which has forgotten what it promised, only
                               * whether this is still the leader: others have to confirm it, and
                               * nothing has to be committed first; index is 0 */
            int32_t asker;
        } read;
        struct {
            /* SNAPSHOT_DONE (on the leader, node = who has it), RESTORED (on the follower). */
            int32_t node;
            uint64_t index;
            uint64_t term;
            /* RESTORED: the members as of that index; null = unchanged. */
            const struct raft_member *members;
            size_t member_count;
            uint32_t unclean_term; /* RESTORED: of the grant that the sender knew */
        } snapshot;
        struct {
            struct raft_grant latest; /* GRANT */
            bool may_use;             /* it was issued to this process, not to an earlier one */
        } grant;
        int32_t node; /* TRANSFER, PEER_LOST, PEER_GONE, PEER_BACK, PEER_READY */
        uint64_t term; /* SKIP_TERM */
    };
};

/* What became of an event that asks for something. Nothing changed unless RAFT_OK. */
enum raft_result {
    RAFT_OK = 0,
    RAFT_NOT_LEADER, /* PROPOSE, CHANGE_MEMBERS, TRANSFER, READ: ask raft_leader() */
    RAFT_BUSY,       /* a transfer or an earlier change of members is under way; try again */
    RAFT_FULL,       /* too much is uncommitted, or too many reads wait */
    RAFT_INVALID,    /* malformed, addressed to someone else, or not possible at all; see reason */
};

/* ---- Actions ------------------------------------------------------------------------------- */

enum raft_role {
    RAFT_FOLLOWER = 0, /* also learners and nodes outside the group */
    RAFT_PRE_CANDIDATE,
    RAFT_CANDIDATE,
    RAFT_LEADER,
};

/* Why a leader has stepped down. */
enum raft_step_down {
    RAFT_STAYS = 0,
    RAFT_TRANSFERRED,
    RAFT_LATER_TERM,
    RAFT_WITHDRAWN,
    RAFT_REMOVED,
    RAFT_NO_QUORUM,
};

enum raft_action_kind {
    RAFT_ACTION_SEND = 1, /* message */
    RAFT_ACTION_SAVE,     /* save: make (term, voted_for) durable, then feed SAVED */
    RAFT_ACTION_TRUNCATE, /* index: entries at and above are void; proposals there are lost */
    RAFT_ACTION_APPEND,   /* append: make entries first..last durable (raft_entry_at), then feed
                           * PERSISTED(term, last). For a proposal: its indexes and their term */
    RAFT_ACTION_COMMIT,   /* commit: entries first..last are committed; apply them in order */
    RAFT_ACTION_ROLE,     /* role: role, term or leader changed */
    RAFT_ACTION_MEMBERS,  /* index: the entry whose members are in force now (raft_members) */
    RAFT_ACTION_SNAPSHOT_NEEDED, /* snapshot: `node` lacks entries that the window does not have;
                                  * it has what is up to `index`. Bring it up, feed SNAPSHOT_DONE */
    RAFT_ACTION_READ_READY,      /* read: leadership confirmed; serve when applied up to index */
    RAFT_ACTION_READ_FAILED,     /* read: leadership was lost first, or an asker's timed out */
    RAFT_ACTION_TRANSFER_FAILED, /* node: it did not take over in time; proposals work again */
    RAFT_ACTION_SLEEP,           /* the group needs no more ticks: see raft_needs_ticks() */
    RAFT_ACTION_WAKE,            /* the group needs ticks again */
    RAFT_ACTION_LINGER,          /* entries wait for a spare: feed LINGERED, well within a tick */
};

struct raft_action {
    uint8_t kind; /* enum raft_action_kind */
    union {
        struct raft_message message;
        struct {
            uint64_t term;
            int32_t voted_for;
        } save;
        struct {
            uint64_t first;
            uint64_t last;
            uint64_t term; /* of the log's writer, for PERSISTED; not of the entries */
        } append;
        struct {
            uint64_t first;
            uint64_t last;
        } commit;
        struct {
            enum raft_role role;
            uint64_t term;
            int32_t leader;
            enum raft_step_down step_down;
        } role;
        struct {
            int32_t node;
            uint64_t index;
        } snapshot;
        struct {
            uint64_t context;
            uint64_t index;
        } read;
        uint64_t index;
        int32_t node;
    };
};

/* A list of actions that the caller owns and uses again and again (one per thread is enough).
 * raft_step() adds at the end; the caller carries them out in order and clears the list. */
struct raft_actions {
    struct raft_action *list;
    size_t count;
    size_t capacity;
    struct raft_entry *entries; /* what the SEND actions point into */
    size_t entry_count;
    size_t entry_capacity;
    size_t step_from;   /* the first action of the current or latest step */
    const char *reason; /* why the latest step did what it did; a literal, may be null */
    /* Flow control, or null: whether an APPEND with so many bytes of entries may be sent now. If
     * not, they stay in the window until PEER_READY or the peer's next reply. */
    bool (*has_room)(void *context, int32_t node, uint64_t bytes, bool is_first);
    void *context;
};

/* An empty list without memory. */
void raft_actions_init(struct raft_actions *actions);
/* Forgets the actions, keeps the memory. */
void raft_actions_clear(struct raft_actions *actions);
void raft_actions_free(struct raft_actions *actions);

/* ---- Life ---------------------------------------------------------------------------------- */

/* Bounds and times, shared by many groups; must outlive them and stay unchanged. An entry counts
 * as its payload and sizeof(struct raft_entry) bytes. */
struct raft_limits {
    uint32_t election_ticks;    /* a timeout is drawn from [election_ticks, 2 * election_ticks) */
    uint32_t heartbeat_ticks;   /* well below election_ticks */
    uint32_t hibernate_ticks;   /* idle ticks before a leader puts its group to rest; 0 = never */
    uint32_t message_entries;   /* most entries in one APPEND */
    uint32_t message_bytes;     /* most bytes in one APPEND, except for its first entry */
    uint32_t inflight_entries;  /* most entries sent to a peer and not yet answered */
    uint32_t inflight_bytes;    /* most bytes likewise, except for one message */
    uint32_t learner_bytes;     /* max bytes of older entries that a new peer gets from the window
                                 * if it is a learner; for more it needs a snapshot */
    uint32_t uncommitted_bytes; /* PROPOSE gives RAFT_FULL above; one proposal always fits */
    uint32_t reads;             /* READ gives RAFT_FULL above */
    bool eager_commit;          /* tell idle peers at once what is committed, not with the next
                                 * heartbeat: one message more per commit, for the metadata log */
    uint8_t busy_commits;       /* from so many commits between two heartbeats on, peers that these
                                 * do without get entries together (LINGER); 0 = never */
};

/* Sensible values for ticks of about 100 ms. */
extern const struct raft_limits raft_limits_default;

/* What a group starts from. Everything is copied, except `limits`. */
struct raft_config {
    int32_t id;                       /* this node */
    uint64_t seed;                    /* of the election timeouts: differs per node and group */
    const struct raft_limits *limits; /* null = raft_limits_default */
    uint64_t term;                    /* hard state, zero for a new group */
    int32_t voted_for;                /* hard state, RAFT_NO_NODE for a new group */
    uint64_t start_index;             /* applied and durable outside the journal up to here */
    uint64_t start_term;              /* the term of that entry; 0 for index 0 */
    const struct raft_member *members; /* as of start_index (from the checkpoint or the creation) */
    size_t member_count;
    uint64_t members_index; /* of the entry that made them; 0 = given at creation */
    uint64_t min_term;      /* the stored term may be an old copy: until the node knows a leader,
                             * an election with its pre-vote among three or more voters skips to
                             * this term; 0 = none */
    struct raft_grant grant; /* the latest; this process cannot use it */
    uint32_t log_unclean_term; /* raft_log_unclean_term at start_index */
    uint32_t tail_nonce;    /* not 0: it may lack entries that it acknowledged before their sync
                             * (lost_tail.c); a new number at each start */
    bool withdrawn;         /* as after WITHDRAW */
    bool forgot;            /* it lost votes that it gave or entries that it acknowledged; until
                             * REJOIN it does not campaign, and of its votes one counts among an
                             * even number of voters, none among an odd one */
};

/* A new group at rest: it takes the raft_restore_*() calls, then START. */
struct raft *raft_create(const struct raft_config *config);

/* Releases everything, including the references on entries. Null is allowed. */
void raft_free(struct raft *raft);

/* Replays an entry found in the journal, in journal order; takes its own reference on the payload.
 * Entries up to start_index are skipped; one at or below the last index replaces it and what
 * follows. STATUS_CORRUPT when it leaves a gap, goes back in terms or is not a valid entry. */
MUST_USE enum status raft_restore_entry(struct raft *raft, const struct raft_entry *entry);

/* Replays a truncation found in the journal: entries at and above `index` are void. */
void raft_restore_truncate(struct raft *raft, uint64_t index);

/* Replays a vote found in the journal; later ones win, lower terms are ignored. */
void raft_restore_vote(struct raft *raft, uint64_t term, int32_t voted_for);

/* Handles one event and adds the actions that follow from it. */
enum raft_result raft_step(struct raft *raft, const struct raft_event *event,
                           struct raft_actions *actions);

/* Drops entries up to `index` from the window, at most up to what is committed and durable here;
 * they are in the state machine. Peers that still need them get SNAPSHOT_NEEDED. Returns the index
 * up to which the window is released now. */
uint64_t raft_release(struct raft *raft, uint64_t index);

/* ---- Looking in ---------------------------------------------------------------------------- */

/* This node, its role, and the current term. */
int32_t raft_id(const struct raft *raft);
/* Leader, follower or one who asks to lead; a learner is a follower. */
enum raft_role raft_role(const struct raft *raft);
/* Grows for ever; 0 before the first election. */
uint64_t raft_term(const struct raft *raft);
/* The node believed to lead the current term, or RAFT_NO_NODE. */
int32_t raft_leader(const struct raft *raft);
int32_t raft_voted_for(const struct raft *raft);
/* Whether term and vote are durable as they are now. */
bool raft_is_saved(const struct raft *raft);
uint64_t raft_commit_index(const struct raft *raft);
uint64_t raft_last_index(const struct raft *raft);
uint64_t raft_last_term(const struct raft *raft);
/* Entries up to here were released (or came with a snapshot); the window begins behind. */
uint64_t raft_start_index(const struct raft *raft);
uint64_t raft_start_term(const struct raft *raft);
/* Entries up to here are durable on this node. */
uint64_t raft_durable_index(const struct raft *raft);
/* An entry of the window; start_index < index <= last_index. */
const struct raft_entry *raft_entry_at(const struct raft *raft, uint64_t index);
/* The bytes of the window's entries behind `after`, as the limits count them. */
uint64_t raft_bytes_behind(const struct raft *raft, uint64_t after);
/* The bytes of their payloads alone. */
uint64_t raft_payload_bytes_behind(const struct raft *raft, uint64_t after);
/* Leader: whether more than so many bytes of entries have not been sent to a majority. */
bool raft_has_unsent(const struct raft *raft, uint64_t bytes);
/* The members in force (the latest configuration, committed or not); borrowed until the next
 * step. */
const struct raft_member *raft_members(const struct raft *raft, size_t *count);
/* The index of the entry that made them. */
uint64_t raft_members_index(const struct raft *raft);
/* Whether TICK events would do anything: false at rest and for a group with a single voter. */
bool raft_needs_ticks(const struct raft *raft);
/* Whether an election is due that an event with `hold` put off, or whose turn a message brought.
 * It waits for CAMPAIGN, or for a TICK without `hold`; meanwhile the node votes and follows like
 * any other. */
bool raft_awaits_election(const struct raft *raft);
/* The term to request a clean grant for; 0 if this replica needs none or could not use one. */
uint64_t raft_grant_wanted_term(const struct raft *raft);
/* Whether the log lacks the entry of the latest unclean grant, so that this replica cannot lead. */
bool raft_is_superseded(const struct raft *raft);

/* The term of an unclean grant whose entry the log has up to an entry of `term`, or 0. A checkpoint
 * must keep it, because no term shows it. */
uint32_t raft_log_unclean_term(const struct raft *raft, uint64_t term);

/* The term of the latest unclean grant, or 0. The caller must drop messages between replicas that
 * differ in it: a superseded one could learn the new term before the grant, and lead the next. */
uint64_t raft_unclean_term(const struct raft *raft);
/* Whether it is a sole voter that needs a pre-vote response from each learner (lost_tail.c). */
bool raft_asks_learners(const struct raft *raft);

/* Whether it started with a tail_nonce, and has neither caught up nor led without doubt since. */
bool raft_may_lack_tail(const struct raft *raft);
/* Leader: whether too many of its voters may have lacked a tail, so that commits may be undone. */
bool raft_election_may_have_lost(const struct raft *raft);
/* Leader: the caller has made that fact durable. Until then every tail_nonce stays, so that a
 * successor's election says the same. */
void raft_record_loss(struct raft *raft);
/* Whether it still needs the LINGERED that it asked for. A needless one does no harm. */
bool raft_lingers(const struct raft *raft);
/* Memory that the group holds, without payloads. */
size_t raft_memory_bytes(const struct raft *raft);

enum raft_peer_state {
    RAFT_PEER_PROBE = 0, /* looking for the last equal entry, one message at a time */
    RAFT_PEER_REPLICATE, /* pipelined */
    RAFT_PEER_SNAPSHOT,  /* below the window; waits for SNAPSHOT_DONE */
};

struct raft_peer_info {
    int32_t id;
    uint8_t flags; /* enum raft_member_flag */
    enum raft_peer_state state;
    bool recently_active; /* heard within the last one or two election timeouts */
    bool withdrawn;       /* by its latest answer, or it has given none */
    bool awaits_entries;  /* by its latest heartbeat reply, it has synced all that it received */
    uint64_t match_index; /* durable and equal up to here */
    uint64_t next_index;
};

/* On the leader: how far a peer is; false when it is not the leader or knows no such peer. */
bool raft_peer_info(const struct raft *raft, int32_t node, struct raft_peer_info *info);

/* ---- Narration ----------------------------------------------------------------------------- */

/* One line (no newline) saying what an action, an event or a group's state is, as the test scripts
 * and traces show it; writes at most `size` bytes with the final zero and returns the length. */
size_t raft_action_text(const struct raft_action *action, char *text, size_t size);
size_t raft_event_text(const struct raft_event *event, char *text, size_t size);
size_t raft_state_text(const struct raft *raft, char *text, size_t size);

#endif
