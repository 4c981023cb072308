/* What stacks bring along: a rules file of the JMX exporter, and rpk's formats. The input after its
 * first zero byte is a record. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "features/http/metrics/jmx/exporter.h"
#include "cli/redpanda/rpk_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_rules(const char *text, bool is_release_1)
{
    struct jmx_rules *rules = jmx_rules_parse("rules", view_text(text));
    if (rules == NULL) {
        return;
    }
    rules->is_release_1 = is_release_1;
    struct jmx_exporter *exporter = jmx_exporter_new(rules);
    for (int scrape = 0; scrape < 3; scrape++) {
        struct exposition out = {0};
        jmx_begin(exporter);
        jmx_bean(exporter, "kafka.server:type=T,name=N,topic=t%d", scrape / 2);
        jmx_meter(exporter, scrape, 1);
        jmx_bean(exporter, "kafka.server:type=raft-metrics");
        jmx_text(exporter, "current-state", scrape > 0 ? "leader" : "follower");
        jmx_end(exporter, &out);
        assert(memchr(out.text.data, 0, out.text.length) == NULL);
        buffer_free(&out.text);
    }
    jmx_exporter_free(exporter);
}

static void fuzz_format(struct arena *arena, const char *text, struct view line)
{
    struct rpk_format format;
    struct producer_record record = {0};
    if (rpk_format_parse(arena, text, "kvp", &format) == NULL &&
        rpk_format_read(format, line, &record) == NULL) {
        assert(record.key.length + record.value.length <= line.length);
    }
    if (rpk_format_parse(arena, text, "tTkKvVhHpodiexy", &format) == NULL) {
        char bytes[256];
        FILE *out = fmemopen(bytes, sizeof bytes, "w");
        struct consumed consumed = {
            "t", 0, &(struct batch_header){0}, {.value = line, .headers = line, .header_count = 2}};
        rpk_format_write(out, format, &consumed, 1);
        fclose(out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    array_arena_init(&arena);
    log_set_level(LOG_OFF);
    const char *text = text_of(&arena, (struct view){data, size});
    size_t skipped = strlen(text) + (strlen(text) < size);
    fuzz_rules(text, size % 2 == 1);
    fuzz_format(&arena, text, (struct view){data + skipped, size - skipped});
    arena_free(&arena);
    return 0;
}
