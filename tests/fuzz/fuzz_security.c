/* ssl.principal.mapping.rules. */
#include <assert.h>

#include "broker/security/principal_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void apply_rules(struct view text)
{
    struct security_failure failure;
    struct principal_rules *rules = principal_rules_new(text, &failure);
    const struct view subjects[] = {VIEW_LITERAL("CN=a,OU=b"), text};
    for (size_t i = 0; rules != NULL && i < sizeof subjects / sizeof subjects[0]; i++) {
        struct buffer name = {0};
        if (principal_rules_apply(rules, subjects[i], &name)) {
            assert(name.length <= PRINCIPAL_MAX_BYTES);
        }
        buffer_free(&name);
    }
    principal_rules_free(rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    apply_rules(bytes);
    return 0;
}
