/* The rates of the shard map. Most rates resonate with some number of brokers. A search found these
 * low ones, which keep the bounds of test_shard_map.c. Nodes of one cluster must agree on them. */
#include "broker/net/shard_map.h"

#include "broker/node.h"

const uint16_t shard_map_skips[] = {
    0,   2724, 3572, 2726, 3743, 3494, 3742, 2642, 2172, 2015, 451,  2159, 373,  1484, 1707, 1466,
    314, 1154, 462,  2909, 1458, 627,  307,  863,  1853, 545,  375,  709,  3285, 815,  327,  1463,
    827, 583,  2526, 573,  510,  400,  375,  710,  357,  717,  2294, 563,  419,  430,  311,  806,
    403, 567,  743,  695,  498,  878,  342,  353,  330,  341,  447,  773,  1879, 456,  419,  387};

_Static_assert(sizeof shard_map_skips / sizeof *shard_map_skips == SHARDS_MAX, "all counts");
