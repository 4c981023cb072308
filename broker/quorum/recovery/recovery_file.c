/* Reads and writes quorum.recovery, a sealed text with one KEY=NUMBER line for each field. */
#include "broker/quorum/recovery/recovery_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/value.h"
#include "io/file_whole.h"
#include "storage/verify/sealed_text.h"

enum { MAX_FILE_BYTES = 512 };

static bool take_number(struct view *text, const char *key, int64_t *number)
{
    size_t skip = strlen(key);
    const uint8_t *end = text->length > skip ? memchr(text->data, '\n', text->length) : NULL;
    if (end == NULL || memcmp(text->data, key, skip) != 0) {
        return false;
    }
    size_t length = (size_t)(end - text->data);
    struct view digits = view_slice(*text, skip, length - skip);
    *text = view_slice(*text, length + 1, text->length - length - 1);
    return config_number_parse(digits, number) && *number >= 0;
}

enum status recovery_file_read(const char *directory, struct history_recovery *recovery,
                               enum recovery_state *state)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    int64_t stored = RECOVERY_COMPLETE;
    *recovery = (struct history_recovery){0};
    snprintf(path, sizeof path, "%s/" RECOVERY_FILE, directory);
    enum status status = sealed_text_read_checked(path, MAX_FILE_BYTES, &bytes);
    struct view text = buffer_view(&bytes);
    if (status == STATUS_NOT_FOUND) {
        status = STATUS_OK;
    } else if (status == STATUS_OK) {
        bool is_valid = take_number(&text, "state=", &stored) && stored <= RECOVERY_COPYING &&
                        take_number(&text, "time.ms=", &recovery->time_ms) &&
                        take_number(&text, "term=", &recovery->term) &&
                        take_number(&text, "source.term=", &recovery->source_term) &&
                        take_number(&text, "source.index=", &recovery->source_index) &&
                        history_recovery_is_valid(*recovery);
        status = is_valid ? STATUS_OK : STATUS_CORRUPT;
    }
    buffer_free(&bytes);
    *state = status == STATUS_OK ? (enum recovery_state)stored : RECOVERY_COMPLETE;
    if (status != STATUS_OK) {
        log_error("cluster", "Cannot read %s: %s. Copy the file from another node of the cluster.",
                  path, status_text(status));
    }
    return status;
}

enum status recovery_file_write(const char *directory, struct history_recovery recovery,
                                enum recovery_state state)
{
    char path[FILE_PATH_MAX];
    char text[MAX_FILE_BYTES];
    snprintf(path, sizeof path, "%s/" RECOVERY_FILE, directory);
    snprintf(text, sizeof text,
             "state=%d\ntime.ms=%" PRId64 "\nterm=%" PRId64 "\nsource.term=%" PRId64
             "\nsource.index=%" PRId64 "\n",
             (int)state, recovery.time_ms, recovery.term, recovery.source_term,
             recovery.source_index);
    return sealed_text_write(path, view_text(text));
}
