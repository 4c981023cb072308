/* Properties from the options of the producer and consumer tools. */
#ifndef OTTLA_CLI_TOOLS_RECORDS_PROPERTIES_H
#define OTTLA_CLI_TOOLS_RECORDS_PROPERTIES_H

#include "cli/command/command.h"
#include "cli/records/formatter.h"
#include "cli/records/typed_records.h"

/* An option that stands for a client property. A table of these ends with a row of zeros. */
struct option_property {
    const char *option; /* null: there is only a default */
    const char *key;
    const char *otherwise; /* the tool's default; null: that of the client */
};

/* Reads a properties file and key=value pairs from two options. Prints any error. */
MUST_USE bool properties_from_options(const struct command *command, const char *file_option,
                                      const char *pair_option, struct props *props);

/* Fills command->props from --command-config, --command-property and the table's options, each
 * overriding the former. Prints any error. */
MUST_USE bool properties_of_client(struct command *command, const struct option_property *table);

/* Sets a property that an option implies. Returns an error message if it has another value. */
MUST_USE const char *properties_imply(struct command *command, const char *option, const char *key,
                                      const char *value);

/* Configures the formatter from the options of the console consumers, and `typed` unless that is
 * null. Prints any error. */
MUST_USE bool properties_of_formatter(struct command *command, struct formatter *formatter,
                                      struct typed_records *typed);

#endif
