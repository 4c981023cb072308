/* The consumer groups in which replays of dead letters keep their progress. They have no consumers,
 * so they are no applications, and their offsets last as long as their topic. */
#ifndef OTTLA_PROTOCOL_REPLAY_GROUP_H
#define OTTLA_PROTOCOL_REPLAY_GROUP_H

#define REPLAY_GROUP_PREFIX "ottla-replay:"

#endif
