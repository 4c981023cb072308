/* The name by which brokers and the HTTP API sum the connections of an application. */
#include "protocol/steering.h"

#include <ctype.h>

enum { UUID_CHARACTERS = 36 };

static bool is_uuid(const uint8_t *text)
{
    for (int i = 0; i < UUID_CHARACTERS; i++) {
        if (text[i] != '-' && !isdigit(text[i]) && (text[i] < 'a' || text[i] > 'f')) {
            return false;
        }
    }
    return text[8] == '-' && text[23] == '-';
}

struct view client_application_name(struct view client_id)
{
    const uint8_t *name = client_id.data;
    size_t length = client_id.length;
    if (name == NULL) {
        return VIEW_EMPTY;
    }
    for (size_t at = 2; at + UUID_CHARACTERS <= length; at++) {
        if (name[at - 1] == '-' && is_uuid(name + at)) {
            length = at - 1;
        }
    }
    size_t digits = length;
    while (digits > 0 && isdigit(name[digits - 1])) {
        digits--;
    }
    bool has_number = digits > 1 && digits < length && name[digits - 1] == '-';
    return (struct view){name, has_number ? digits - 1 : length};
}

struct view address_host(struct view address)
{
    for (size_t at = address.length; at-- > 0;) {
        if (address.data[at] == ':') {
            return (struct view){address.data, at};
        }
    }
    return address;
}

int64_t reader_id(struct view client_id, struct view host)
{
    return (int64_t)view_hash(view_hash(0, client_id.data != NULL ? client_id : VIEW_EMPTY), host);
}
