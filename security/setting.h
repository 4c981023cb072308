/* Typed values of a mechanism's settings and login module options. */
#ifndef OTTLA_SECURITY_SETTING_H
#define OTTLA_SECURITY_SETTING_H

#include "security/sasl.h"

/* The key's setting; an empty value becomes null. */
struct sasl_setting setting_of(const struct sasl_settings *settings, const char *key);

/* The same for an option of the login module. */
struct sasl_setting setting_of_option(const struct sasl_settings *settings, const char *option);

/* Leaves *number, the default, if the value is not set. It must be `min` to INT32_MAX * 1000. */
MUST_USE bool setting_number(struct sasl_setting setting, int64_t min, int64_t *number,
                             struct security_failure *failure);

/* Whether the value is "true", in any case. */
bool setting_is_true(struct sasl_setting setting);

/* Whether the value is the name of this class in one of Kafka's own packages. */
bool setting_is_kafka_class(struct sasl_setting setting, const char *class_name);

/* A copy of the value to be freed, or of `fallback`; null if both are null. */
char *setting_copy(struct sasl_setting setting, const char *fallback);

/* Takes the next non-empty item of a list, without the blanks around it. */
bool setting_take_item(struct view *list, char separator, struct view *item);

/* Takes the next item of "name=value,...". An item without both has an empty value. */
bool setting_take_pair(struct view *list, struct view *name, struct view *value);

/* Fails unless each item of such a list has a name and a value. */
MUST_USE bool setting_check_pairs(struct sasl_setting setting, struct security_failure *failure);

#endif
