#!/usr/bin/env python3
"""The console's Schemas page, and records that have a schema."""

from harness import LOGIN, MARKUP, expect, flow, main

from messages import expect_values, part, search, stored
from registry import compact, record


@flow(LOGIN)
def test_schemas_are_registered_compared_and_used(tab):
    tab.cluster.create_topic("typed")
    page = tab.open("/schemas")
    expect(page.get_by_role("heading", name="No schemas")).to_be_visible()
    tab.button("Register schema").click()
    tab.fill({"Subject": "typed-value", "Schema": record(n="int")})
    tab.submit("Register")
    tab.button("New version").click()
    for note, verdict in (("string", "field 'note'"), (("string", MARKUP), "is compatible")):
        tab.fill({"Schema": record(n="long", note=note)})
        tab.button("Check compatibility").click()
        expect(tab.dialog).to_contain_text(verdict)
    tab.submit("Register")
    expect(tab.stat("Schema id")).to_have_text("2")
    expect(page.locator(".schema-text .json-key").first).to_have_text('"type"')
    page.get_by_label("Compare with").select_option("1")
    expect(page.locator("del")).to_have_text(['- "type": "int"'])
    expect(page.locator("ins").last).to_contain_text(compact(MARKUP))
    tab.screenshot("schema")
    tab.goto("/schemas")
    expect(tab.row().locator("td")).to_have_text(["typed-value", "Avro", "2", "backward"])

    tab.goto("/topics/typed")
    values = [compact({"n": n, "note": "x"}) for n in (1, 2**63 - 1)]
    for value in values:
        tab.button("Produce").click()
        tab.dialog.get_by_role("radio", name="Schema").check()
        tab.fill({"Value": value})
        tab.submit("Produce")
    assert stored(tab.cluster, "typed", "value")[0] == ("\0\0\0\0\2\2\2x",)
    search(tab, {"Text in key, value or headers": "5807"})
    expect_values(tab, ["Avro " + values[1]])
    tab.row(values[1]).click()
    expect(part(tab, "Value")).to_contain_text('"n": 9223372036854775807')
    tab.screenshot("schema-record")


@flow(LOGIN)
def test_an_incompatible_schema_is_reported_in_every_format(tab):
    for kind, text, other in (
        ("AVRO", '"%s"', "int"),
        ("PROTOBUF", 'syntax = "proto3"; message M { %s n = 1; }', "int32"),
        ("JSON", '{"type": "%s"}', "integer"),
    ):
        tab.open("/schemas")
        tab.button("Register schema").click()
        tab.dialog.get_by_label("Format").select_option(kind)
        tab.fill({"Subject": f"checked-{kind}", "Schema": text % "string"})
        tab.submit("Register")
        tab.button("New version").click()
        for name, verdict in ((other, "with version 1"), ("string", "is compatible")):
            tab.fill({"Schema": text % name})
            tab.button("Check compatibility").click()
            expect(tab.dialog).to_contain_text(verdict)
            expect(tab.dialog.get_by_role("listitem")).to_have_count(int(name == other))
        tab.button("Cancel").click()


@flow(LOGIN)
def test_a_rejection_is_explained_and_a_subject_is_relaxed_and_deleted(tab):
    page = tab.open("/schemas")
    tab.button("Register schema").click()
    tab.fill({"Subject": "strict", "Schema": record(n="int")})
    tab.submit("Register")
    breaking = {"Schema": record(n="string", note="string")}
    tab.button("New version").click()
    tab.fill(breaking)
    tab.button("Register", tab.dialog).click()
    expect(tab.dialog.get_by_role("listitem")).to_have_count(2)
    expect(tab.dialog.get_by_role("alert")).to_have_text("The schema was not registered.")
    tab.screenshot("incompatible-schema")
    tab.button("Cancel").click()
    for level, shown in (
        ("Default", "backward"),
        ("Full", "full"),
        ("Default", "backward"),
        ("None", "none"),
    ):
        tab.button("Compatibility").click()
        tab.fill({"Level": level})
        tab.submit("Save")
        expect(tab.stat("Compatibility")).to_have_text(shown)
    tab.button("New version").click()
    tab.fill(breaking)
    tab.submit("Register")
    for count, versions in (("2", "Only version 2"), ("1", "All versions")):
        tab.goto("/schemas/strict")
        expect(tab.stat("Versions")).to_have_text(count)
        tab.button("Delete").click()
        tab.fill({"Versions": versions, "Type the name to confirm": "strict"})
        tab.submit("Delete")
    tab.goto("/schemas/strict")
    expect(page.get_by_role("heading", name="Cannot find this subject")).to_be_visible()


if __name__ == "__main__":
    main(globals())
