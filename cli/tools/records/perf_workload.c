/* Random values are capital letters, as in Kafka, so that compression ratios are comparable. */
#include "cli/tools/records/perf_workload.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "io/file_whole.h"

/* SplitMix64. */
static uint64_t next_random(struct perf_workload *workload)
{
    uint64_t bits = workload->random_state += 0x9e3779b97f4a7c15;
    bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
    return bits ^ (bits >> 31);
}

static const char *read_payloads(const struct options *options, struct perf_workload *workload)
{
    const char *path = options_value(options, "payload-file");
    const char *delimiter = options_value(options, "payload-delimiter");
    bool has_lines = delimiter == NULL || strcmp(delimiter, "\\n") == 0;
    delimiter = has_lines ? "\n" : delimiter;
    printf("Reading payloads from: %s\n", path);
    enum status status = file_read_whole(path, PERF_PAYLOAD_MAX_BYTES, &workload->bytes);
    if (status != STATUS_OK || delimiter[0] == '\0') {
        return text_format(options->arena, "Cannot read the payload file %s: %s", path,
                           status != STATUS_OK ? status_text(status) : "the delimiter is empty");
    }
    for (struct view rest = buffer_view(&workload->bytes); rest.length > 0;) {
        const uint8_t *end = memmem(rest.data, rest.length, delimiter, strlen(delimiter));
        size_t length = end != NULL ? (size_t)(end - rest.data) : rest.length;
        size_t taken = end != NULL ? length + strlen(delimiter) : length;
        length -= has_lines && length > 0 && rest.data[length - 1] == '\r';
        *ARRAY_PUSH(options->arena, workload->payloads) = view_slice(rest, 0, length);
        rest = view_slice(rest, taken, rest.length - taken);
    }
    if (workload->payloads.count == 0) {
        return text_format(options->arena, "The payload file %s is empty.", path);
    }
    printf("Number of records read: %d\n", workload->payloads.count);
    return NULL;
}

static const char *read_keys(const struct options *options, struct perf_workload *workload)
{
    const char *distribution = options_value(options, "key-distribution");
    if (distribution == NULL || strcmp(distribution, "none") == 0) {
        return options_has(options, "record-key-range")
                   ? "--record-key-range needs --key-distribution range or random."
                   : NULL;
    }
    workload->has_random_keys = strcmp(distribution, "random") == 0;
    workload->key_range = options_number(options, "record-key-range", 0);
    if (!workload->has_random_keys && strcmp(distribution, "range") != 0) {
        return "--key-distribution must be none, range or random.";
    }
    return workload->key_range > 0 ? NULL
                                   : "--key-distribution needs a --record-key-range above 0.";
}

const char *perf_workload_configure(const struct options *options, struct perf_workload *workload)
{
    *workload =
        (struct perf_workload){.random_state = (uint64_t)options_number(options, "random-seed", 0),
                               .is_monotonic = options_has(options, "payload-monotonic")};
    if (options_count(options, "record-size|payload-file|payload-monotonic") != 1) {
        return "Exactly one of --record-size, --payload-file and --payload-monotonic is required.";
    }
    if (options_has(options, "record-size")) {
        int64_t size = options_number(options, "record-size", 0);
        if (size <= 0 || size > PERF_PAYLOAD_MAX_BYTES) {
            return "--record-size must be from 1 byte to 1 GiB.";
        }
        buffer_extend(&workload->bytes, (size_t)size + sizeof(uint64_t));
        workload->bytes.length = (size_t)size;
    }
    const char *error = read_keys(options, workload);
    return error == NULL && options_has(options, "payload-file") ? read_payloads(options, workload)
                                                                 : error;
}

static struct view random_letters(struct perf_workload *workload)
{
    const uint64_t low_bytes = 0x00ff00ff00ff00ff;
    assert(workload->bytes.capacity >= workload->bytes.length + sizeof(uint64_t));
    for (size_t at = 0; at < workload->bytes.length; at += sizeof(uint64_t)) {
        /* Scales each of eight random bytes to 0..25, four at a time. */
        uint64_t bits = next_random(workload);
        uint64_t even = (((bits & low_bytes) * 26) >> 8) & low_bytes;
        uint64_t odd = (((bits >> 8) & low_bytes) * 26) & ~low_bytes;
        uint64_t letters = (even | odd) + 0x0101010101010101 * 'A';
        memcpy(workload->bytes.data + at, &letters, sizeof letters);
    }
    return buffer_view(&workload->bytes);
}

struct producer_record perf_workload_next(struct perf_workload *workload, int64_t index)
{
    assert(index >= 0);
    struct producer_record record = {.partition = -1, .timestamp_ms = -1};
    if (workload->key_range > 0) {
        uint64_t key = workload->has_random_keys ? next_random(workload) : (uint64_t)index;
        snprintf(workload->key, sizeof workload->key, "%" PRIu64,
                 key % (uint64_t)workload->key_range);
        record.key = view_text(workload->key);
    }
    if (workload->is_monotonic) {
        snprintf(workload->number, sizeof workload->number, "%" PRId64, index);
        record.value = view_text(workload->number);
    } else if (workload->payloads.count > 0) {
        record.value =
            workload->payloads.items[next_random(workload) % (uint64_t)workload->payloads.count];
    } else {
        record.value = random_letters(workload);
    }
    return record;
}
