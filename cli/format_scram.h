/* The users of `ottla format --add-scram`. */
#ifndef OTTLA_CLI_FORMAT_SCRAM_H
#define OTTLA_CLI_FORMAT_SCRAM_H

#include "broker/metadata/metadata_record.h"
#include "security/failure.h"

/* Appends the record of "MECHANISM=[name=NAME,password=PASSWORD]". Further options are iterations,
 * salt, and saltedpassword in place of the password. A failure never quotes a password. */
MUST_USE bool format_scram_parse(struct view text, struct record_list *records,
                                 struct security_failure *failure);

#endif
