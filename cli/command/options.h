/* The option parser of the tools. It follows jopt-simple: `--name value`, `--name=value`, the same
 * with one dash, unique abbreviations, and `--` before words that start with a dash. A word with
 * one dash that is none of these holds short options as for getopt: `-ev`, `-p3`. */
#ifndef OTTLA_CLI_COMMAND_OPTIONS_H
#define OTTLA_CLI_COMMAND_OPTIONS_H

#include <stdio.h>

#include "client/util/text.h"

enum option_flag {
    OPTION_REPEATS = 1,        /* may be given several values */
    OPTION_OPTIONAL_VALUE = 2, /* takes the next word unless it starts with a dash */
    OPTION_INT32 = 4,          /* the value is checked to be such a number */
    OPTION_INT64 = 8,
    OPTION_HIDDEN = 16, /* not in the help text */
    OPTION_EXACT = 32,  /* has no abbreviation, so that those of older options stay unique */
};

/* A table of these ends with a row of zeros. --help, -h and --version need no row. */
struct option_spec {
    const char *names;      /* "bootstrap-server|broker-list|b": the name, then its aliases */
    const char *value_name; /* for the help text; null: the option takes no value */
    const char *help;
    unsigned flags;        /* enum option_flag */
    const char *only_with; /* "create|alter": needs one of these options or sub-commands */
};

struct given_option {
    const struct option_spec *spec;
    const char *value; /* null: none */
};

struct options {
    const struct option_spec *specs;
    struct arena *arena;
    struct {
        struct given_option *items;
        int32_t count;
    } given;              /* in the order of the command line */
    struct strings words; /* the arguments that are not options */
    bool wants_help;
    bool wants_version;
};

/* Parses the arguments behind the program name. Returns an error message, or null. */
MUST_USE const char *options_parse(struct arena *arena, const struct option_spec *specs,
                                   struct strings arguments, struct options *options);

/* Acts as if the option was given with this value. */
void options_add(struct options *options, const char *name, const char *value);

/* Checks `only_with`; `subcommand` may be null. Returns an error message, or null. */
MUST_USE const char *options_check_scopes(const struct options *options, const char *subcommand);

/* Whether the table has a row with this name. All functions below assert that it has. */
bool options_define(const struct options *options, const char *name);

/* Whether the option was given. */
bool options_has(const struct options *options, const char *name);

/* How many of the options "a|b|c" were given. */
int options_count(const struct options *options, const char *names);

/* The option's last value, or null. */
const char *options_value(const struct options *options, const char *name);

/* All values of a repeated option. */
struct strings options_values(const struct options *options, const char *name);

/* The value of an OPTION_INT32 or OPTION_INT64 option, or `otherwise`. */
int64_t options_number(const struct options *options, const char *name, int64_t otherwise);

/* Whether `given` is the name of the option, or one of its aliases. */
bool options_is(const struct given_option *given, const char *name);

/* Prints the table of options, wrapped at 100 columns. */
void options_print_help(struct arena *arena, const struct option_spec *specs, FILE *out);

/* Prints one row of a help text: a label, and a description wrapped beside it. */
void options_print_row(FILE *out, const char *label, const char *description);

#endif
