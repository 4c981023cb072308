/* Who uses bytes holds their block. One that is let go while a node runs has no owner from then on,
 * but keeps its memory until the node's turn is over (the linker wraps block_unref): so whoever
 * counts on it then is found in every run, whatever its memory would have been used for next. */
#include <assert.h>
#include <inttypes.h>

#include "base/block.h"
#include "storage/journal/journal.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

static struct growing let_go = {.item_bytes = sizeof(struct block *)};

void __real_block_unref(struct block *block);
void __wrap_block_unref(struct block *block);

void __wrap_block_unref(struct block *block)
{
    if (block == NULL || node_current() == NULL || atomic_load(&block->references) != 1) {
        __real_block_unref(block);
        return;
    }
    atomic_store(&block->references, 0);
    *(struct block **)growing_add(&let_go) = block;
}

void check_blocks_turn_over(void)
{
    for (size_t i = 0; i < let_go.count; i++) {
        struct block *block = *(struct block **)growing_at(&let_go, i);
        assert(atomic_load(&block->references) == 0);
        atomic_store(&block->references, 1);
        __real_block_unref(block);
    }
    let_go.count = 0;
}

void check_blocks_submitted(const struct journal_op *op)
{
    for (size_t i = 0; i < op->record_count; i++) {
        const struct journal_record *record = &op->records[i];
        world_require(record->payload.block == NULL ||
                          atomic_load(&record->payload.block->references) > 0,
                      "node %d: group %" PRIu64 ": entry %" PRIu64 " is written from bytes that "
                      "nobody holds",
                      node_current()->id, record->group, record->index);
    }
}

void check_blocks_forget(void)
{
    assert(let_go.count == 0);
    growing_forget(&let_go);
}
