/* Properties of the tools' parsers on any text; shared by the unit test and the fuzzer. */
#ifndef OTTLA_TESTS_UNIT_CLI_PARSER_PROPERTIES_H
#define OTTLA_TESTS_UNIT_CLI_PARSER_PROPERTIES_H

#include <assert.h>
#include <string.h>

#include "client/admin/plans/plan_files.h"
#include "cli/command/options.h"
#include "client/util/csv.h"
#include "base/moment.h"

static const struct option_spec test_specs[] = {
    {"topic|t", "name", "", OPTION_REPEATS},
    {"topic-id", "id", ""},
    {"partitions", "count", "", OPTION_INT32, "create"},
    {"create", NULL, ""},
    {"state", "state", "", OPTION_OPTIONAL_VALUE},
    {0},
};

static inline void check_parsers(struct view bytes)
{
    struct arena arena;
    array_arena_init(&arena);
    const char *text = text_of(&arena, bytes);
    int64_t ms = 0;
    assert(!moment_parse_time(text, &ms) || ms >= 0);
    assert(!moment_parse_duration(text, &ms) || strpbrk(text, "Pp") != NULL);
    struct options options;
    if (options_parse(&arena, test_specs, text_split(&arena, text, '\n'), &options) == NULL &&
        options_check_scopes(&options, NULL) == NULL) {
        assert(options_number(&options, "partitions", 0) <= INT32_MAX);
    }
    struct props props = {0};
    assert(!props_parse_list(&arena, text, &props) || props.count > 0);
    struct address address;
    assert(!client_parse_address(&arena, text, &address) || address.port <= UINT16_MAX);
    const char *record = text_format(&arena, "%s,x\n", csv_field(&arena, text));
    struct strings fields = {0};
    assert(csv_read_record(&arena, &record, &fields) && *record == '\0');
    assert(fields.count == 2 && strcmp(fields.items[0], text) == 0);
    assert(plan_parse_topics(&arena, text, &fields) != NULL || fields.count >= 0);
    struct plan plan;
    assert(plan_parse_csv(&arena, text, "g", &plan) != NULL || plan.count <= (int)bytes.length);
    if (plan_parse(&arena, text, PLAN_REPLICAS, &plan) == NULL) {
        const char *formatted = plan_format(&arena, plan);
        assert(plan_parse(&arena, formatted, PLAN_REPLICAS, &plan) == NULL);
        assert(strcmp(plan_format(&arena, plan), formatted) == 0);
    }
    arena_free(&arena);
}

#endif
