/* Accounting only: the connections allocate, wait and resume. */
#include "broker/net/frame_budget.h"

#include <assert.h>

bool frame_demand_is_exempt(const struct frame_demand *demand)
{
    return demand->frame_bytes <= FRAME_EXEMPT_BYTES && !demand->is_pipelined;
}

static bool fits(const struct frame_budget *budget, const struct frame_demand *demand,
                 enum frame_pool pool, size_t more_bytes)
{
    assert(pool != FRAME_POOL_NONE && pool != FRAME_POOL_SINGLE);
    size_t size_bytes = demand->limit_bytes / (pool == FRAME_POOL_LARGE ? 2 : 4);
    return budget->used_bytes[pool] + more_bytes <= size_bytes / (demand->is_pipelined ? 2 : 1);
}

/* FRAME_POOL_NONE if the frame must wait. */
static enum frame_pool choose_pool(const struct frame_budget *budget, size_t charged_bytes,
                                   const struct frame_demand *demand)
{
    bool is_small = demand->frame_bytes <= FRAME_SMALL_BYTES;
    enum frame_pool whole = is_small ? FRAME_POOL_SMALL : FRAME_POOL_LARGE;
    if (demand->wanted_bytes < demand->frame_bytes &&
        fits(budget, demand, FRAME_POOL_PARTIAL, demand->wanted_bytes - charged_bytes)) {
        return FRAME_POOL_PARTIAL;
    }
    if (frame_demand_is_exempt(demand) || fits(budget, demand, whole, demand->frame_bytes)) {
        return whole;
    }
    bool is_free = budget->used_bytes[FRAME_POOL_SINGLE] == 0;
    return is_free && !demand->is_pipelined ? FRAME_POOL_SINGLE : FRAME_POOL_NONE;
}

bool frame_budget_charge(struct frame_budget *budget, struct frame_charge *charge,
                         const struct frame_demand *demand)
{
    assert(charge->pool == FRAME_POOL_NONE || charge->pool == FRAME_POOL_PARTIAL);
    assert(charge->bytes < demand->wanted_bytes && demand->wanted_bytes <= demand->frame_bytes);
    enum frame_pool pool = choose_pool(budget, charge->bytes, demand);
    if (pool == FRAME_POOL_NONE) {
        return false;
    }
    frame_budget_release(budget, charge);
    charge->pool = pool;
    charge->bytes = pool == FRAME_POOL_PARTIAL ? demand->wanted_bytes : demand->frame_bytes;
    budget->used_bytes[pool] += charge->bytes;
    return true;
}

void frame_budget_release(struct frame_budget *budget, struct frame_charge *charge)
{
    assert(charge->pool < FRAME_POOL_COUNT);
    assert(budget->used_bytes[charge->pool] >= charge->bytes);
    budget->used_bytes[charge->pool] -= charge->bytes;
    *charge = (struct frame_charge){0};
}
