/* Numbers are big endian, and are printed as Java's toString does. */
#include "cli/records/deserializer.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"

#define PACKAGE "org.apache.kafka.common.serialization."

enum { NUMBER_BYTES = 64, DOUBLE_DIGITS = 17 };

static const struct {
    const char *name;
    enum deserializer deserializer;
} classes[] = {
    {"StringDeserializer", DESERIALIZER_STRING},   {"ByteArrayDeserializer", DESERIALIZER_STRING},
    {"UUIDDeserializer", DESERIALIZER_STRING},     {"ShortDeserializer", DESERIALIZER_SHORT},
    {"IntegerDeserializer", DESERIALIZER_INTEGER}, {"LongDeserializer", DESERIALIZER_LONG},
    {"FloatDeserializer", DESERIALIZER_FLOAT},     {"DoubleDeserializer", DESERIALIZER_DOUBLE},
    {"BooleanDeserializer", DESERIALIZER_BOOLEAN},
};

const char *deserializer_find(struct arena *arena, const char *class_name,
                              enum deserializer *deserializer)
{
    const char *name = class_name + (text_starts_with(class_name, PACKAGE) ? strlen(PACKAGE) : 0);
    struct strings known = {0};
    for (size_t i = 0; i < sizeof classes / sizeof classes[0]; i++) {
        if (strcmp(name, classes[i].name) == 0) {
            *deserializer = classes[i].deserializer;
            return NULL;
        }
        strings_add(arena, &known, classes[i].name);
    }
    return text_format(arena, "%s cannot be loaded: this tool runs no Java code. It knows %s.",
                       class_name, strings_join(arena, known, ", "));
}

/* The fewest digits that read back as the same number; an exponent outside [0.001, 10^7). */
static void print_real(double value, bool is_float, char text[NUMBER_BYTES])
{
    if (!isfinite(value)) {
        snprintf(text, NUMBER_BYTES, "%s",
                 isnan(value) ? "NaN" : (value > 0 ? "Infinity" : "-Infinity"));
        return;
    }
    int decimals = 0;
    do {
        snprintf(text, NUMBER_BYTES, "%.*e", ++decimals, value);
    } while (decimals < DOUBLE_DIGITS &&
             (is_float ? (double)strtof(text, NULL) : strtod(text, NULL)) != value);
    char *mark = strchr(text, 'e');
    assert(mark != NULL);
    int exponent = (int)strtol(mark + 1, NULL, 10);
    if (exponent < -3 || exponent >= 7) {
        snprintf(mark, NUMBER_BYTES - (size_t)(mark - text), "E%d", exponent);
        return;
    }
    int length = snprintf(text, NUMBER_BYTES, "%.*f",
                          decimals - exponent > 1 ? decimals - exponent : 1, strtod(text, NULL));
    while (text[length - 1] == '0' && text[length - 2] != '.') {
        text[--length] = '\0';
    }
}

bool deserializer_print(enum deserializer deserializer, struct view bytes, struct buffer *out)
{
    static const size_t sizes[] = {[DESERIALIZER_SHORT] = 2,  [DESERIALIZER_INTEGER] = 4,
                                   [DESERIALIZER_LONG] = 8,   [DESERIALIZER_FLOAT] = 4,
                                   [DESERIALIZER_DOUBLE] = 8, [DESERIALIZER_BOOLEAN] = 1};
    assert(bytes.data != NULL);
    if (deserializer == DESERIALIZER_STRING) {
        buffer_append(out, bytes.data, bytes.length);
        return true;
    }
    if (bytes.length != sizes[deserializer]) {
        return false;
    }
    char text[NUMBER_BYTES];
    union {
        uint32_t bits;
        float value;
    } narrow = {bytes.length == 4 ? load_be32(bytes.data) : 0};
    union {
        uint64_t bits;
        double value;
    } wide = {bytes.length == 8 ? load_be64(bytes.data) : 0};
    if (deserializer == DESERIALIZER_FLOAT || deserializer == DESERIALIZER_DOUBLE) {
        print_real(bytes.length == 4 ? narrow.value : wide.value, bytes.length == 4, text);
    } else if (deserializer == DESERIALIZER_BOOLEAN) {
        snprintf(text, sizeof text, "%s", bytes.data[0] != 0 ? "true" : "false");
    } else if (deserializer == DESERIALIZER_LONG) {
        snprintf(text, sizeof text, "%" PRId64, (int64_t)wide.bits);
    } else {
        snprintf(text, sizeof text, "%d",
                 bytes.length == 2 ? (int16_t)load_be16(bytes.data) : (int32_t)narrow.bits);
    }
    buffer_append(out, text, strlen(text));
    return true;
}
