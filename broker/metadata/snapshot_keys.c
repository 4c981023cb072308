/* Which records of the metadata log a reader applies. */
#include "broker/metadata/snapshot_keys.h"

struct view snapshot_key(bool is_first, bool is_last)
{
    if (is_first) {
        return view_text(is_last ? "snapshot" : "snapshot-first");
    }
    return view_text(is_last ? "snapshot-last" : "snapshot-next");
}

bool snapshot_reading_applies(struct snapshot_reading *reading, const struct batch_header *header,
                              const struct record *record)
{
    if (record->key.data == NULL) {
        return true;
    }
    if (header->base_offset == reading->first_offset) {
        reading->is_incomplete = !view_equal(record->key, snapshot_key(true, true));
        return true;
    }
    bool applies = reading->is_incomplete;
    if (record->offset == batch_last_offset(header) &&
        view_equal(record->key, snapshot_key(false, true))) {
        reading->is_incomplete = false;
    }
    return applies;
}
