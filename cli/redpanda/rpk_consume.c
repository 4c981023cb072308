/* rpk topic consume. */
#include <inttypes.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/records/consume_records.h"
#include "cli/records/typed_records.h"
#include "cli/redpanda/rpk_format.h"
#include "cli/redpanda/rpk_offset.h"
#include "client/util/json.h"

struct reading {
    struct consume_records run;
    struct rpk_range range;
    struct strings partitions;
    struct assignment ranges;
    struct rpk_format format;
    struct typed_records typed;
    bool is_json;
    bool is_pretty;
    bool omits_values;
};

static json_t *json_of_record(const struct consumed *consumed, bool omits_value)
{
    const struct record *record = &consumed->record;
    struct view rest = record->headers;
    struct record_header header;
    json_t *headers = record->header_count > 0 ? json_array() : NULL;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        json_array_append_new(
            headers,
            json_pack("{so so}", "key", json_of_text(header.key), "value",
                      json_of_text(header.value.data != NULL ? header.value : VIEW_EMPTY)));
    }
    return json_pack(
        "{ss so* so* so* so* sI si sI}", "topic", consumed->topic, "key",
        record->key.length > 0 ? json_of_text(record->key) : NULL, "value",
        record->value.data != NULL && !omits_value ? json_of_text(record->value) : NULL,
        "value_size", omits_value ? json_integer((json_int_t)record->value.length) : NULL,
        "headers", headers, "timestamp", (json_int_t)record->timestamp, "partition",
        consumed->partition, "offset", (json_int_t)record->offset);
}

static bool print(void *context, const struct consumed *consumed)
{
    struct reading *reading = context;
    struct consumed shown = *consumed;
    const char *error = typed_records_decode(&reading->typed, &shown);
    if (error != NULL) {
        command_error("unable to decode offset %" PRId64 " of %s-%d: %s", shown.record.offset,
                      shown.topic, shown.partition, error);
        if (typed_records_lacks_registry(&reading->typed)) {
            return false;
        }
    }
    if (reading->is_json) {
        json_print_and_free(json_of_record(&shown, reading->omits_values),
                            reading->is_pretty ? JSON_INDENT(2) : JSON_COMPACT);
        putchar('\n');
    } else {
        rpk_format_write(stdout, reading->format, &shown, reading->run.count);
    }
    return true;
}

static const char *read_output_flags(struct rpk_call *call, struct reading *reading)
{
    const char *format = rpk_value(call, "format|f", "json");
    struct strings sides = rpk_list(call, "use-schema-registry");
    reading->is_json = strcmp(format, "json") == 0;
    reading->is_pretty = strcmp(rpk_value(call, "pretty-print", "true"), "false") != 0;
    reading->omits_values = rpk_switch(call, "meta-only");
    EACH(side, sides) {
        if (!rpk_is_named(*side, "true|key|value")) {
            return "--use-schema-registry takes key, value or both";
        }
        reading->typed.decodes[0] |= rpk_is_named(*side, "true|key");
        reading->typed.decodes[1] |= rpk_is_named(*side, "true|value");
    }
    reading->typed.is_avro_json = true;
    return rpk_format_parse(call->arena, format, "tTkKvVhHpodiexy", &reading->format);
}

static bool needs_ranges(const struct reading *reading)
{
    return reading->range.has_end || reading->range.start.shift != 0 ||
           reading->partitions.count > 0;
}

static const char *read_input_flags(struct rpk_call *call, struct reading *reading)
{
    struct consume_records *run = &reading->run;
    struct rpk_range *range = &reading->range;
    struct props props = {0};
    const char *group = rpk_value(call, "group|g", NULL);
    if (group != NULL) {
        props_set(call->arena, &props, "group.id", group);
    }
    const char *error = consumer_settings_read(call->arena, &props, &run->settings);
    if (!text_to_int64(rpk_value(call, "num|n", "0"), 0, INT64_MAX, &run->max_records)) {
        return "--num must be a number from 0";
    }
    if (!rpk_range_parse(call->arena, rpk_value(call, "offset|o", "start"), range)) {
        return "--offset takes start, end, N, +N, -N, FROM:TO, :end, @TIME or @TIME:TIME";
    }
    reading->partitions = rpk_list(call, "partitions|p");
    run->max_records -= run->max_records == 0;
    run->settings.reads_committed = rpk_switch(call, "read-committed");
    run->settings.auto_creates_topics = false;
    run->settings.reset_timestamp =
        range->start.base == RPK_ABSOLUTE ? RESET_EARLIEST : range->start.base;
    run->subscription =
        (struct subscription){.partition = -1, .offset = -1, .stops_at_end = range->has_end};
    range->has_end &= range->end.base != ADMIN_LATEST || range->end.shift != 0;
    return group != NULL && needs_ranges(reading)
               ? "a group chooses its own partitions and offsets; see rpk group seek"
               : error;
}

/* A start behind the log end is that end. */
static bool find_ranges(struct rpk_call *call, struct reading *reading,
                        struct topic_partitions partitions)
{
    struct partition_offsets starts;
    struct partition_offsets ends = {0};
    struct partition_offsets latest;
    if (!rpk_offsets_find(call, partitions, reading->range.start, &starts) ||
        !rpk_offsets_find(call, partitions, (struct rpk_offset){ADMIN_LATEST}, &latest) ||
        (reading->range.has_end &&
         !rpk_offsets_find(call, partitions, reading->range.end, &ends))) {
        return false;
    }
    for (int32_t i = 0; i < starts.count; i++) {
        const struct partition_offset *start = &starts.items[i];
        struct assigned *range =
            assignment_add(&reading->ranges, view_text(start->key.topic), start->key.partition);
        range->position =
            start->offset < latest.items[i].offset ? start->offset : latest.items[i].offset;
        range->end = i < ends.count ? ends.items[i].offset : -1;
    }
    assignment_sort(&reading->ranges);
    reading->run.subscription.ranges = &reading->ranges;
    return true;
}

static int consume(struct rpk_call *call, struct reading *reading)
{
    struct subscription *subscription = &reading->run.subscription;
    struct topic_partitions partitions;
    bool has_patterns = rpk_switch(call, "regex|r");
    const char *error = read_input_flags(call, reading);
    error = error != NULL ? error : read_output_flags(call, reading);
    if (error != NULL) {
        return command_error("%s", error);
    }
    if (!rpk_expect_words(call, true) || !rpk_connect(call)) {
        return 1;
    }
    reading->typed.registry = rpk_registry(call);
    subscription->pattern = has_patterns ? strings_join(call->arena, call->words, "|") : NULL;
    strings_sort_unique(&call->words);
    if ((has_patterns && !rpk_match_topics(call)) ||
        !rpk_find_partitions(call, call->words, reading->partitions, &partitions) ||
        (needs_ranges(reading) && !find_ranges(call, reading, partitions))) {
        return rpk_fail(call, "consume");
    }
    subscription->topics = has_patterns ? (struct strings){0} : call->words;
    return consume_records_run(call->client, &reading->run);
}

int rpk_topic_consume(struct rpk_call *call)
{
    struct reading reading = {.run = {.idle_ms = -1, .print = print, .context = &reading}};
    typed_records_init(&reading.typed);
    assignment_init(&reading.ranges);
    int code = consume(call, &reading);
    typed_records_free(&reading.typed);
    arena_free(&reading.ranges.arena);
    return code;
}
