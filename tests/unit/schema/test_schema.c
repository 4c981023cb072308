/* Texts, errors, verdicts and limits of the schema library. In the tables, ` stands for ". */

#include <string.h>

#include "schema/schema.h"
#include "schema/util/sink.h"
#include "tests/unit/runner.h"

#define P3(body) "syntax = 'proto3'; message M {" body "}"
#define P2(body) "message M {" body "}"
#define RECORD(fields) "{`type`:`record`,`name`:`R`,`fields`:[" fields "]}"
#define OBJECT(properties, more) "{`type`:`object`,`properties`:{" properties "}" more "}"
#define CLOSED ",`additionalProperties`:false"
#define STRING "{`type`:`string`}"
#define COUNT(rows) ((int)(sizeof(rows) / sizeof((rows)[0])))

struct row {
    enum schema_type type;
    const char *first;
    const char *second;
    const char *third;
};

/* The input, its canonical text, and its normalised text. */
static const struct row texts[] = {
    {SCHEMA_AVRO, "\xef\xbb\xbf{ /* c */ `type`: `string`}\r\n", "`string`", "`string`"},
    {SCHEMA_AVRO, "{`z`:1e2,`a`:`\\u0000`,`type`:`int`}", "{`type`:`int`,`z`:100.0,`a`:`\\u0000`}",
     "{`type`:`int`,`a`:`\\u0000`,`z`:100.0}"},
    {SCHEMA_JSON, "{`z`: 0.10, `a`: 99999999999999999999}", "{`z`:0.10,`a`:99999999999999999999}",
     "{`a`:99999999999999999999,`z`:0.10}"},
    {SCHEMA_PROTOBUF,
     P3("enum E { A = 0; } oneof o { E e = 3; } M b = 2; map<string,M> a = 1;") "package p; "
                                                                                "message N {}",
     "syntax = `proto3`;\npackage p;\n\nmessage M {\n  M b = 2;\n  map<string, M> a = 1;\n\n"
     "  oneof o {\n    E e = 3;\n  }\n\n  enum E {\n    A = 0;\n  }\n}\nmessage N {}\n",
     "syntax = `proto3`;\npackage p;\n\nmessage M {\n  map<string, .p.M> a = 1;\n  .p.M b = 2;\n\n"
     "  oneof o {\n    .p.M.E e = 3;\n  }\n\n  enum E {\n    A = 0;\n  }\n}\nmessage N {}\n"},
};

/* The input, and a part of the message. */
static const struct row errors[] = {
    {SCHEMA_AVRO, "{\n `a` 1}", "line 2, column 6"},
    {SCHEMA_AVRO, "\xff\xfe{", "UTF-8"},
    {SCHEMA_AVRO, RECORD("{`name`:`a`,`type`:`int`,`default`:null}"), "field 'a'"},
    {SCHEMA_AVRO, RECORD("{`name`:`a`,`type`:`R`,`default`:{}}"), "levels deep"},
    {SCHEMA_JSON, OBJECT("`a`:{`type`:`text`}", ""), "#/properties/a"},
    {SCHEMA_JSON, "{`$ref`:`other.json`}", "fetches nothing"},
    {SCHEMA_PROTOBUF, P3("int32 a = 1; int32 b = 1;"), "'M.b' has the number"},
    {SCHEMA_PROTOBUF, P3("N a = 1;"), "'N' of 'M.a'"},
    {SCHEMA_PROTOBUF, "import 'x.proto';", "x.proto"},
};

/* The writer, the reader, and a part of the findings; null if they are compatible. */
static const struct row pairs[] = {
    {SCHEMA_AVRO, RECORD("{`name`:`a`,`type`:`long`}"), RECORD("{`name`:`a`,`type`:`int`}"),
     "TYPE_MISMATCH /fields/0/type The field 'a'"},
    {SCHEMA_AVRO, "[" RECORD("") "]", "[" RECORD("{`name`:`a`,`type`:`int`}") "]", "field 'a'"},
    {SCHEMA_JSON, OBJECT("", ""), OBJECT("`a`:" STRING, ""),
     "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL /properties/a"},
    {SCHEMA_JSON, OBJECT("", ""), OBJECT("`a`:{}", "")},
    {SCHEMA_JSON, OBJECT("", CLOSED), OBJECT("`a`:" STRING, CLOSED)},
    {SCHEMA_JSON, OBJECT("`a`:" STRING, CLOSED), OBJECT("", CLOSED),
     "PROPERTY_REMOVED_FROM_CLOSED"},
    {SCHEMA_JSON, OBJECT("`a`:" STRING, CLOSED), OBJECT("", "")},
    {SCHEMA_JSON, OBJECT("", ""), OBJECT("", CLOSED), "ADDITIONAL_PROPERTIES_REMOVED"},
    {SCHEMA_JSON, OBJECT("`a`:{}", ""), OBJECT("`a`:{}", ",`required`:[`a`]"),
     "REQUIRED_ATTRIBUTE_ADDED"},
    {SCHEMA_JSON, OBJECT("", CLOSED), OBJECT("`a`:{`default`:1}", ",`required`:[`a`]")},
    {SCHEMA_JSON, OBJECT("`ab`:" STRING, ""), OBJECT("", ",`patternProperties`:{`b$`:" STRING "}")},
    {SCHEMA_JSON, OBJECT("", ",`additionalProperties`:" STRING), OBJECT("`a`:{`type`:`null`}", ""),
     "NOT_COVERED"},
    {SCHEMA_JSON, "{`dependencies`:{`a`:[]}}", "{`dependentRequired`:{`a`:[`b`]}}",
     "DEPENDENCY_ARRAY_EXTENDED"},
    {SCHEMA_JSON, "{`type`:`integer`,`maximum`:5}", "{`type`:`number`,`maximum`:6}"},
    {SCHEMA_JSON, "{`type`:`number`}", "{`type`:`integer`}", "TYPE_NARROWED"},
    {SCHEMA_JSON, "{`multipleOf`:0.3}", "{`multipleOf`:0.1}"},
    {SCHEMA_JSON, "{`multipleOf`:2}", "{`multipleOf`:4}", "MULTIPLE_OF_EXPANDED"},
    {SCHEMA_JSON, "{`minLength`:1}", "{`minLength`:2}", "MIN_LENGTH_INCREASED"},
    {SCHEMA_JSON, "{`const`:1.0}", "{`enum`:[2,1]}"},
    {SCHEMA_JSON, "{`type`:`string`,`enum`:[`a`,`b`]}", "{`type`:`string`,`enum`:[`a`]}",
     "ENUM_ARRAY_NARROWED"},
    {SCHEMA_JSON, "{`type`:`string`,`enum`:[`a`]}", STRING},
    {SCHEMA_JSON, STRING, "{`type`:[`null`,`string`]}"},
    {SCHEMA_JSON, "{`type`:[`null`,`string`]}", STRING, "TYPE_CHANGED"},
    {SCHEMA_JSON, "{`oneOf`:[" STRING ",{`type`:`null`}]}", "{`oneOf`:[{}," STRING "]}"},
    {SCHEMA_JSON, "{`items`:[]}", "{`prefixItems`:[" STRING "]}", "ITEM_ADDED_TO_OPEN"},
    {SCHEMA_JSON, "{`not`:{`type`:`integer`}}", "{`not`:{`type`:`number`}}", "NOT_TYPE_EXTENDED"},
    {SCHEMA_JSON, OBJECT("`a`:{`$ref`:`#`}", CLOSED), OBJECT("`a`:{`$ref`:`#`}", "")},
    {SCHEMA_JSON, STRING,
     "{`$ref`:`#/$defs/a~1b`,`$defs`:{`a/b`:{`$ref`:`#n`},`c`:{`$anchor`:`n`,`maxLength`:1}}}",
     "MAX_LENGTH_ADDED"},
    {SCHEMA_PROTOBUF, P3("int32 a = 1; string b = 2; M c = 3;"),
     P3("bool x = 1; bytes b = 2; M d = 4;")},
    {SCHEMA_PROTOBUF, P3("int32 a = 1;"), P3("sint32 a = 1;"),
     "FIELD_SCALAR_KIND_CHANGED /M/1 The field 'M.a'"},
    {SCHEMA_PROTOBUF, P3("bytes a = 1;"), P3("M a = 1;"), "FIELD_KIND_CHANGED"},
    {SCHEMA_PROTOBUF, P3("M a = 1;"), P3("N a = 1; message N {}"), "FIELD_NAMED_TYPE_CHANGED"},
    {SCHEMA_PROTOBUF, P3("map<int32, M> a = 1;"), P3("map<int64, .M> b = 1;")},
    {SCHEMA_PROTOBUF, P3("map<int32, M> a = 1;"), P3("map<string, M> a = 1;"), "M.AEntry.key"},
    {SCHEMA_PROTOBUF, P3("message N {}"), P3(""), "MESSAGE_REMOVED /M/N"},
    {SCHEMA_PROTOBUF, P3(""), P3("") "package p;", "PACKAGE_CHANGED"},
    {SCHEMA_PROTOBUF, P2(""), P2("required M a = 1;"), "REQUIRED_FIELD_ADDED"},
    {SCHEMA_PROTOBUF, P2("optional bool a = 1;"), P2("repeated bool a = 1;"),
     "FIELD_NUMERIC_LABEL_CHANGED"},
    {SCHEMA_PROTOBUF, P3("M a = 1;"), P3("oneof o { M a = 1; M b = 2; }")},
    {SCHEMA_PROTOBUF, P3("M a = 1; M b = 2;"), P3("oneof o { M a = 1; M b = 2; }"),
     "MULTIPLE_FIELDS_MOVED"},
    {SCHEMA_PROTOBUF, P3("M a = 1; oneof o { M b = 2; }"), P3("oneof o { M a = 1; M b = 2; }"),
     "TO_EXISTING_ONEOF"},
    {SCHEMA_PROTOBUF, P3("oneof o { M a = 1; M b = 2; }"), P3("oneof o { M a = 1; }"),
     "ONEOF_FIELD_REMOVED"},
};

static const char *quoted(struct task *task, const char *text)
{
    char *copy = task_format(task, "%s", text);
    for (char *at = copy; (at = strchr(at, '`')) != NULL;) {
        *at = '"';
    }
    return copy;
}

static const struct schema *parse(struct task *task, enum schema_type type, const char *text)
{
    return schema_parse(task, type, &(struct schema_source){quoted(task, text), .is_strict = true});
}

static void check_text(struct task *task, void *context)
{
    const struct row *row = context;
    const struct schema *schema = parse(task, row->type, row->first);
    ck_assert_str_eq(schema_text(task, schema, SCHEMA_CANONICAL), quoted(task, row->second));
    ck_assert_str_eq(schema_text(task, schema, SCHEMA_NORMALIZED), quoted(task, row->third));
}

static void check_pair(struct task *task, void *context)
{
    const struct row *row = context;
    struct comparison check = {task, "new", "old"};
    struct sink found = {task};
    schema_compare(&check, parse(task, row->type, row->second), parse(task, row->type, row->first));
    EACH_IN(const struct finding, finding, check.findings) {
        sink_format(&found, "%s %s %s;", finding->type, finding->path, finding->description);
    }
    ck_assert_msg(row->third != NULL ? strstr(sink_string(&found), row->third) != NULL
                                     : found.length == 0,
                  "%s: %.500s", row->third, sink_string(&found));
}

/* Each level offers the next one twice. */
static void check_ladder(struct task *task, void *context)
{
    struct sink text = {task};
    int levels = *(int *)context;
    sink_text(&text, "{`$ref`:`#/0`");
    for (int i = 0; i < levels; i++) {
        sink_format(&text, ",`%d`:{`oneOf`:[{`$ref`:`#/%d`},{`$ref`:`#/%d`}]}", i, i + 1, i + 1);
    }
    check_pair(task,
               &(struct row){SCHEMA_JSON, task_format(task, "%s,`%d`:true}", text.data, levels),
                             task_format(task, "%s,`%d`:false}", text.data, levels),
                             "SUBSCHEMAS_CHANGED"});
}

static void run(void (*check)(struct task *, void *), const void *row, const char *error)
{
    struct task task;
    task_init(&task);
    bool is_done = task_try(&task, check, (void *)(uintptr_t)row);
    ck_assert_msg(error != NULL ? strstr(task.message, error) != NULL : is_done, "%s",
                  task.message);
    task_free(&task);
}

START_TEST(texts_have_confluents_layout)
{
    run(check_text, &texts[_i], NULL);
}
END_TEST

START_TEST(errors_name_the_place)
{
    run(check_text, &errors[_i], errors[_i].second);
}
END_TEST

START_TEST(verdicts_follow_the_rules)
{
    run(check_pair, &pairs[_i], NULL);
}
END_TEST

START_TEST(nested_alternatives_are_linear_and_bounded)
{
    run(check_ladder, &(int){200}, NULL);
    run(check_ladder, &(int){2000}, "levels deep");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("schema");
    TCase *cases = tcase_create("schema");
    tcase_add_loop_test(cases, texts_have_confluents_layout, 0, COUNT(texts));
    tcase_add_loop_test(cases, errors_name_the_place, 0, COUNT(errors));
    tcase_add_loop_test(cases, verdicts_follow_the_rules, 0, COUNT(pairs));
    tcase_add_test(cases, nested_alternatives_are_linear_and_bounded);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
