/* The values of each choice, and the combinations that no run has. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CHOICE_TABLE_H
#define OTTLA_TESTS_SIM_CLUSTER_CHOICE_TABLE_H

#include "tests/sim/cluster/choices.h"

enum { CHOICE_MAX_VALUES = 6 };

struct choice_value {
    enum choice choice;
    int value;
};

struct choice_row {
    const char *name;
    struct {
        int value;
        unsigned weight; /* 0 ends the list */
    } values[CHOICE_MAX_VALUES];
    struct choice_value needs; /* without it, this choice has no effect on the main run */
};

struct choice_exclusion {
    struct choice_value first;
    struct choice_value second;
    const char *reason;
};

extern const struct choice_row choice_rows[CHOICE_COUNT];

/* Ends with a row without a reason. */
extern const struct choice_exclusion choice_exclusions[];

#endif
