/* JSON escaping by jansson. */
#include "client/util/json_text.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>

#include "io/config_file.h"

const char *json_text_quote(struct arena *arena, const char *text)
{
    assert(text != NULL);
    json_t *string = json_string(text);
    if (string == NULL) {
        string = json_string(text_of(arena, config_file_utf8(view_text(text), arena)));
    }
    char *dumped = json_dumps(string, JSON_ENCODE_ANY);
    const char *quoted = dumped != NULL ? text_of(arena, view_text(dumped)) : "\"?\"";
    free(dumped);
    json_decref(string);
    return quoted;
}
