/* The history of a cluster's folder: a sequence of random tokens. A token is committed to the
 * metadata log and then stored, before the next one is committed. So the folder's newest token is
 * one of the cluster's last two, unless the disks or the store are a copy or were rolled back. */
#ifndef OTTLA_STORAGE_REMOTE_STORE_HISTORY_H
#define OTTLA_STORAGE_REMOTE_STORE_HISTORY_H

#include "storage/remote/layout.h"

/* All zero before the first one, as in a folder of release 0.3.0. */
struct history_token {
    int64_t number;
    struct uuid id; /* zero also if two clusters have stored this number */
};

/* The last tokens in the metadata log. */
struct store_history {
    struct history_token current;
    struct history_token previous;
};

enum store_state {
    STORE_UNKNOWN,
    STORE_SAME,
    STORE_FORKED,  /* the folder has a history that the cluster lacks */
    STORE_OLDER,   /* the folder lacks a part of the cluster's history */
    STORE_MISSING, /* the folder has no valid marker */
};

/* Where a periodic listing starts. A store with versions keeps each removed token in its index, so
 * a listing of the whole folder gets slower with age. Start with zeros, and free the bookmark. */
struct history_cursor {
    int64_t number; /* of a token that the folder should have; it only rises */
    struct buffer bookmark;
};

/* NUMBER.ID, the name of its object and its value in the metadata log. */
struct object_name history_token_name(struct history_token token);

/* All zero if the text is no such name. */
struct history_token history_token_parse(struct view text);

/* Whether they are known to be the same. */
bool history_token_equal(struct history_token a, struct history_token b);

/* The state of a folder that has this newest token. */
enum store_state store_history_compare(const struct store_history *own,
                                       struct history_token newest);

/* Finds the newest token in a cluster's folder. Unless `added` is zero, it stores that one first,
 * and removes those before its predecessor. `cursor` may be null. */
MUST_USE enum status store_history_sync(struct object_store *store, const char *folder,
                                        struct history_cursor *cursor, struct history_token added,
                                        struct history_token *newest, struct store_error *error);

#endif
