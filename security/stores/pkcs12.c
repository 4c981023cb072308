/* PKCS#12, bag by bag. OpenSSL's PKCS12_parse takes only one key and one password, and loses the
 * attributes by which Java tells a trusted certificate from the chain of a key. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "security/stores/formats.h"

#define TRUSTED_ATTRIBUTE "2.16.840.1.113894.746875.1.1"

/* The attributes that link a key to its certificate. */
struct link {
    struct buffer id; /* empty: none */
    bool has_alias;
    uint32_t alias_hash;
    X509 *certificate; /* null for a key */
    size_t key_index;
};

struct reader {
    struct key_store *store;
    const char *password;
    bool can_decrypt;
    bool has_skipped; /* an encrypted part */
    struct link *links;
    size_t link_count;
    int unnamed_count;
    struct security_failure *failure;
};

/* The null view if the bag lacks it. */
static struct view attribute_of(const PKCS12_SAFEBAG *bag, int id, int type)
{
    const ASN1_TYPE *value = openssl.PKCS12_SAFEBAG_get0_attr(bag, id);
    if (value == NULL || value->type != type) {
        return VIEW_NULL;
    }
    return (struct view){openssl.ASN1_STRING_get0_data(value->value.asn1_string),
                         (size_t)openssl.ASN1_STRING_length(value->value.asn1_string)};
}

static bool is_marked_trusted(const PKCS12_SAFEBAG *bag)
{
    ASN1_OBJECT *mark = openssl.OBJ_txt2obj(TRUSTED_ATTRIBUTE, 1);
    bool is_marked = mark != NULL && openssl.X509at_get_attr_by_OBJ(
                                         openssl.PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0;
    openssl.ASN1_OBJECT_free(mark);
    return is_marked;
}

static struct link *add_link(struct reader *reader, const PKCS12_SAFEBAG *bag)
{
    struct view id = attribute_of(bag, NID_localKeyID, V_ASN1_OCTET_STRING);
    struct view alias = attribute_of(bag, NID_friendlyName, V_ASN1_BMPSTRING);
    reader->links = memory_resize(reader->links, reader->link_count + 1, sizeof *reader->links);
    struct link *link = &reader->links[reader->link_count++];
    *link = (struct link){.has_alias = alias.data != NULL, .alias_hash = java_chars_hash(alias)};
    if (id.length > 0) {
        buffer_append(&link->id, id.data, id.length);
    }
    return link;
}

/* Java numbers the entries that have no alias. */
static uint32_t next_unnamed_hash(struct reader *reader)
{
    char number[16];
    struct buffer chars = {0};
    (void)snprintf(number, sizeof number, "%d", ++reader->unnamed_count);
    java_chars_append(&chars, view_text(number));
    uint32_t hash = java_chars_hash(buffer_view(&chars));
    buffer_free(&chars);
    return hash;
}

static bool read_key(struct reader *reader, const PKCS12_SAFEBAG *bag, bool is_encrypted)
{
    uint8_t *der = NULL;
    int length =
        is_encrypted
            ? openssl.i2d_X509_SIG(openssl.PKCS12_SAFEBAG_get0_pkcs8(bag), &der)
            : openssl.i2d_PKCS8_PRIV_KEY_INFO(openssl.PKCS12_SAFEBAG_get0_p8inf(bag), &der);
    if (length <= 0) {
        return security_fail(reader->failure, "the private key is malformed");
    }
    struct link *link = add_link(reader, bag);
    link->key_index = reader->store->key_count;
    uint32_t hash = link->has_alias ? link->alias_hash : next_unnamed_hash(reader);
    bool is_added = key_store_add_key(reader->store, (struct view){der, (size_t)length}, hash,
                                      reader->failure) != NULL;
    openssl.CRYPTO_clear_free(der, (size_t)length, __FILE__, __LINE__);
    return is_added;
}

static bool read_certificate(struct reader *reader, const PKCS12_SAFEBAG *bag)
{
    X509 *decoded = openssl.PKCS12_SAFEBAG_get1_cert(bag);
    uint8_t *der = NULL;
    int length = decoded != NULL ? openssl.i2d_X509(decoded, &der) : 0;
    struct view bytes = length > 0 ? (struct view){der, (size_t)length} : VIEW_EMPTY;
    X509 *certificate = key_store_add_certificate(reader->store, bytes, reader->failure);
    openssl.CRYPTO_free(der, __FILE__, __LINE__);
    openssl.X509_free(decoded);
    if (certificate != NULL && is_marked_trusted(bag)) {
        certificates_add(&reader->store->trusted, certificate);
    } else if (certificate != NULL) {
        add_link(reader, bag)->certificate = certificate;
    }
    return certificate != NULL;
}

/* Takes over the bags. Those of other kinds, such as secret keys, are of no use to TLS. */
static bool read_bags(struct reader *reader, OPENSSL_STACK *bags)
{
    bool is_read = true;
    assert(bags != NULL);
    for (int i = 0; i < openssl.OPENSSL_sk_num(bags); i++) {
        PKCS12_SAFEBAG *bag = openssl.OPENSSL_sk_value(bags, i);
        int kind = openssl.PKCS12_SAFEBAG_get_nid(bag);
        if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag) {
            is_read = is_read && read_key(reader, bag, kind != NID_keyBag);
        } else if (kind == NID_certBag &&
                   openssl.PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate) {
            is_read = is_read && read_certificate(reader, bag);
        }
        openssl.PKCS12_SAFEBAG_free(bag);
    }
    openssl.OPENSSL_sk_free(bags);
    return is_read;
}

static bool read_encrypted_part(struct reader *reader, PKCS7 *part)
{
    assert(part->d.encrypted != NULL);
    const PKCS7_ENC_CONTENT *content = part->d.encrypted->enc_data;
    if (content->enc_data == NULL) {
        return security_fail(reader->failure, "the PKCS#12 store is malformed");
    }
    if (!reader->can_decrypt) {
        reader->has_skipped = true;
        return true;
    }
    if (!key_cipher_prepare(reader->store, content->algorithm, reader->failure)) {
        return false;
    }
    void *bags = openssl.PKCS12_unpack_p7encdata(part, reader->password, -1);
    reader->has_skipped |= bags == NULL;
    return bags != NULL ? read_bags(reader, bags)
                        : reader->password == NULL ||
                              security_fail(reader->failure, "the store's password is wrong");
}

static bool read_part(struct reader *reader, PKCS7 *part)
{
    int type = openssl.OBJ_obj2nid(part->type);
    if (type != NID_pkcs7_data && type != NID_pkcs7_encrypted) {
        return true;
    }
    if (part->d.ptr != NULL && type == NID_pkcs7_encrypted) {
        return read_encrypted_part(reader, part);
    }
    void *bags = part->d.ptr != NULL ? openssl.PKCS12_unpack_p7data(part) : NULL;
    return bags != NULL ? read_bags(reader, bags)
                        : security_fail(reader->failure, "the PKCS#12 store is malformed");
}

static bool read_parts(struct reader *reader, const PKCS12 *file)
{
    OPENSSL_STACK *parts = (OPENSSL_STACK *)openssl.PKCS12_unpack_authsafes(file);
    bool is_read =
        parts != NULL || security_fail(reader->failure, "the PKCS#12 store is malformed");
    for (int i = 0; i < openssl.OPENSSL_sk_num(parts); i++) {
        PKCS7 *part = openssl.OPENSSL_sk_value(parts, i);
        is_read = is_read && read_part(reader, part);
        openssl.PKCS7_free(part);
    }
    openssl.OPENSSL_sk_free(parts);
    return is_read;
}

/* A store that was written without a password has the null or the empty one. */
static bool check_integrity(struct reader *reader, PKCS12 *file)
{
    assert(reader->link_count == 0);
    const ASN1_INTEGER *iterations = NULL;
    reader->can_decrypt = true;
    if (openssl.PKCS12_mac_present(file) != 1) {
        return true;
    }
    openssl.PKCS12_get0_mac(NULL, NULL, NULL, &iterations, file);
    if (!key_cipher_count(reader->store, iterations, reader->failure)) {
        return false;
    }
    if (openssl.PKCS12_verify_mac(file, reader->password, reader->password != NULL ? -1 : 0) == 1) {
        return true;
    }
    if (reader->password != NULL) {
        return security_fail(reader->failure, "the store's password is wrong");
    }
    reader->can_decrypt = openssl.PKCS12_verify_mac(file, "", 0) == 1;
    reader->password = reader->can_decrypt ? "" : NULL;
    return true;
}

/* The local key id counts more than the alias. A key without an id has the first certificate. */
static X509 *certificate_of(const struct reader *reader, const struct link *key)
{
    X509 *best = NULL;
    int best_score = key->id.length > 0 ? 0 : -1;
    assert(key->certificate == NULL);
    for (size_t i = 0; i < reader->link_count; i++) {
        const struct link *link = &reader->links[i];
        bool has_id =
            key->id.length > 0 && view_equal(buffer_view(&key->id), buffer_view(&link->id));
        bool has_alias = key->has_alias && link->has_alias && key->alias_hash == link->alias_hash;
        int score = 2 * has_id + has_alias;
        if (link->certificate != NULL && score > best_score) {
            best = link->certificate;
            best_score = score;
        }
    }
    return best;
}

static void link_entries(const struct reader *reader)
{
    struct key_store *store = reader->store;
    for (size_t i = 0; i < reader->link_count; i++) {
        const struct link *link = &reader->links[i];
        X509 *certificate = link->certificate == NULL ? certificate_of(reader, link) : NULL;
        if (certificate != NULL) {
            assert(link->key_index < store->key_count);
            store->keys[link->key_index].certificate = certificate;
            certificates_add(&store->trusted, certificate);
        }
    }
    /* `openssl pkcs12 -export -nokeys` marks nothing, so that Java would trust nobody. */
    if (store->key_count == 0 && store->trusted == NULL) {
        for (int i = 0; i < certificates_count(store->certificates); i++) {
            certificates_add(&store->trusted, certificates_at(store->certificates, i));
        }
    }
    if (reader->has_skipped) {
        security_fail(&store->warning, "the store needs a password");
    }
}

bool pkcs12_read(struct key_store *store, struct view bytes, const char *password,
                 struct security_failure *failure)
{
    struct reader reader = {.store = store, .password = password, .failure = failure};
    PKCS12 *file = openssl.d2i_PKCS12(NULL, &bytes.data, (long)bytes.length);
    bool is_read = file != NULL
                       ? check_integrity(&reader, file) && read_parts(&reader, file)
                       : security_fail(failure, "it is DER, but no whole PKCS#12 store; convert a "
                                                "single certificate or key to PEM");
    if (is_read) {
        link_entries(&reader);
    }
    for (size_t i = 0; i < reader.link_count; i++) {
        buffer_free(&reader.links[i].id);
    }
    free(reader.links);
    openssl.PKCS12_free(file);
    openssl.ERR_clear_error();
    return is_read;
}
