/* An invalid URL is not logged, because it may have a password in it. */
#include "broker/store/store_url.h"

#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/store/azure_store.h"
#include "broker/store/s3_store.h"

enum { DIRECTORY_URL_MAX_BYTES = 1024 };

bool store_url_has_scheme(const char *url, const char *scheme)
{
    return url != NULL && strncmp(url, scheme, strlen(scheme)) == 0;
}

struct object_store *store_url_open(const struct config *config, const char *key, const char *url)
{
    struct store_error error = {"it must be s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, or "
                                "file:///DIRECTORY of at most 1024 bytes"};
    struct object_store *store = NULL;
    struct view encryption = remote_key_for_encryption(config);
    assert(url != NULL);
    if (encryption.data != NULL) {
        store_fail(&error, STATUS_UNSUPPORTED,
                   "%.*s is not supported. Use the bucket's default encryption, and remove the key",
                   VIEW_PRINT(encryption));
    } else if (strncmp(url, "file:///", 8) == 0 && strlen(url) <= DIRECTORY_URL_MAX_BYTES) {
        store = directory_store_new(url + strlen("file://"));
    } else if (store_url_has_scheme(url, "s3://")) {
        store = http_store_new(&s3_dialect, config, url + strlen("s3://"), &error);
    } else if (store_url_has_scheme(url, "azure://")) {
        store = http_store_new(&azure_dialect, config, url + strlen("azure://"), &error);
    }
    if (store == NULL) {
        log_error("config", "Cannot use %s: %s.", key, error.text);
    }
    return store;
}
