/* One hash table holds all nodes, so that a node with one child stays small. */
#include "features/mqtt/filter_tree.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/buffer.h"
#include "base/list_each.h"
#include "base/memory.h"
#include "protocol/mqtt/topic.h"

struct filter_node {
    UT_hash_handle hh;
    struct filter_node *parent;
    struct list entries;
    size_t children;
    uint8_t key[];
};

struct search {
    const struct filter_tree *tree;
    struct buffer key;
    void (*visit)(void *context, struct filter_entry *entry);
    void *context;
};

static struct filter_node *child(struct search *search, const void *parent, struct view level)
{
    struct filter_node *node;
    search->key.length = 0;
    buffer_append(&search->key, &parent, sizeof parent);
    buffer_append(&search->key, level.data, level.length);
    HASH_FIND(hh, search->tree->nodes, search->key.data, search->key.length, node);
    return node;
}

void filter_tree_add(struct filter_tree *tree, struct view filter, struct filter_entry *entry)
{
    assert(filter.data != NULL && entry->node == NULL);
    struct search search = {tree};
    while (filter.data != NULL) {
        struct filter_node *node = child(&search, entry->node, mqtt_next_level(&filter));
        if (node == NULL) {
            node = memory_new_zero(1, sizeof *node + search.key.length);
            memcpy(node->key, search.key.data, search.key.length);
            list_init(&node->entries);
            HASH_ADD(hh, tree->nodes, key, search.key.length, node);
            tree->bytes += sizeof *node + search.key.length;
            node->parent = entry->node;
            if (node->parent != NULL) {
                node->parent->children++;
            }
        }
        entry->node = node;
    }
    list_push_back(&entry->node->entries, &entry->link);
    buffer_free(&search.key);
}

void filter_tree_remove(struct filter_tree *tree, struct filter_entry *entry)
{
    struct filter_node *node = entry->node;
    list_remove(&entry->link);
    entry->node = NULL;
    while (node != NULL && node->children == 0 && list_is_empty(&node->entries)) {
        struct filter_node *parent = node->parent;
        assert(tree->nodes != NULL);
        tree->bytes -= sizeof *node + node->hh.keylen;
        HASH_DEL(tree->nodes, node);
        free(node);
        node = parent;
        if (node != NULL) {
            node->children--;
        }
    }
}

const struct list *filter_tree_find(const struct filter_tree *tree, struct view filter)
{
    struct search search = {tree};
    const struct filter_node *node = NULL;
    do {
        node = child(&search, node, mqtt_next_level(&filter));
    } while (node != NULL && filter.data != NULL);
    buffer_free(&search.key);
    return node != NULL ? &node->entries : NULL;
}

static void visit_all(const struct search *search, const struct filter_node *node)
{
    if (node != NULL) {
        LIST_EACH(struct filter_entry, entry, &node->entries, link) {
            search->visit(search->context, entry);
        }
    }
}

/* The root is null. The depth is at most MQTT_MAX_LEVELS. */
static void descend(struct search *search, const struct filter_node *node, struct view rest,
                    bool takes_wildcards)
{
    if (rest.data == NULL) {
        visit_all(search, node);
    }
    if (node != NULL && node->children == 0) {
        return;
    }
    if (takes_wildcards) {
        visit_all(search, child(search, node, VIEW_LITERAL("#")));
    }
    if (rest.data != NULL) {
        const struct view levels[] = {mqtt_next_level(&rest), VIEW_LITERAL("+")};
        for (int i = 0; i < (takes_wildcards ? 2 : 1); i++) {
            const struct filter_node *next = child(search, node, levels[i]);
            if (next != NULL) {
                descend(search, next, rest, true);
            }
        }
    }
}

void filter_tree_match(const struct filter_tree *tree, struct view topic,
                       void (*visit)(void *context, struct filter_entry *entry), void *context)
{
    assert(topic.length > 0);
    struct search search = {.tree = tree, .visit = visit, .context = context};
    descend(&search, NULL, topic, topic.data[0] != '$');
    buffer_free(&search.key);
}
