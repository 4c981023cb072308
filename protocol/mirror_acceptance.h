/* The acceptance that `resume --accept-loss` gives to a stopped topic without a source topic id.
 * It is the only entry in the topic's gaps, and lets the copiers pass gaps without recording them.
 * It ends when the topic stops again, with a plain `resume`, or with a MIRROR_NOTE_GAP for
 * MIRROR_ACCEPTANCE, which the coordinator sends once every partition follows its source. */
#ifndef OTTLA_PROTOCOL_MIRROR_ACCEPTANCE_H
#define OTTLA_PROTOCOL_MIRROR_ACCEPTANCE_H

enum { MIRROR_ACCEPTANCE = -1 }; /* the partition of that entry */

/* For a MirrorTopicRecord, or a topic of DescribeMirrors. */
#define MIRROR_HAS_ACCEPTANCE(topic) \
    ((topic)->gaps_count > 0 && (topic)->gaps[0].partition == MIRROR_ACCEPTANCE)

#endif
