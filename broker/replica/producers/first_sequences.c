/* An entry is a checksum of the topic, the partition and the epoch and sequence of the producer,
 * beside the low half of its id. */
#include "broker/replica/producers/first_sequences.h"

#include "broker/node.h"
#include "broker/replica/append.h"
#include "protocol/crc32c.h"
#include "protocol/records.h"

static uint64_t key_of(struct uuid topic_id, int32_t partition, const struct batch_header *header,
                       int64_t sequence)
{
    const int64_t fields[] = {crc32c((struct view){topic_id.bytes, sizeof topic_id.bytes}),
                              partition, header->producer_id, header->producer_epoch, sequence};
    return (uint64_t)header->producer_id << 32 |
           crc32c((struct view){(const uint8_t *)fields, sizeof fields});
}

bool first_sequences_has(const struct first_sequences *table, struct uuid topic_id,
                         int32_t partition, const struct batch_header *header)
{
    uint64_t key = key_of(topic_id, partition, header, header->base_sequence);
    return atomic_load(&table->keys[key % FIRST_SEQUENCES_MAX]) == key;
}

void replicas_note_rejected(const struct broker *broker, struct uuid topic_id, int32_t partition,
                            const struct batch_header *header)
{
    struct first_sequences *table = broker->first_sequences;
    if (header->producer_id < 0 ||
        (header->base_sequence != 0 && !first_sequences_has(table, topic_id, partition, header))) {
        return;
    }
    uint64_t key =
        key_of(topic_id, partition, header, (int64_t)header->base_sequence + header->record_count);
    atomic_store(&table->keys[key % FIRST_SEQUENCES_MAX], key);
}
