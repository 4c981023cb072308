/* Names sort by offset or by time, as S3 lists them. */
#include "storage/remote/layout.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/bytes.h"
#include "protocol/crc32c.h"

#define TIME_PATTERN "00000000T000000.000Z-"

enum { ENVELOPE_VERSION = 1, VERSION_BYTES = 2, CRC_BYTES = 4, TOPIC_NAME_SHOWN = 200 };

struct object_name layout_cluster(struct uuid store_id)
{
    char text[UUID_TEXT_LENGTH + 1];
    uuid_text(store_id, text);
    return object_name(LAYOUT_ROOT "%s/", text);
}

struct object_name layout_topic(const char *cluster, struct view name, struct uuid id)
{
    char text[UUID_TEXT_LENGTH + 1];
    assert(cluster[0] != '\0');
    uuid_text(id, text);
    name.length = name.length < TOPIC_NAME_SHOWN ? name.length : TOPIC_NAME_SHOWN;
    return object_name("%s" LAYOUT_TOPICS "%.*s-%s/", cluster, VIEW_PRINT(name), text);
}

bool layout_topic_id(const char *folder, struct uuid *id)
{
    size_t length = strlen(folder);
    return length > UUID_TEXT_LENGTH + 2 && folder[length - 1] == '/' &&
           uuid_parse(
               view_slice(view_text(folder), length - 1 - UUID_TEXT_LENGTH, UUID_TEXT_LENGTH),
               id) == STATUS_OK;
}

struct backup_name backup_name_new(int64_t time_ms, int32_t controller_epoch)
{
    struct backup_name name = {0};
    struct tm parts;
    time_t seconds = time_ms / 1000;
    assert(controller_epoch >= 0);
    size_t length =
        strftime(name.text, sizeof name.text, "%Y%m%dT%H%M%S", gmtime_r(&seconds, &parts));
    snprintf(name.text + length, sizeof name.text - length, ".%03dZ-%d", (int)(time_ms % 1000),
             controller_epoch);
    return name;
}

bool backup_name_parse(struct view text, struct backup_name *name)
{
    *name = (struct backup_name){0};
    if (text.length <= strlen(TIME_PATTERN) || text.length >= sizeof name->text) {
        return false;
    }
    for (size_t i = 0; i < text.length; i++) {
        int expected = i < strlen(TIME_PATTERN) ? (uint8_t)TIME_PATTERN[i] : '0';
        if (expected == '0' ? text.data[i] < '0' || text.data[i] > '9' : text.data[i] != expected) {
            return false;
        }
    }
    memcpy(name->text, text.data, text.length);
    return true;
}

bool backup_name_of_object(const char *object, const char *suffix, struct backup_name *name)
{
    size_t length = strlen(object) > strlen(suffix) ? strlen(object) - strlen(suffix) : 0;
    return strcmp(object + length, suffix) == 0 &&
           backup_name_parse(view_slice(view_text(object), 0, length), name);
}

int64_t backup_name_epoch(const struct backup_name *name)
{
    assert(strlen(name->text) > strlen(TIME_PATTERN));
    return strtoll(name->text + strlen(TIME_PATTERN), NULL, 10);
}

void envelope_begin(struct buffer *out)
{
    assert(out->length == 0);
    buffer_append_be16(out, ENVELOPE_VERSION);
}

void envelope_end(struct buffer *out)
{
    assert(out->length >= VERSION_BYTES);
    buffer_append_be32(out, crc32c(buffer_view(out)));
}

enum status envelope_open(struct view *bytes)
{
    if (bytes->length < VERSION_BYTES + CRC_BYTES) {
        return STATUS_CORRUPT;
    }
    struct view covered = view_slice(*bytes, 0, bytes->length - CRC_BYTES);
    if (crc32c(covered) != load_be32(covered.data + covered.length)) {
        return STATUS_CORRUPT;
    }
    *bytes = view_slice(covered, VERSION_BYTES, covered.length - VERSION_BYTES);
    return load_be16(covered.data) == ENVELOPE_VERSION ? STATUS_OK : STATUS_UNSUPPORTED;
}
