/* Every sequence has two characters. */
#include "cli/records/record_format.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

static const char escapes[] = "nrt0\\";
static const char escaped[] = "\n\r\t\0\\";

const char *record_format_check(const char *format)
{
    for (const char *at = format; (at = strpbrk(at, "%\\")) != NULL; at += 2) {
        if (at[1] == '\0' || strchr(*at == '%' ? "svkhtpoTdSK%" : escapes, at[1]) == NULL) {
            return at;
        }
    }
    return NULL;
}

static void write_time(FILE *out, int64_t timestamp)
{
    char date[64] = "";
    struct tm utc;
    time_t seconds = (time_t)(timestamp / 1000);
    if (timestamp >= 0 && gmtime_r(&seconds, &utc) != NULL &&
        strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &utc) > 0) {
        fprintf(out, "%s.%03dZ", date, (int)(timestamp % 1000));
    }
}

static void write_headers(FILE *out, const struct record *record, record_bytes_writer *write_bytes)
{
    struct view rest = record->headers;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        fputs(i > 0 ? "," : "", out);
        write_bytes(out, header.key);
        fputc('=', out);
        write_bytes(out, header.value);
    }
}

static void write_field(FILE *out, char letter, const struct consumed *consumed,
                        record_bytes_writer *write_bytes)
{
    const struct record *record = &consumed->record;
    struct view bytes = letter == 'k' || letter == 'K' ? record->key : record->value;
    switch (letter) {
    case 's':
    case 'v':
    case 'k':
        write_bytes(out, bytes);
        break;
    case 'S':
    case 'K':
        fprintf(out, "%" PRId64, bytes.data != NULL ? (int64_t)bytes.length : -1);
        break;
    case 'h':
        write_headers(out, record, write_bytes);
        break;
    case 't':
        fputs(consumed->topic, out);
        break;
    case 'p':
        fprintf(out, "%d", consumed->partition);
        break;
    case 'o':
    case 'T':
        fprintf(out, "%" PRId64, letter == 'o' ? record->offset : record->timestamp);
        break;
    case 'd':
        write_time(out, record->timestamp);
        break;
    default:
        assert(letter == '%');
        fputc('%', out);
    }
}

void record_format_write(FILE *out, const char *format, const struct consumed *consumed,
                         record_bytes_writer *write_bytes)
{
    for (const char *at = format; *at != '\0'; at++) {
        if (*at == '%') {
            write_field(out, *++at, consumed, write_bytes);
        } else if (*at == '\\') {
            const char *found = strchr(escapes, *++at);
            assert(found != NULL && *found != '\0');
            fputc(escaped[found - escapes], out);
        } else {
            fputc(*at, out);
        }
    }
}
