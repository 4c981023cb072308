/* One table of dialects serves the command, the HTTP API and the console. */
#include "client/records/dead_letter.h"

#include <ctype.h>
#include <string.h>

#include "base/bytes.h"
#include "base/min_max.h"
#include "client/util/json.h"
#include "client/util/text.h"

#define SPRING_GROUP "kafka_dlt-original-consumer-group"
#define TOPIC_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* A record that has failed before inherits origin headers, so a dead letter may have several. */
enum own_origin {
    ORIGIN_FIRST,
    ORIGIN_LAST,
    ORIGIN_BEHIND_RETRIES, /* the first whose topic does not end in a delay, as in orders_5000 */
};

struct dead_letter_dialect {
    const char *prefix; /* of "topic", "partition", "offset" and "timestamp" */
    bool is_binary;     /* big-endian numbers; text cannot be told from them by its length */
    enum own_origin origin;
    enum dead_letter_proof proof;
    const char *reason;
    const char *group;     /* may be null */
    const char *others[5]; /* the prefixes of its other headers, and a null */
};

/* The first is that of share groups (KIP-1191). Spring's retry topics all serve the first
 * origin. */
static const struct dead_letter_dialect dialects[] = {
    {"__dlq.errors.", false, ORIGIN_FIRST, PROOF_BYTES, "__dlq.errors.message",
     "__dlq.errors.group"},
    {"kafka_dlt-original-",
     true,
     ORIGIN_LAST,
     PROOF_TIMESTAMP,
     "kafka_dlt-exception-message",
     SPRING_GROUP,
     {"kafka_dlt-"}},
    {"kafka_original-",
     true,
     ORIGIN_FIRST,
     PROOF_TIMESTAMP,
     "kafka_exception-message",
     SPRING_GROUP,
     {"kafka_dlt-", "kafka_exception-", "kafka_key-exception-", "retry_topic-"}},
    {"x-original-",
     true,
     ORIGIN_LAST,
     PROOF_TIMESTAMP,
     "x-exception-message",
     NULL,
     {"x-exception-"}},
    {"__connect.errors.", false, ORIGIN_LAST, PROOF_BYTES, "__connect.errors.exception.message"},
    {"__streams.errors.", false, ORIGIN_LAST, PROOF_BYTES, "__streams.errors.message"},
    {"dead-letter-", false, ORIGIN_FIRST, PROOF_KEY, "dead-letter-reason"},
    {"delayed-retry-", false, ORIGIN_BEHIND_RETRIES, PROOF_KEY, "delayed-retry-reason"},
};

static bool is_named(struct view key, const char *prefix, const char *name)
{
    size_t length = strlen(prefix);
    return view_starts_with(key, view_text(prefix)) &&
           view_is(view_slice(key, length, key.length - length), name);
}

/* The value of that occurrence of a header, counted from 0, or of its last one. */
static struct view nth_header(const struct record *record, const char *prefix, const char *name,
                              int32_t index)
{
    struct view rest = record->headers;
    struct view value = VIEW_NULL;
    struct record_header header;
    while (name != NULL && index >= 0 && record_next_header(&rest, &header) == STATUS_OK) {
        if (is_named(header.key, prefix, name)) {
            value = header.value;
            index--;
        }
    }
    return value;
}

static bool ends_in_delay(struct view topic)
{
    size_t length = topic.length;
    while (length > 0 && isdigit(topic.data[length - 1])) {
        length--;
    }
    return length > 0 && length < topic.length && topic.data[length - 1] == '_';
}

static int32_t find_origin(const struct record *record, const struct dead_letter_dialect *dialect)
{
    struct view rest = record->headers;
    struct record_header header;
    int32_t index = 0;
    while (dialect->origin == ORIGIN_BEHIND_RETRIES &&
           record_next_header(&rest, &header) == STATUS_OK) {
        if (is_named(header.key, dialect->prefix, "topic")) {
            if (!ends_in_delay(header.value)) {
                break;
            }
            index++;
        }
    }
    return dialect->origin == ORIGIN_LAST ? INT32_MAX : index;
}

/* A framework copies the record's headers and appends its own, so the last one is the writer. */
static const struct dead_letter_dialect *find_dialect(const struct record *record)
{
    const struct dead_letter_dialect *found = NULL;
    struct view rest = record->headers;
    struct record_header header;
    while (record_next_header(&rest, &header) == STATUS_OK) {
        EACH_OF(dialect, dialects, (int)(sizeof dialects / sizeof *dialects)) {
            if ((found == NULL || dialect != dialects) &&
                is_named(header.key, dialect->prefix, "topic")) {
                found = dialect;
            }
        }
    }
    return found;
}

/* False if the value is too long or has a zero byte. */
static bool copy_text(struct view value, char *text, size_t size)
{
    if (value.length == 0 || value.length >= size) {
        return false;
    }
    memcpy(text, value.data, value.length);
    text[value.length] = '\0';
    return strlen(text) == value.length;
}

static int64_t read_number(const struct dead_letter_dialect *dialect, struct view value,
                           size_t bytes)
{
    char text[sizeof "9223372036854775807"];
    int64_t number = -1;
    if (!dialect->is_binary) {
        int64_t max = bytes == sizeof(int32_t) ? INT32_MAX : INT64_MAX;
        return copy_text(value, text, sizeof text) && text_to_int64(text, 0, max, &number) ? number
                                                                                           : -1;
    }
    if (value.length == bytes) {
        number = bytes == sizeof(int32_t) ? (int32_t)load_be32(value.data)
                                          : (int64_t)load_be64(value.data);
    }
    return max_i64(number, -1);
}

void dead_letter_read(const struct record *record, struct dead_letter *letter)
{
    const struct dead_letter_dialect *dialect = find_dialect(record);
    *letter = (struct dead_letter){dialect, .partition = -1, .offset = -1, .timestamp = -1};
    if (dialect == NULL) {
        return;
    }
    const char *prefix = dialect->prefix;
    int32_t index = find_origin(record, dialect);
    struct view topic = nth_header(record, prefix, "topic", index);
    if (!copy_text(topic, letter->topic, sizeof letter->topic) ||
        strspn(letter->topic, TOPIC_CHARACTERS) != topic.length) {
        letter->topic[0] = '\0';
    }
    letter->is_of_framework = dialect != dialects;
    letter->partition =
        read_number(dialect, nth_header(record, prefix, "partition", index), sizeof(int32_t));
    letter->offset =
        read_number(dialect, nth_header(record, prefix, "offset", index), sizeof(int64_t));
    if (dialect->is_binary) {
        letter->timestamp =
            read_number(dialect, nth_header(record, prefix, "timestamp", index), sizeof(int64_t));
    }
    letter->group = nth_header(record, "", dialect->group, index);
    letter->reason = nth_header(record, "", dialect->reason, index);
    letter->topic_id = nth_header(record, prefix, "topic.id", index);
    letter->proof = dialect->proof;
}

bool dead_letter_adds(const struct dead_letter_dialect *dialect, struct view key)
{
    if (dialect == NULL) {
        return false;
    }
    bool is_added = view_starts_with(key, view_text(dialect->prefix));
    for (const char *const *prefix = dialect->others; *prefix != NULL; prefix++) {
        is_added = is_added || view_starts_with(key, view_text(*prefix));
    }
    return is_added;
}

struct view dead_letter_line(struct view text)
{
    size_t length = 0;
    while (length < min_u64(text.length, DEAD_LETTER_TEXT_MAX_BYTES) && text.data[length] != '\n' &&
           text.data[length] != '\r') {
        length++;
    }
    while (length > 0 && length < text.length && (text.data[length] & 0xc0) == 0x80) {
        length--; /* inside a character of UTF-8 */
    }
    return (struct view){text.data, length};
}

json_t *dead_letter_json(const struct dead_letter *letter)
{
    return json_pack("{sssosososo}", "topic", letter->topic, "partition",
                     json_of_number(letter->partition), "offset", json_of_number(letter->offset),
                     "group", json_of_text(dead_letter_line(letter->group)), "reason",
                     json_of_text(dead_letter_line(letter->reason)));
}
