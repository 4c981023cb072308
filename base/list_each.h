/* Iteration over the elements of an intrusive list. */
#ifndef OTTLA_BASE_LIST_EACH_H
#define OTTLA_BASE_LIST_EACH_H

#include "base/list.h"

/* The element of a link, or null for the list's head. As for list_first, a zeroed list is
 * empty. */
static inline void *list_element(const struct list *list, struct list_link *link, size_t offset)
{
    return link == NULL || link == &list->head ? NULL : (char *)link - offset;
}

/* The body may remove or free the current element, but no other. */
/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are a type and names */
#define LIST_EACH(type, item, list, member)                                                   \
    for (type *item = list_element(list, (list)->head.next, offsetof(type, member)),          \
              *item##_next = NULL;                                                            \
         item != NULL &&                                                                      \
         (item##_next = list_element(list, item->member.next, offsetof(type, member)), true); \
         item = item##_next)

/* Removes each first element before the body runs, until the list is empty. The body may change
 * the list. */
#define LIST_DRAIN(type, item, list, member)      \
    for (type * item; list_first(list) != NULL && \
                      (item = container_of(list_pop_front(list), type, member), true);)
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
