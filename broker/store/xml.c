/* A DTD is rejected, so no entity is ever expanded. */
#include "broker/store/xml.h"

#include <assert.h>
#include <expat.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "security/library.h"

/* clang-format off */
#define EXPAT_FUNCTIONS(F) \
    F(Parse) F(ParserCreate) F(ParserFree) F(SetCharacterDataHandler) F(SetElementHandler) \
    F(SetStartDoctypeDeclHandler) F(SetUserData) F(StopParser)
/* clang-format on */
#define EXPAT_FIELD(name) __typeof__(XML_##name) *(name);
#define EXPAT_PLACE(name) {"XML_" #name, offsetof(struct expat_table, name)},

enum { PATH_MAX_BYTES = 1024 };

struct expat_table {
    EXPAT_FUNCTIONS(EXPAT_FIELD)
};

struct reader {
    XML_Parser parser;
    struct buffer path;
    struct buffer text;
    void (*each)(void *context, const char *path, const char *text);
    void *context;
};

struct search {
    const char *suffix;
    char *text;
    size_t size;
};

static struct expat_table expat;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct security_failure load_failure; /* empty: loaded */

static void load(void)
{
    static const struct library_symbol symbols[] = {EXPAT_FUNCTIONS(EXPAT_PLACE){NULL, 0}};
    library_load("libexpat.so.1", "expat (package libexpat1 or expat)", symbols, &expat,
                 &load_failure);
}

bool xml_load(struct security_failure *failure)
{
    pthread_once(&once, load);
    return load_failure.text[0] == '\0' || security_fail(failure, "%s", load_failure.text);
}

static void on_start(void *context, const char *name, const char **attributes)
{
    struct reader *reader = context;
    (void)attributes;
    buffer_append(&reader->path, "/", 1);
    buffer_append(&reader->path, name, strlen(name));
    reader->text.length = 0;
    if (reader->path.length > PATH_MAX_BYTES) {
        expat.StopParser(reader->parser, XML_FALSE);
    }
}

static void on_end(void *context, const char *name)
{
    struct reader *reader = context;
    assert(reader->path.length > strlen(name));
    buffer_append(&reader->path, "", 1);
    buffer_append(&reader->text, "", 1);
    reader->each(reader->context, (const char *)reader->path.data, (const char *)reader->text.data);
    reader->path.length -= strlen(name) + 2;
    reader->text.length = 0;
}

static void on_text(void *context, const char *text, int length)
{
    buffer_append(&((struct reader *)context)->text, text, (size_t)length);
}

static void on_doctype(void *context, const char *name, const char *system_id,
                       const char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    expat.StopParser(((struct reader *)context)->parser, XML_FALSE);
}

bool xml_read(struct view document, void (*each)(void *context, const char *path, const char *text),
              void *context)
{
    assert(expat.ParserCreate != NULL && document.length <= INT32_MAX);
    struct reader reader = {expat.ParserCreate(NULL), .each = each, .context = context};
    if (reader.parser == NULL) {
        return false;
    }
    expat.SetUserData(reader.parser, &reader);
    expat.SetElementHandler(reader.parser, on_start, on_end);
    expat.SetCharacterDataHandler(reader.parser, on_text);
    expat.SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    bool is_read = expat.Parse(reader.parser, (const char *)document.data, (int)document.length,
                               1) == XML_STATUS_OK;
    expat.ParserFree(reader.parser);
    buffer_free(&reader.path);
    buffer_free(&reader.text);
    return is_read;
}

static void match(void *context, const char *path, const char *text)
{
    struct search *search = context;
    size_t length = strlen(search->suffix);
    if (strlen(path) >= length && strcmp(path + strlen(path) - length, search->suffix) == 0 &&
        strlen(text) < search->size) {
        memcpy(search->text, text, strlen(text) + 1);
    }
}

bool xml_find(struct view document, const char *suffix, char *text, size_t size)
{
    assert(size > 0 && suffix[0] == '/');
    text[0] = '\0';
    return xml_read(document, match, &(struct search){suffix, text, size}) && text[0] != '\0';
}
