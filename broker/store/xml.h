/* The XML of S3, STS and Azure, read with expat, which is loaded at its first use. */
#ifndef OTTLA_BROKER_STORE_XML_H
#define OTTLA_BROKER_STORE_XML_H

#include "base/status.h"
#include "base/view.h"
#include "security/failure.h"

/* Loads the library unless that is done. Safe from every thread. */
MUST_USE bool xml_load(struct security_failure *failure);

/* Calls `each` at the end of every element, with a path such as "/Error/Code" and the text after
 * its last child. False if the document is malformed or has a DTD. */
bool xml_read(struct view document, void (*each)(void *context, const char *path, const char *text),
              void *context);

/* Copies the text of the last element whose path ends in `suffix`. False if it has none that
 * fits. */
bool xml_find(struct view document, const char *suffix, char *text, size_t size);

#endif
