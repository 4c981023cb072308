/* JAAS text, the messages of PLAIN and SCRAM on both sides, and --add-scram. A byte 0xff separates
 * the messages of an exchange. */
#include <assert.h>
#include <string.h>

#include "cli/format_scram.h"
#include "security/jaas.h"
#include "security/plain.h"
#include "security/scram_server.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct sasl_setting unset(const struct sasl_settings *settings, const char *key)
{
    (void)settings;
    return (struct sasl_setting){key, NULL};
}

static void find(struct scram_directory *directory, enum sasl_mechanism mechanism, struct view name,
                 bool is_token, struct arena *arena, struct scram_secret *secret)
{
    (void)directory, (void)mechanism, (void)arena;
    secret->is_known = name.data[0] == 'a';
    secret->iterations = 1;
    secret->password = secret->owner = VIEW_LITERAL("a");
    if (!is_token) {
        secret->salt = VIEW_LITERAL("salt");
        secret->stored_key = secret->server_key = VIEW_LITERAL("0123456789abcdef0123456789abcdef");
    }
}

/* The server's nonce is random, so a message gets it by the placeholder "r=@". */
static void fill_nonce(struct view message, const struct buffer *last, struct buffer *filled)
{
    const uint8_t *mark = memmem(message.data, message.length, "r=@", 3);
    const uint8_t *nonce = last->length > 0 ? memmem(last->data, last->length, "r=", 2) : NULL;
    size_t before = mark != NULL && nonce != NULL ? (size_t)(mark - message.data) : message.length;
    buffer_append(filled, message.data, before);
    if (before < message.length) {
        size_t rest = last->length - (size_t)(nonce - last->data);
        const uint8_t *end = memchr(nonce, ',', rest);
        buffer_append(filled, nonce, end != NULL ? (size_t)(end - nonce) : rest);
        buffer_append(filled, mark + 3, message.length - before - 3);
    }
}

static enum sasl_outcome converse(struct sasl_provider *provider, const char *host,
                                  struct view rest)
{
    struct sasl_exchange *exchange = provider->begin(provider, host);
    struct buffer output = {0};
    enum sasl_outcome outcome =
        host != NULL ? exchange->step(exchange, VIEW_NULL, &output) : SASL_CONTINUE;
    while (outcome == SASL_CONTINUE && rest.length > 0) {
        const uint8_t *end = memchr(rest.data, 0xff, rest.length);
        size_t length = end != NULL ? (size_t)(end - rest.data) : rest.length;
        struct buffer message = {0};
        fill_nonce(view_slice(rest, 0, length), &output, &message);
        output.length = 0;
        outcome = exchange->step(exchange, buffer_view(&message), &output);
        buffer_free(&message);
        length += end != NULL;
        rest = view_slice(rest, length, rest.length - length);
    }
    assert(outcome != SASL_FAILED || exchange->failure.text[0] != '\0');
    buffer_free(&output);
    sasl_exchange_free(exchange);
    sasl_provider_free(provider);
    return outcome;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct jaas_option options[] = {
        {"user_a", "b"}, {"username", "a"}, {"password", "b"}};
    static const struct jaas_entry entry = {
        .module = "org.apache.kafka.common.security.plain.PlainLoginModule",
        .options = options,
        .option_count = 3,
    };
    const struct sasl_settings settings = {unset, &entry, "JAAS"};
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    struct scram_directory directory = {find};
    struct security_failure failure = {0};
    struct record_list records = {0};
    const struct jaas_entry *entries;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    assert(jaas_parse_value(bytes, &arena, &entries, &failure) ? entries != NULL
                                                               : failure.text[0] != '\0');
    if (jaas_parse_file(bytes, &arena, &entries, &failure)) {
        static const struct java_property property = {"a", "b"};
        entries = jaas_section(entries, "KafkaServer", &property, &arena);
        jaas_option(jaas_find(entries, SASL_PLAIN), "username");
    }
    arena_free(&arena);
    if (converse(plain_server_open(&settings, &failure), NULL, bytes) == SASL_DONE) {
        assert(memmem(data, size, "\0a\0b", 4) != NULL);
    }
    assert(converse(scram_server_open(SASL_SCRAM_SHA_256, &directory, &failure), NULL, bytes) !=
           SASL_DONE);
    assert(converse(sasl_client_open(SASL_SCRAM_SHA_256, &settings, &failure), "host", bytes) !=
           SASL_DONE);
    assert(format_scram_parse(bytes, &records, &failure) == (records.count == 1));
    record_list_free(&records);
    return 0;
}
