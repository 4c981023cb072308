"""The terms in which the OpenAPI document states schemas, parameters and operations."""

from __future__ import annotations

from typing import Any

Json = dict[str, Any]

INT32_MAX = 2**31 - 1
INT64_MAX = 2**63 - 1

TEXT: Json = {"type": "string"}
INT: Json = {"type": "integer"}
FLAG: Json = {"type": "boolean"}


def about(schema: Json, description: str) -> Json:
    """The schema with a description."""
    return {**schema, "description": description}


def nullable(schema: Json) -> Json:
    """The schema, or null."""
    choices = {"enum": [*schema["enum"], None]} if "enum" in schema else {}
    return {**schema, "type": [schema["type"], "null"], **choices}


def between(low: int, high: int = INT32_MAX) -> Json:
    """An integer within both bounds."""
    return {"type": "integer", "minimum": low, "maximum": high}


def one_of(names: str) -> Json:
    """One of the words."""
    return {"type": "string", "enum": names.split()}


def array(items: Json, **limits: int) -> Json:
    """An array."""
    return {"type": "array", "items": items, **limits}


def mapping(values: Json) -> Json:
    """An object with any keys."""
    return {"type": "object", "additionalProperties": values}


def members(**fields: Json) -> Json:
    """An object. A trailing underscore marks a member that may be missing."""
    return {
        "type": "object",
        "properties": {name.rstrip("_"): schema for name, schema in fields.items()},
        "required": [name for name in fields if not name.endswith("_")],
        "additionalProperties": False,
    }


def body(**fields: Json) -> Json:
    """An object in a request, where null stands for a missing member."""
    return members(
        **{
            name: nullable(schema) if name.endswith("_") and "type" in schema else schema
            for name, schema in fields.items()
        }
    )


def items(item: Json) -> Json:
    """A whole list."""
    return members(items=array(item))


def page(item: Json) -> Json:
    """One page of a list."""
    return members(
        items=array(item),
        total=about(INT, "The items of all pages that match the search."),
        next=about(nullable(TEXT), "`after` for the next page; null on the last one."),
    )


def partial_page(item: Json, meaning: str) -> Json:
    """One page of a list that may lack the items of a broker."""
    return members(**page(item)["properties"], complete=about(FLAG, meaning))


PAGING = {
    "limit_": {**between(1, 10000), "default": 100},
    "after_": about(TEXT, "`next` of the previous page."),
    "search_": about(TEXT, "Only names that contain this, in any case."),
}
EMPTY = members()


def as_json(schema: Json) -> Json:
    """The content of a request or a response."""
    return {"application/json": {"schema": schema}}


def operation(
    summary: str,
    result: Json = EMPTY,
    *,
    query: Json | None = None,
    takes: Json | None = None,
    statuses: tuple[int, ...] = (200,),
) -> Json:
    """An operation. The names in `query` are marked like those of `members`."""
    success = {"description": "The result.", "content": as_json(result)}
    described: Json = {
        "summary": summary,
        "parameters": [
            {"name": name.rstrip("_"), "in": "query", "required": name[-1] != "_", "schema": schema}
            for name, schema in (query or {}).items()
        ],
        "responses": {
            **{str(status): success for status in statuses},
            "default": {"$ref": "#/components/responses/Error"},
        },
    }
    if takes is not None:
        described["requestBody"] = {
            "required": bool(takes["required"]),
            "content": as_json(takes),
        }
        described["responses"]["413"] = {"$ref": "#/components/responses/TooLarge"}
    return described
