/* JSON strings for output whose exact layout is that of Kafka's tools. */
#ifndef OTTLA_CLIENT_UTIL_JSON_TEXT_H
#define OTTLA_CLIENT_UTIL_JSON_TEXT_H

#include "client/util/text.h"

/* The text as a quoted JSON string. Text that is not UTF-8 is read as ISO 8859-1. */
const char *json_text_quote(struct arena *arena, const char *text);

#endif
