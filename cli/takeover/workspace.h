/* The takeover's folder in each data directory, and the phases that make it crash-safe.
 *
 *   kafka.takeover/original/       Kafka's files, moved here by rename
 *   kafka.takeover/staged/         Ottla's files, before the takeover and after an undo
 *   kafka.takeover/manifest        in the first directory; see manifest.h
 *   kafka.takeover/PHASE           in the first directory: an empty file, renamed at each step
 *
 * A phase only moves entries one way, so it can be repeated. All directories are synced before the
 * next one begins. */
#ifndef OTTLA_CLI_TAKEOVER_WORKSPACE_H
#define OTTLA_CLI_TAKEOVER_WORKSPACE_H

#include "broker/config/config.h"
#include "cli/takeover/files.h"

#define WORKSPACE_NAME "kafka.takeover"
#define WORKSPACE_ORIGINAL WORKSPACE_NAME "/original"
#define WORKSPACE_STAGED WORKSPACE_NAME "/staged"
#define WORKSPACE_MANIFEST WORKSPACE_NAME "/manifest"

/* An empty file that stays in a metadata directory that was Kafka's. */
#define WORKSPACE_ORIGIN "kafka.origin"

enum takeover_phase {
    PHASE_NONE,       /* staged/ may be incomplete; nothing else has changed */
    PHASE_SAVING,     /* Kafka's entries move to original/ */
    PHASE_INSTALLING, /* the entries of staged/ take their place */
    PHASE_SERVING,    /* until an undo or a finish */
    PHASE_DISCARDING, /* undo: Ottla's entries move to staged/ */
    PHASE_RESTORING,  /* the entries of original/ return */
    PHASE_REMOVING,   /* the folders are removed */
    PHASE_COUNT
};

struct workspace {
    struct arena *arena;
    struct strings listed; /* log.dirs */
    struct strings dirs;   /* those with the folder; the first has the phase */
    enum takeover_phase phase;
    struct ints locks;
};

/* Finds the folders and the phase. Changes nothing. An unreadable directory is an error, unless it
 * is a secondary one of a node that needs no takeover step. */
MUST_USE bool workspace_open(struct workspace *workspace, struct arena *arena,
                             const struct config *config);

/* Whether an earlier command has left steps undone. */
bool workspace_is_interrupted(const struct workspace *workspace);

/* Releases the locks. */
void workspace_close(struct workspace *workspace);

/* Keeps out other takeovers, and reads the phase again. Creates no file. */
bool workspace_lock(struct workspace *workspace);

/* Fails if Kafka or Ottla runs in one of the directories. */
bool workspace_check_stopped(const struct workspace *workspace);

/* Creates the empty folder in one more directory. */
bool workspace_add(struct workspace *workspace, const char *directory);

/* Adds the size of the broker's entries in a directory. Fails if this user may not move one. */
bool workspace_measure(struct arena *arena, const char *directory, struct tree_size *size);

/* Enters a phase, durably. */
bool workspace_enter(struct workspace *workspace, enum takeover_phase phase);

/* Runs the phases up to PHASE_SERVING, or up to PHASE_NONE without any folder. */
bool workspace_complete(struct workspace *workspace);

#endif
