/* Fuzzes the parsers for a remote store: its binary objects with a valid checksum, names, JSON,
 * XML, and a credentials file. The first byte selects the parser. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "features/backup/catalog.h"
#include "broker/store/aws_credentials.h"
#include "broker/store/azure_credentials.h"
#include "broker/store/xml.h"
#include "storage/remote/chunk_index.h"
#include "storage/remote/inventory.h"
#include "storage/remote/partition_manifest.h"
#include "storage/remote/reference_index.h"
#include "storage/remote/segment_list.h"
#include "storage/remote/store_history.h"
#include "storage/remote/sweep.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    assert(context == NULL && producer_id >= 0 && first_offset >= 0);
}

static void read_binary(struct view body)
{
    const struct remote_segment segment = {.end_offset = 10, .size_bytes = 100};
    struct partition_manifest manifest = {0};
    struct buffer sealed = {0};
    struct buffer again = {0};
    envelope_begin(&sealed);
    buffer_append(&sealed, body.data, body.length);
    envelope_end(&sealed);
    struct view object = buffer_view(&sealed);
    if (partition_manifest_decode(object, &manifest) == STATUS_OK) {
        partition_manifest_encode(&manifest, &again);
        assert(view_equal(object, buffer_view(&again)));
    }
    if (chunk_index_check(object, &segment) == STATUS_OK) {
        struct chunk last = chunk_index_at(object, chunk_index_find(object, 9));
        assert(last.position + last.length == segment.size_bytes);
        chunk_index_aborted(object, 0, 10, check_aborted, NULL);
    }
    struct remote_segment named = {0};
    if (chunk_index_describe(object, &named) == STATUS_OK) {
        assert(named.end_offset > 0 && named.size_bytes > 0);
    }
    struct reference_index references = {0};
    reference_index_decode(object, &references);
    assert(references.manifests.length > 0 || !reference_index_has(&references, 0));
    reference_index_free(&references);
    partition_manifest_free(&manifest);
    buffer_free(&sealed);
    buffer_free(&again);
}

static void read_records(struct view rest)
{
    struct segment_list list = {0};
    for (int64_t offset = 0; rest.length > 0 && rest.data[0] < rest.length; offset++) {
        struct tier_record record;
        if (tier_record_decode(view_slice(rest, 1, rest.data[0]), &record) == STATUS_OK) {
            segment_list_apply(&list, &record, offset);
            assert(segment_list_expired(&list, 1000, 1000, 0, VIEW_EMPTY, 5000) <= list.count);
        }
        rest = view_slice(rest, 1U + rest.data[0], rest.length - 1 - rest.data[0]);
    }
    segment_list_free(&list);
}

static void read_listing(struct view input)
{
    struct buffer names = {0};
    struct inventory inventory = {0};
    buffer_append(&names, input.data, input.length);
    buffer_append(&names, "", 1);
    inventory_parse(&inventory, &names);
    for (size_t i = 0; i < inventory.count; i++) {
        assert(inventory_find(&inventory, &inventory.items[i].segment) == &inventory.items[i]);
    }
    inventory_free(&inventory);
    buffer_free(&names);
}

static void read_text(struct view input)
{
    struct security_failure failure;
    struct backup_summary summary;
    char *text = view_copy_text(input);
    char code[16];
    uint64_t id;
    int64_t epoch;
    read_listing(input);
    object_name_is_valid(text);
    remote_segment_parse_name(text, &id, &epoch);
    layout_topic_id(text, &summary.store_id);
    if (backup_name_of_object(text, ".json", &summary.name)) {
        assert(backup_name_epoch(&summary.name) >= 0 && object_name_is_valid(text));
    }
    struct history_token token = history_token_parse(input);
    assert(history_token_parse(view_text(history_token_name(token).text)).number == token.number);
    assert(sweep_grace_left_ms(text, "", 5000, 1000) <= 1000);
    backup_summary_parse(input, &summary);
    aws_credentials_parse(input, "default", &(struct store_credentials){0});
    struct store_credentials azure = {0};
    credential_copy(azure.token, sizeof azure.token, input);
    assert(azure_credentials.fault_of(&azure) != NULL || strpbrk(azure.token, "\r\n #") == NULL);
    credential_copy(azure.secret, sizeof azure.secret, input);
    azure_credentials.fault_of(&azure);
    bool is_loaded = xml_load(&failure);
    assert(is_loaded);
    xml_find(input, "/Error/Code", code, sizeof code);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const readers[])(struct view) = {read_binary, read_records, read_text};
    if (size > 0) {
        readers[data[0] % 3]((struct view){data + 1, size - 1});
    }
    return 0;
}
