/* What a request adds to a coordinator's state, for the admission of its memory. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_GROWTH_H
#define OTTLA_BROKER_COORDINATOR_COMMON_GROWTH_H

enum growth {
    GROWTH_LASTING,
    GROWTH_BRIEF,  /* it ends with the client's transaction or next request, and is no client's */
    GROWTH_MEMBER, /* of a group that has progress to go on from */
};

#endif
