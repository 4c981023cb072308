/* Direct-mapped, so colliding keys cost no more than having no cache. It holds at most 2 MiB. */
#include "broker/authorizer/acl_cache.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"

enum { SLOTS = 4096, KEY_BYTES = 480, HEAD_BYTES = 14 };

struct entry {
    uint32_t operations;
    uint32_t length;
    uint8_t key[];
};

struct acl_cache {
    struct record_table *acls; /* shared, so it does not change */
    struct entry *slots[SLOTS];
};

static void clear(struct acl_cache *cache)
{
    for (size_t i = 0; i < SLOTS; i++) {
        free(cache->slots[i]);
        cache->slots[i] = NULL;
    }
    record_table_unref(cache->acls);
    cache->acls = NULL;
}

/* All inputs of the decision but the table; the client's port is none. 0: there is no key. */
static size_t make_key(const struct acl_question *question, struct view name, uint8_t *key)
{
    struct view user = question->principal->user;
    struct view host = question->principal->address;
    const uint8_t *colon = memrchr(host.data, ':', host.length);
    host.length = colon != NULL ? (size_t)(colon - host.data) + 1 : 0;
    uint64_t groups_id = question->principal->groups_id;
    if (name.data == NULL || (question->principal->groups.length > 0 && groups_id == 0) ||
        HEAD_BYTES + user.length + host.length + name.length > KEY_BYTES) {
        return 0;
    }
    const uint16_t lengths[] = {(uint16_t)user.length, (uint16_t)host.length};
    key[0] = (uint8_t)question->policy;
    key[1] = (uint8_t)question->resource;
    uint8_t *end = mempcpy(key + 2, lengths, sizeof lengths);
    end = mempcpy(end, &groups_id, sizeof groups_id);
    assert(end == key + HEAD_BYTES);
    end = mempcpy(end, user.data, user.length);
    end = mempcpy(end, host.data, host.length);
    end = mempcpy(end, name.data, name.length);
    return (size_t)(end - key);
}

uint32_t acl_cache_allowed_operations(struct acl_cache **cache, const struct acl_question *question,
                                      struct view name)
{
    uint8_t key[KEY_BYTES];
    size_t length = question->policy != ACL_POLICY_UNRESTRICTED ? make_key(question, name, key) : 0;
    if (length == 0) {
        return acl_allowed_operations(question, name);
    }
    assert(length <= sizeof key);
    if (*cache == NULL) {
        *cache = memory_new_zero(1, sizeof **cache);
    }
    if ((*cache)->acls != question->acls) {
        clear(*cache);
        (*cache)->acls = record_table_ref(question->acls);
    }
    unsigned hash = 0;
    HASH_VALUE(key, length, hash); /* NOLINT: the expansion of uthash's macro */
    struct entry **slot = &(*cache)->slots[hash % SLOTS];
    if (*slot == NULL || (*slot)->length != length || memcmp((*slot)->key, key, length) != 0) {
        free(*slot);
        *slot = memory_new(sizeof **slot + length);
        (*slot)->operations = acl_allowed_operations(question, name);
        (*slot)->length = (uint32_t)length;
        memcpy((*slot)->key, key, length);
    }
    return (*slot)->operations;
}

void acl_cache_free(struct acl_cache *cache)
{
    if (cache != NULL) {
        clear(cache);
        free(cache);
    }
}
