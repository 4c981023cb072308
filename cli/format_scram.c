/* Kafka's syntax. A value in double quotes may also contain commas. */
#include "cli/format_scram.h"

#include <assert.h>
#include <string.h>

#include "base/base64.h"
#include "base/view_split.h"
#include "broker/config/value.h"
#include "broker/security/credentials.h"
#include "security/openssl.h"
#include "security/scram.h"

enum { NAME, PASSWORD, SALTED_PASSWORD, SALT, ITERATIONS, OPTION_COUNT };
enum { TEXT_MAX_BYTES = 64 * 1024 };

static struct view take_value(struct view *rest)
{
    for (size_t end = 1; rest->length > 1 && rest->data[0] == '"' && end < rest->length; end++) {
        if (rest->data[end] == '"' && (end + 1 == rest->length || rest->data[end + 1] == ',')) {
            struct view quoted = view_slice(*rest, 1, end - 1);
            *rest = view_slice(*rest, end, rest->length - end);
            view_take_field(rest, ',');
            return quoted;
        }
    }
    return view_take_field(rest, ',');
}

static bool parse_options(struct view rest, struct view values[OPTION_COUNT],
                          struct security_failure *failure)
{
    static const char *const names[OPTION_COUNT] = {"name", "password", "saltedpassword", "salt",
                                                    "iterations"};
    while (rest.length > 0) {
        struct view name;
        int option = view_take_until(&rest, '=', &name) ? 0 : OPTION_COUNT;
        while (option < OPTION_COUNT && !view_is(config_trim(name), names[option])) {
            option++;
        }
        if (option == OPTION_COUNT) {
            return security_fail(failure, "the options are name, password, iterations, salt and "
                                          "saltedpassword; put a value with a comma in quotes");
        }
        values[option] = take_value(&rest);
    }
    return true;
}

static bool fill_record(const struct view values[OPTION_COUNT], struct arena *arena,
                        struct user_scram_credential_record *record,
                        struct security_failure *failure)
{
    int64_t iterations = SCRAM_MIN_ITERATIONS;
    struct view salted;
    assert(scram_is_mechanism(record->mechanism));
    record->name = values[NAME];
    if (record->name.length == 0 || record->name.length > SCRAM_NAME_MAX_BYTES) {
        return security_fail(failure, "it needs a name of 1 to %d bytes", SCRAM_NAME_MAX_BYTES);
    }
    if ((values[ITERATIONS].data != NULL &&
         !config_number_parse(values[ITERATIONS], &iterations)) ||
        iterations < SCRAM_MIN_ITERATIONS || iterations > SCRAM_MAX_ITERATIONS) {
        return security_fail(failure, "iterations must be %d to %d", SCRAM_MIN_ITERATIONS,
                             SCRAM_MAX_ITERATIONS);
    }
    record->iterations = (int32_t)iterations;
    if (values[SALT].data != NULL && (!base64_decode(arena, values[SALT], &record->salt) ||
                                      record->salt.length > SCRAM_SALT_MAX_BYTES)) {
        return security_fail(failure, "the salt must be base64 of at most %d bytes",
                             SCRAM_SALT_MAX_BYTES);
    }
    if (values[PASSWORD].length > 0) {
        return credential_set_password(record, values[PASSWORD], arena) ||
               security_fail(failure, "%s", openssl_reason());
    }
    if (record->salt.length == 0 || values[SALTED_PASSWORD].length == 0 ||
        !base64_decode(arena, values[SALTED_PASSWORD], &salted)) {
        return security_fail(failure, "it needs a password, or salt and saltedpassword in base64");
    }
    return credential_set_keys(record, salted, arena) ||
           security_fail(failure, "%s", openssl_reason());
}

bool format_scram_parse(struct view text, struct record_list *records,
                        struct security_failure *failure)
{
    struct view rest = config_trim(text);
    struct view name;
    struct view values[OPTION_COUNT] = {{0}};
    enum sasl_mechanism mechanism;
    assert(text.data != NULL);
    if (rest.length > TEXT_MAX_BYTES || !view_take_until(&rest, '=', &name) ||
        !sasl_mechanism_parse(name, &mechanism) || !scram_is_mechanism((int)mechanism) ||
        rest.length < 2 || rest.data[0] != '[' || rest.data[rest.length - 1] != ']') {
        return security_fail(failure, "write it as SCRAM-SHA-256=[name=NAME,password=PASSWORD], "
                                      "or the same with SCRAM-SHA-512");
    }
    struct user_scram_credential_record record = {.mechanism = (int8_t)mechanism};
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    bool is_valid = parse_options(view_slice(rest, 1, rest.length - 2), values, failure) &&
                    openssl_load(failure) && fill_record(values, &arena, &record, failure);
    if (is_valid) {
        record_list_add(records, &user_scram_credential_record_type, 0, &record);
    }
    arena_free(&arena);
    return is_valid;
}
