/* The pause of a topic that a restore replaces (docs/internals/remote.md#a-restore-in-place). */
#ifndef OTTLA_PROTOCOL_RESTORE_PAUSE_H
#define OTTLA_PROTOCOL_RESTORE_PAUSE_H

/* While a topic has this config, its producers get a retriable error. The value names the topic
 * that keeps their records meanwhile. */
#define RESTORE_PAUSE_KEY "ottla.restore.pause"

/* A client with this id may write to a paused topic. Its ListOffsets for the latest offset succeeds
 * only in one, and returns the end of all that was proposed before the pause. */
#define RESTORE_CLIENT_ID "ottla-restore-in-place"

#endif
