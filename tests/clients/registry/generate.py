"""Random Avro schemas and .proto files."""

import copy
import itertools

PRIMITIVES = {
    "null": [None],
    "boolean": [True],
    "int": [0, -(2**31)],
    "long": [2**63 - 1],
    "float": [1, 0.1, "NaN"],
    "double": [1e-5, 0.001, 1e7, 12345.678, -0.0, 2.5e300],
    "bytes": ["\0ÿ"],
    "string": ["", 'a"\\/\n\x1f é😀'],
}
SCALARS = {
    "double": "-1.5e-7",
    "float": "0.1",
    "bytes": r'"\0\xff\'é"',
    "string": r"""'a"\n' "\u00e9" """,
    "bool": "true",
    "int32": "-0x10",
    "int64": "-9223372036854775808",
    "uint32": "017",
    "uint64": "18446744073709551615",
    "sint32": "-5",
    "sint64": "5",
    "fixed32": "4294967295",
    "fixed64": "1",
    "sfixed32": "-1",
    "sfixed64": "-2",
}


class Avro:
    def __init__(self, random):
        self.random, self.names, self.numbers = random, [], itertools.count()

    def decorated(self, members, **optional):
        optional |= {"doc": "é\t", "x": {"z": [1.50, 10**18], "a": None}, "b": "c"}
        items = [*members.items(), *(one for one in optional.items() if self.random.random() < 0.3)]
        return dict(self.random.sample(items, len(items)))

    def field(self, depth, space):
        kind, name = self.type(depth, space), f"f{next(self.numbers)}"
        first = self.random.choice(kind) if isinstance(kind, list) else kind
        optional = {
            "order": self.random.choice(["ignore", "ascending"]),
            "aliases": ["z" + name, "a" + name],
        }
        if isinstance(first, str) and first in PRIMITIVES:
            optional["default"] = self.random.choice(
                [one for one in PRIMITIVES[first] if one != "NaN" or kind == first]
            )
        return self.decorated({"name": name, "type": kind}, **optional)

    def named(self, kind, depth, space):
        name, own = f"T{next(self.numbers)}", self.random.choice([None, None, "a", "a.b", ""])
        space = space if own is None else own
        self.names.append(f"{space}.{name}".lstrip("."))
        members = {"type": kind, "name": self.random.choice([name, self.names[-1]])}
        members |= {} if own is None else {"namespace": own}
        optional = {"aliases": ["Z" + name, "a.A" + name]}
        if kind == "record":
            members["fields"] = [
                self.field(depth - 1, space) for _ in range(self.random.randrange(5))
            ]
        elif kind == "enum":
            members["symbols"], optional["default"] = ["A", "B", "C"], "A"
        else:
            members["size"] = 4
        return self.decorated(members, **optional)

    def type(self, depth, space="", kind=None):
        kinds = ["plain", "plain", "object", "name", "enum", "fixed"]
        kind = kind or self.random.choice(
            kinds + ["record", "array", "map", "union"] * max(depth, 0)
        )
        primitive = self.random.choice(list(PRIMITIVES))
        if kind in ("record", "enum", "fixed"):
            return self.named(kind, depth, space)
        if kind in ("array", "map"):
            return self.decorated(
                {
                    "type": kind,
                    "items" if kind == "array" else "values": self.type(depth - 1, space),
                }
            )
        if kind == "union":
            return [
                self.type(depth - 1, space, one)
                for one in ["name", *self.random.sample(["record", "map", "enum"], 2)]
            ]
        if kind == "name":
            return self.random.choice([primitive, *(one for one in self.names if "." in one)])
        return self.decorated({"type": primitive}) if kind == "object" else primitive

    def mutated(self, schema):
        """A copy with one change, which may make it invalid."""

        def places(node):
            for key in (
                range(len(node))
                if isinstance(node, list)
                else node
                if isinstance(node, dict)
                else ()
            ):
                if key not in ("x", "b", "doc", "order", "aliases"):
                    yield node, key
                    yield from places(node[key])

        holder = [copy.deepcopy(schema)]
        node, key = self.random.choice(list(places(holder)))
        old, primitive = node[key], self.random.choice(list(PRIMITIVES))
        if key == "name":
            node |= {"name": old + "x"} | self.random.choice([{}, {"aliases": [old]}])
        elif key == "fields":
            old.append(self.field(0, "new"))
        elif key in ("size", "default"):
            node[key] = self.random.choice([8, 2**40])
        elif node is not holder and self.random.random() < 0.3:
            del node[key]
        else:
            node[key] = (
                primitive
                if old in ("A", "B", "C") or key in ("symbols", "namespace")
                else self.random.choice([primitive, [primitive, old]])
            )
        return holder[0]


class Proto:
    BASE = """syntax = "proto2"; package p.base; import "google/protobuf/descriptor.proto";
        message Shared { optional string s = 1; repeated sint32 n = 2; optional Shared in = 3; }
        extend google.protobuf.FieldOptions { optional Shared rule = 5000;
                                              repeated double w = 5001; }"""

    def __init__(self, random):
        self.random, self.numbers = random, itertools.count(1)
        self.syntax = random.choice(["proto2", "proto3", "2023"])
        self.types = ["base.Shared", ".p.base.Shared", "google.protobuf.Timestamp"]

    def some(self, *items):
        return [one for one in items if self.random.random() < 0.25]

    def field(self, visible, in_oneof=False):
        choice, number = self.random.choice, next(self.numbers) * 37 % 1009
        kind = choice([choice(list(SCALARS)), choice(self.types + visible)])
        labels = {"proto2": ["optional", "required"], "proto3": ["", "optional"], "2023": [""]}
        label = "" if in_oneof else choice([*labels[self.syntax], "repeated", "map"])
        options = self.some(
            "deprecated = true",
            f'json_name = "j{number}"',
            "(base.w) = 1, (base.w) = -2.5",
            choice(
                [
                    "(base.rule) = { n: [1, -2] s: 'x' n: 3 in < s: 'y' > }",
                    "(base.rule).in.s = 'z', (p.base.rule).s = ''",
                ]
            ),
        )
        if label == "map":
            label, kind = "", f"map <{choice(list(SCALARS)[3:])}, {kind}>"
        elif kind in SCALARS and self.syntax != "proto3" and label != "repeated":
            options += ["default = " + SCALARS[kind]]
        elif self.syntax == "proto2" and self.some(1):
            return f"{label} group G{number} = {number} {{ optional int32 g = 1; }}"
        listed = f"[{','.join(options)}]" if options else ""
        return f"{label} {kind} f_x{number} /* ; */ = {number} {listed};"

    def enum(self, scope, visible):
        name = f"E{next(self.numbers)}"
        self.types.append(scope + name)
        visible.append(name)
        more = self.some("reserved 9 to max, -7;", f"option allow_alias = true; {name}_C = 0;")
        constants = f"{name}_A = 0; {name}_B = 2 [deprecated = true]; {name}_N = -1;"
        return f"enum {name} {{ {constants} {' '.join(more)} }};"

    def message(self, scope, visible, depth):
        name = f"M{next(self.numbers)}"
        self.types.append(scope + name)
        visible, scope = [*visible, name], f"{scope}{name}."
        parts = [self.enum(scope, visible) for _ in self.some(1, 2)]
        parts += [
            self.message(scope, visible, depth - 1) for _ in range(self.random.randint(0, depth))
        ]
        parts += [self.field(visible) for _ in range(self.random.randrange(6))]
        parts += [
            f"oneof o{i} {{ {self.field(visible, True)} {self.field(visible, True)} }}"
            for i in self.some(1, 2)
        ]
        parts += self.some(
            "reserved 2005, 2000 to 2002;",
            "option deprecated = true;",
            "reserved b, a;" if self.syntax == "2023" else "reserved 'b', 'a';",
        )
        if self.syntax == "proto2":
            parts += self.some(
                f"extensions 3000 to max; extend {name} {{ optional int32 e = 3000; }}"
            )
        self.random.shuffle(parts)
        return f"message {name} {{ // }}\r\n" + "\r\n".join(parts) + "}"

    def file(self):
        return "\n".join(
            [
                f'\ufeff{"edition" if self.syntax == "2023" else "syntax"} = "{self.syntax}";',
                "package p.q;",
                'import "google/protobuf/timestamp.proto";',
                f'import {"".join(self.some("public"))} "base.proto";',
                *self.some('option java_package = "x";', "option optimize_for = CODE_SIZE;"),
                self.message("q.", [], 2),
                self.enum("", []),
                self.message("", [], 1),
                *self.some(
                    "service S { rpc B (stream M1) returns (M1); "
                    "rpc A (M1) returns (stream base.Shared) { option deprecated = true; } }"
                ),
            ]
        )
