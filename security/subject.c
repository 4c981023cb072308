/* Java differs from OpenSSL in two ways: it has keywords for only nine attributes and writes any
 * other as OID=#HEX, and it escapes '=' and '#' everywhere. */
#include "security/subject.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "security/openssl.h"

static const char *keyword_of(const char *oid)
{
    static const char *const keywords[][2] = {
        {"2.5.4.3", "CN"},
        {"2.5.4.6", "C"},
        {"2.5.4.7", "L"},
        {"2.5.4.8", "ST"},
        {"2.5.4.9", "STREET"},
        {"2.5.4.10", "O"},
        {"2.5.4.11", "OU"},
        {"0.9.2342.19200300.100.1.1", "UID"},
        {"0.9.2342.19200300.100.1.25", "DC"},
    };
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++) {
        if (strcmp(oid, keywords[i][0]) == 0) {
            return keywords[i][1];
        }
    }
    return NULL;
}

static void write_escaped(struct view value, struct buffer *text)
{
    size_t first = 0;
    size_t end = value.length;
    while (first < end && (value.data[first] == ' ' || value.data[first] == '\r')) {
        first++;
    }
    while (end > first && (value.data[end - 1] == ' ' || value.data[end - 1] == '\r')) {
        end--;
    }
    assert(first <= end && end <= value.length);
    for (size_t i = 0; i < value.length; i++) {
        if (value.data[i] == 0) {
            buffer_append(text, "\\00", 3);
            continue;
        }
        if (i < first || i >= end || strchr(",=+<>#;\"\\", value.data[i]) != NULL) {
            buffer_append(text, "\\", 1);
        }
        buffer_append(text, &value.data[i], 1);
    }
}

static void write_attribute(const X509_NAME_ENTRY *entry, struct buffer *text)
{
    const ASN1_STRING *value = openssl.X509_NAME_ENTRY_get_data(entry);
    char oid[256] = "";
    uint8_t *bytes = NULL;
    assert(value != NULL);
    openssl.OBJ_obj2txt(oid, sizeof oid, openssl.X509_NAME_ENTRY_get_object(entry), 1);
    const char *keyword = keyword_of(oid);
    const char *label = keyword != NULL ? keyword : oid;
    buffer_append(text, label, strlen(label));
    buffer_append(text, "=", 1);
    int length = keyword != NULL ? openssl.ASN1_STRING_to_UTF8(&bytes, value) : -1;
    if (length >= 0) {
        write_escaped((struct view){bytes, (size_t)length}, text);
    } else {
        length = openssl.i2d_ASN1_PRINTABLE(value, &bytes);
        buffer_append(text, "#", 1);
        for (int i = 0; i < length; i++) {
            char digits[3];
            (void)snprintf(digits, sizeof digits, "%02x", bytes[i]);
            buffer_append(text, digits, 2);
        }
    }
    openssl.CRYPTO_free(bytes, __FILE__, __LINE__);
}

static int part_of(const X509_NAME *name, int index)
{
    const X509_NAME_ENTRY *entry = openssl.X509_NAME_get_entry(name, index);
    assert(entry != NULL);
    return openssl.X509_NAME_ENTRY_set(entry);
}

/* The parts go from last to first, and the attributes of one part from first to last. */
void subject_write(const X509_NAME *name, struct buffer *text)
{
    assert(name != NULL && openssl.X509_NAME_entry_count != NULL);
    int count = openssl.X509_NAME_entry_count(name);
    for (int end = count, first; end > 0; end = first) {
        first = end - 1;
        while (first > 0 && part_of(name, first - 1) == part_of(name, first)) {
            first--;
        }
        for (int i = first; i < end; i++) {
            buffer_append(text, i > first ? "+" : ",", i > first || end < count ? 1 : 0);
            write_attribute(openssl.X509_NAME_get_entry(name, i), text);
        }
    }
}
