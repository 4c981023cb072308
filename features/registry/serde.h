/* Converts the keys and values of one HTTP API request with the node's registry or that of its
 * settings, within the caller's rights. Each schema is parsed once. */
#ifndef OTTLA_FEATURES_REGISTRY_SERDE_H
#define OTTLA_FEATURES_REGISTRY_SERDE_H

#include "features/http/api/call.h"

struct serde;

/* Valid until the next call. No output and no error: the data is not recognised. */
struct serde_result {
    struct view output;
    const char *type; /* of the schema, or INT32 or INT64 */
    int32_t id;       /* -1: not known */
    const char *error;
    int status;  /* of the error, in HTTP */
    bool has_id; /* the data has that form, so the call may have taken long */
};

/* `hold` reserves more memory for the request, or returns false. serde_free accepts null. */
struct serde *serde_new(struct http_api_call *call, bool (*hold)(void *context, size_t bytes),
                        void *context);
void serde_free(struct serde *serde);

/* To JSON text. `subject` chooses among contexts; for `header` see payload_split. */
struct serde_result serde_decode(struct serde *serde, const char *subject, struct view header,
                                 struct view data);

/* From JSON text, with the subject's latest version. For `message` see payload_encode. */
struct serde_result serde_encode(struct serde *serde, const char *subject, const char *message,
                                 struct view json);

#endif
