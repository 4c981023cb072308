/* Places the active tasks on instances, by augmenting paths in a flow network.
 *
 * The shares form a tree: the group, its instances, an instance's stateful tasks, and its part of a
 * stage, which is a cell. A node has room for its share, rounded down, less that of its children.
 * If the share is not whole, it may pass one more task up to its parent. All room together equals
 * the task count, so every share ends rounded up or down. Exact shares would fill the tree with
 * fractions of tasks, so whole tasks can fill it too. */
#include <assert.h>

#include "broker/coordinator/group/modern/record_map.h"
#include "broker/coordinator/group/streams/task_plan.h"

enum { NONE = -1, ROOT = 0 };
/* Bounds the time that is spent on keeping state. */
enum { STEPS_PER_TASK = 200 };

/* Where a search may put a task. */
enum reach {
    REACH_BEST_HOME, /* and it moves no other task */
    REACH_HOMES,
    REACH_ALL_WITHOUT_STATE, /* anywhere, unless the task has state where it is */
    REACH_ALL,
};

struct node {
    int32_t parent;
    int32_t first_child;
    int32_t next_sibling;
    int32_t room;
    bool may_pass;
    bool has_passed;
    int32_t first_task; /* of a cell */
    /* How the last search came here: from a node, and with which task, if any. */
    int64_t search;
    int32_t from;
    int32_t task;
};

struct network {
    struct task_plan *plan;
    struct node *nodes;
    int32_t node_count;
    int32_t first_cell;
    int32_t *next_tasks;     /* links the tasks of a cell */
    int64_t *stage_searches; /* the last one that has tried all cells of a stage */
    enum reach reach;
    /* A search that has failed keeps its number for the next, which so leaves out its nodes. */
    int64_t search;
    int32_t *queue;
    int32_t queued;
    int32_t found;
    int64_t steps_left;
};

static void add_node(struct network *network, int32_t parent, int64_t task_count, int32_t instance)
{
    int64_t parts = task_count * network->plan->weights[instance];
    int32_t thread_count = network->plan->input->thread_count;
    int32_t share = (int32_t)(parts / thread_count);
    struct node *above = &network->nodes[parent];
    network->nodes[network->node_count] = (struct node){
        parent, NONE, above->first_child, share, parts % thread_count != 0, .first_task = NONE};
    above->first_child = network->node_count++;
    above->room -= share;
    assert(above->room >= 0);
}

static void build(struct network *network)
{
    const struct task_plan *plan = network->plan;
    const struct task_input *input = plan->input;
    int32_t count = plan->instance_count;
    int64_t stateful_count = 0;
    for (int32_t s = 0; s < input->stage_count; s++) {
        stateful_count += input->stages[s].is_stateful ? input->stages[s].task_count : 0;
    }
    network->nodes[network->node_count++] =
        (struct node){NONE, NONE, NONE, plan->task_count, .first_task = NONE};
    for (int32_t i = 0; i < count; i++) {
        add_node(network, ROOT, plan->task_count, i);
    }
    for (int32_t i = 0; i < count; i++) {
        add_node(network, 1 + i, stateful_count, i);
    }
    network->first_cell = network->node_count;
    for (int32_t s = 0; s < input->stage_count; s++) {
        for (int32_t i = 0; i < count; i++) {
            add_node(network, 1 + i + (input->stages[s].is_stateful ? count : 0),
                     input->stages[s].task_count, i);
        }
    }
}

/* Enters the node, and those above it that it can pass a task to. True once one has room. */
static bool visit(struct network *network, int32_t at, int32_t from, int32_t task)
{
    for (struct node *node = &network->nodes[at]; node->search != network->search;
         node = &network->nodes[at]) {
        node->search = network->search;
        node->from = from;
        node->task = task;
        network->queue[network->queued++] = at;
        if (node->room > 0) {
            network->found = at;
            return true;
        }
        if (!node->may_pass || node->has_passed) {
            break;
        }
        from = at;
        task = NONE;
        at = node->parent;
    }
    return false;
}

/* Tries the cells that a task may go to. `from` is its own, if it has one. */
static bool offer(struct network *network, int32_t index, int32_t from)
{
    const struct task_plan *plan = network->plan;
    const struct planned_task *task = &plan->tasks[index];
    int32_t cells = network->first_cell + task->stage * plan->instance_count;
    network->steps_left--;
    for (int32_t i = 0; i < task->home_count && (i == 0 || network->reach > REACH_BEST_HOME); i++) {
        if (visit(network, cells + task->homes[i].instance, from, index)) {
            return true;
        }
    }
    if (network->reach <= REACH_HOMES || network->stage_searches[task->stage] == network->search ||
        (network->reach < REACH_ALL && plan->input->stages[task->stage].is_stateful &&
         task_home_on(task, task->holders[0]) != NULL)) {
        return false;
    }
    network->stage_searches[task->stage] = network->search;
    for (int32_t i = 0; i < plan->instance_count; i++) {
        if (visit(network, cells + i, from, index)) {
            return true;
        }
    }
    return false;
}

/* Tries to free a place in a full node, by a move of a task or of a child's extra one. */
static bool expand(struct network *network, int32_t at)
{
    const struct node *nodes = network->nodes;
    for (int32_t child = nodes[at].first_child; child != NONE; child = nodes[child].next_sibling) {
        if (nodes[child].has_passed && visit(network, child, at, NONE)) {
            return true;
        }
    }
    for (int32_t task = nodes[at].first_task; task != NONE; task = network->next_tasks[task]) {
        if (offer(network, task, at)) {
            return true;
        }
    }
    return false;
}

static void move(struct network *network, int32_t task, int32_t from, int32_t to)
{
    if (from != NONE) {
        int32_t *link = &network->nodes[from].first_task;
        while (*link != task) {
            link = &network->next_tasks[*link];
        }
        *link = network->next_tasks[task];
    }
    network->next_tasks[task] = network->nodes[to].first_task;
    network->nodes[to].first_task = task;
    network->plan->tasks[task].holders[0] =
        (to - network->first_cell) % network->plan->instance_count;
}

static void follow_path(struct network *network)
{
    network->nodes[network->found].room--;
    for (int32_t at = network->found; at != NONE; at = network->nodes[at].from) {
        struct node *node = &network->nodes[at];
        if (node->task != NONE) {
            move(network, node->task, node->from, at);
        } else if (node->from == node->parent) {
            node->has_passed = false;
        } else {
            network->nodes[node->from].has_passed = true;
        }
    }
}

/* Places those tasks of a kind that it can. */
static void place(struct network *network, bool is_stateful, enum reach reach)
{
    const struct task_plan *plan = network->plan;
    network->reach = reach;
    network->search++;
    for (int32_t t = 0; t < plan->task_count; t++) {
        const struct planned_task *task = &plan->tasks[t];
        if (task->holders[0] != NONE ||
            plan->input->stages[task->stage].is_stateful != is_stateful) {
            continue;
        }
        bool may_move = reach == REACH_ALL || (reach > REACH_BEST_HOME && network->steps_left > 0);
        network->queued = 0;
        bool is_found = offer(network, t, NONE);
        for (int32_t i = 0; may_move && !is_found && i < network->queued; i++) {
            is_found = expand(network, network->queue[i]);
        }
        if (is_found) {
            follow_path(network);
            network->search++;
        }
        assert(is_found || reach < REACH_ALL);
    }
}

void place_active_tasks(struct task_plan *plan)
{
    struct arena *arena = &plan->arena;
    int64_t node_count = 1 + (2 + (int64_t)plan->input->stage_count) * plan->instance_count;
    struct network network = {
        plan,
        arena_take_unbounded(arena, node_count, sizeof *network.nodes),
        .next_tasks = arena_take_unbounded(arena, plan->task_count, sizeof(int32_t)),
        .stage_searches = arena_take_unbounded(arena, plan->input->stage_count, sizeof(int64_t)),
        .queue = arena_take_unbounded(arena, node_count, sizeof(int32_t)),
        .steps_left = (int64_t)plan->task_count * STEPS_PER_TASK};
    build(&network);
    place(&network, true, REACH_BEST_HOME);
    place(&network, true, REACH_HOMES);
    place(&network, false, REACH_BEST_HOME);
    for (enum reach reach = REACH_ALL_WITHOUT_STATE; reach <= REACH_ALL; reach++) {
        place(&network, true, reach);
        place(&network, false, reach);
    }
}
