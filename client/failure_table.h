/* The exception class and the default message of each error code. */
#ifndef OTTLA_CLIENT_FAILURE_TABLE_H
#define OTTLA_CLIENT_FAILURE_TABLE_H

struct failure_row {
    int code;
    const char *exception;
    const char *message;
};

/* Ends with a row whose exception is null. */
extern const struct failure_row failure_rows[];

#endif
