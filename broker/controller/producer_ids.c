/* Blocks of producer ids (KIP-730). Owns nothing: the counter is in the image, the block is taken
 * by one record, so an id that was given out once never is again. */
#include "broker/controller/producer_ids.h"

#include <assert.h>

#include "broker/controller/controller.h"
#include "io/random.h"

/* More ids than a cluster issues between two gaps. */
#define BEFORE_GAP_DISTANCE ((int64_t)1 << 32)
#define RANDOM_BLOCKS (((int64_t)1 << 38) / PRODUCER_ID_BLOCK)

void controller_allocate_producer_ids(const struct controller *controller, int32_t broker_id,
                                      struct record_list *records, int64_t *first)
{
    assert(controller != NULL && records != NULL && first != NULL);
    *first = image_next_producer_id(controller->image);
    assert(*first >= 0 && *first <= INT64_MAX - PRODUCER_ID_BLOCK);
    struct producer_ids_record record = producer_ids_record_default;
    record.broker_id = broker_id;
    record.next_producer_id = *first + PRODUCER_ID_BLOCK;
    record_list_add(records, &producer_ids_record_type, 0, &record);
}

void producer_ids_skip(struct record_list *records, int64_t next_id)
{
    /* Past producers are stored by blocks, which start at multiples of their size. */
    int64_t block = (next_id + 2 * BEFORE_GAP_DISTANCE) / PRODUCER_ID_BLOCK + 1;
    struct producer_ids_record record = producer_ids_record_default;
    record.next_producer_id = (block + (int64_t)random_below(RANDOM_BLOCKS)) * PRODUCER_ID_BLOCK;
    record_list_add(records, &producer_ids_record_type, 0, &record);
}

bool producer_id_is_before_gap(int64_t id, int64_t next_id)
{
    return id < next_id - BEFORE_GAP_DISTANCE;
}
