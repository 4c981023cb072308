#!/usr/bin/env python3
"""Principal rules, JAAS texts, properties files and variables, beside Kafka's own classes.

Two programs read the same lines of hexadecimal fields, and print a result for each: a text, "!no"
for a client that is rejected, or "!invalid" for a setting that stops the start.
  tls RULES SUBJECT, kerberos RULES PRINCIPAL   the user name; with "-variable", RULES is a variable
  variable VALUE                                the value in the image's properties file
  properties TEXT KEY                           the key's value
  jaas-file TEXT USER PASSWORD, jaas-value ...  whether PLAIN lets the user in; without a user, the
                                                client's own name and password
"""

import functools
import os
import random
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import toolchains
from ottla import BUILD

SUBJECTS = (
    "CN=alice,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown",
    "CN=kafka-1.example.com,OU=Kafka,O=Example Inc.,C=US",
    "CN=Doe\\, John,OU=Staff,DC=corp,DC=com",
    "CN=J\u00dcRGEN Stra\u00dfe,O=M\u00fcller",
    "CN=\u039f\u0394\u039f\u03a3 \u0130\u0131,O=\u0416\u0443\u043a",
    "1.2.840.113549.1.9.1=#16096140622e636f6d,CN=a/b_7",
    "CN=\u212aafka",
    "CN=\U0001f600,O=a",
    "cn=admin",
    "CN=admin\n",
)
TLS_RULES = (
    "DEFAULT",
    r"RULE:^CN=(\ud83d\ude00),.*/$1/",
    r"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/",
    r"RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L",
    r"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L",
    r"RULE:^CN=(?<user>[^,]+)(?:,.*)?$/${user}/U",
    r"RULE:^CN=(?<user>[^,]+).*$/${user}/L",
    r"RULE:^CN=(?<user>[^,]+).*$/${other}/",
    r"RULE:^CN=([\w-]+)\.example\.com,.*$/$1/",
    r"RULE:^CN=(\w+),.*$/$1/",
    r"RULE:^CN=(\p{Alnum}+),.*$/$1/",
    r"RULE:^CN=([\p{IsAlphabetic}\s]+),O=\p{javaUpperCase}.*/$1/",
    r"RULE:^CN=([a-z&&[^k]]+),.*$/$1/",
    r"RULE:^CN=(\S+)\\, (\S+?),OU.*$/$2.$1/L",
    r"RULE:(?i)^cn=(kafka|admin)$/$1/",
    r"RULE:(?iu)^cn=(j\u00fcrgen).*/$1/",
    r"RULE:.*CN=(.*)\/(.*)/$1\/$2/",
    r"RULE:^\QCN=kafka-1.\E(.*?),.*/$1$2$12/",
    r"RULE:(.*)/$1@all/",
    r"RULE:^CN=(.*?)/$1/",
    r"RULE:^CN=.*$/$1/",
    r"RULE:^CN=(.*?),.*$/$1$/",
    r"RULE:^CN=(.*?),.*$/\$1$0/",
    r"RULE:^CN=(a.*)$/$1/l",
    r"RULE:^CN=(.*?),.*$/$1",
    "",
)
PRINCIPALS = ("alice@A.COM", "App.One@B.COM", "kafka/h.a@A.COM", "web/app@B.COM", "\u00c4b@AxCOM")
KERBEROS_RULES = (
    "DEFAULT",
    r"RULE:[1:$1@$0](.*@B\.COM)s/@.*//",
    r"RULE:[1:$1@$0](.*@A\.COM)s/@.*///L",
    r"RULE:[2:$1@$0](kafka@.*)s/.*/broker/",
    r"RULE:[2:$1@$0](kafka@.*)s/.*/broker/g",
    r"RULE:[1:$1](App\..*)s/App\.(.*)/$1/g",
    r"RULE:[1:$1]s/(?<first>\p{Alpha})\w*/${first}/g/U",
    r"RULE:[1:$1]s/\./\U_/",
    r"RULE:[2:$2-$1]s/[\W&&[^-]]/_/g",
    r"RULE:[2:$1]/L",
    r"RULE:[01:$01]/L",
    r"RULE:[1:$2]",
    r"RULE:[10:$10]",
    r"RULE:[1:$1]s/a/$7/",
    r"RULE:[1:$1@$0]",
    r"RULE:[1:$1]((a))",
)

KINDS = (("tls", TLS_RULES, SUBJECTS), ("kerberos", KERBEROS_RULES, PRINCIPALS))

# None is beyond U+FFFF, where Java's search may stop between two surrogates.
LETTERS = "aabAB1 _-.k\u00e9\u00c9\u0416\n\r\u2028"
CHARACTERS = (
    *"aabAB1_k\u00e9\u0416\U0001f600",
    *(r"\.", r"\-", r"\x41", r"\u00e9", r"\0141", r"\x{416}", r"\ud83d\ude00", r"\n"),
    *(r"\cM", r"\ "),
)
SETS = (
    *(rf"\{letter}" for letter in "dDwWsShHvV"),
    *(
        rf"\{letter}{{{name}}}"
        for letter in "pP"
        for name in "Alpha Alnum Lower Upper Punct Graph Print Space Blank XDigit ASCII L Lu Ll "
        "IsL IsLatin IsAlphabetic IsLowercase IsDigit IsWhite_Space InCyrillic gc=Nd sc=Cyrillic "
        "javaLowerCase javaLetterOrDigit javaWhitespace".split()
    ),
    r"\pL",
)


def character_class(rng, depth=0):
    def members():
        kinds = (
            lambda: rng.choice(CHARACTERS),
            lambda: rng.choice(SETS),
            lambda: rng.choice(("a-z", "A-b", "0-9", r"\u00e0-\u00ff", ".", "$")),
            lambda: character_class(rng, depth + 1) if depth < 2 else "a",
        )
        return "".join(rng.choice(kinds)() for _ in range(rng.randint(1, 3)))

    # Java's reading of a longer or mixed operand of && depends on its version.
    rest = "&&" + character_class(rng, depth + 1) if depth < 2 and rng.random() < 0.3 else ""
    return "[" + rng.choice(("", "", "^")) + members() + rest + "]"


def pattern(rng, depth=0):
    def item():
        kind = rng.randrange(10)
        if kind == 0:
            return rng.choice(("^", "$", r"\b", r"\B", r"\A", r"\Z", r"\z", r"\Qa.\E", "(?<![ab])"))
        if kind == 1 and depth < 2:
            opening = rng.choice(("(", "(", "(?:", "(?>", "(?i:", "(?-i:"))
            return opening + pattern(rng, depth + 1) + ")" + rng.choice(("", "?"))
        atom = rng.choice((rng.choice(CHARACTERS), rng.choice(SETS), character_class(rng), "."))
        return atom + rng.choice(("", "", "*", "+", "?", "*?", "++", "{1,2}"))

    branches = rng.choice((1, 1, 2))
    return "|".join("".join(item() for _ in range(rng.randint(1, 3))) for _ in range(branches))


def generated_patterns(rng):
    for _ in range(4000):
        flags = rng.choice(("", "", "", "(?i)", "(?iu)", "(?s)", "(?m)", "(?dm)", "(?U)", "(?x) "))
        text = flags + pattern(rng)
        replacement = rng.choice(("<$0>", "<$0>", "$1", "$2$1$3", "$10"))
        for _ in range(4):
            subject = "".join(rng.choices(LETTERS, k=rng.randint(1, 3)))
            yield "tls", f"RULE:{text}/{replacement}/{rng.choice(('', 'L', 'U'))}", subject


def tutorial_rules(rng):
    for kind, rules, names in KINDS:
        lists = [[rule] for rule in rules] + [rng.sample(rules, 3) for _ in range(100)]
        for chosen in lists:
            text = rng.choice((",", ", ", ",\n  ")).join(chosen)
            yield from ((kind, text, name) for name in names)


def rules_in_variables(rng):
    """Written for an image, so with doubled backslashes, and perhaps with continued lines."""
    for kind, rules, names in KINDS:
        for rule in rules:
            text = rule.replace("\\", "\\\\") + rng.choice((",", ",\\\n  ")) + "DEFAULT"
            yield from ((kind + "-variable", text, name) for name in names)
    yield "tls-variable", r"RULE:^CN=(.*?),OU=.*\$/\$1/", SUBJECTS[0]


def properties_texts(rng):
    pieces = (*"ab =:#!\t\u00e9", "\\\\", "\\n", "\\t", "\\ ", "\\:", "\\=", "\\q", "\\u00e4")
    continued = ("\\\n", "\\\r\n  ", "\\\n\t")
    for _ in range(2000):
        yield "variable", "x" + "".join(rng.choices(pieces + continued, k=rng.randint(0, 8)))
        lines = [
            rng.choice(("", " ", "#", "a", "a", "a ", "b")) + rng.choice(("a", "=", ":"))
            + "".join(rng.choices(pieces + continued, k=rng.randint(0, 5)))
            for _ in range(3)
        ]  # fmt: skip
        yield "properties", rng.choice(("\n", "\r\n", "\r")).join(lines), "a"


PACKAGE = "org.apache.kafka.common.security."
MODULES = (PACKAGE + "plain.PlainLoginModule", PACKAGE + "scram.ScramLoginModule")
PASSWORDS = {
    '"one"': "one", "'two'": "two", "three": "three", '"a b;c"': "a b;c", '"q\\"\\\\"': 'q"\\',
    '"\\344\\t"': "\u00e4\t", '"\u00e4//"': "\u00e4//", '"open\n': "open",
    '"${secret}"': "from-property",
}  # fmt: skip
BLANKS = (" ", " ", "\n  ", "\r\n\t", " /* user_a=one */ ", " // user_a=one\n", " / user_a=one\n")


def login_module(rng, names):
    words = [rng.choice(MODULES), rng.choice(("required", "REQUIRED", "optional"))]
    for name in names:
        words.append(name + rng.choice(("=", " = ")) + rng.choice(list(PASSWORDS)))
    return "".join(word + rng.choice(BLANKS) for word in words) + ";"


def jaas_texts(rng):
    users = ("user_a", "user_a", "user_b-1", '"user_c@d"')
    for _ in range(300):
        modules = [login_module(rng, rng.sample(users, 2)) for _ in range(rng.randint(1, 3))]
        sections = [
            "KafkaServer {\n" + "\n".join(modules) + "\n};",
            "Client {" + login_module(rng, users) + "};",
            "Empty {};",
        ]
        text = "\n".join(rng.sample(sections, 3)).replace("'", '"')  # a file has only these quotes
        for user in ("a", "b-1", "c@d"):
            for password in rng.sample(list(PASSWORDS.values()), 4):
                yield "jaas-file", text, user, password
                yield "jaas-value", modules[0], user, password
        own = login_module(rng, rng.choice((("username", "password"), ("password", "username"))))
        yield "jaas-value", own
        yield "jaas-file", "KafkaServer {" + (modules[0] + own).replace("'", '"') + "};"


FAMILIES = (generated_patterns, tutorial_rules, rules_in_variables, properties_texts, jaas_texts)


def results_of(command, text):
    done = subprocess.run(command, input=text.encode(), stdout=subprocess.PIPE, check=True)
    return [bytes.fromhex(line).decode() for line in done.stdout.decode().splitlines()]


@functools.cache
def decisions():
    """For each family, the rows (question, Ottla's result, Kafka's result)."""
    rng = random.Random(OPTIONS.inputs)  # noqa: F821
    questions = [(family, question) for family in FAMILIES for question in family(rng)]
    text = "".join(" ".join(field.encode().hex() for field in one) + "\n" for _, one in questions)
    ours = results_of([Path(BUILD, "tests/unit/broker/java_decide")], text)
    source = str(Path(__file__).with_name("JavaDecisions.java"))
    _, *arguments = kafka_peer.java_command(source)
    # Ottla's patterns are those of Java 17. From Java 19 on, \b knows only ASCII letters.
    kafkas = results_of([toolchains.java_17() + "/bin/java", *arguments], text)
    rows = {family: [] for family in FAMILIES}
    for (family, question), our, kafka in zip(questions, ours, kafkas, strict=True):
        rows[family].append((question, our, kafka))
    return rows


def compare(family):
    rows = decisions()[family]
    different = [row for row in rows if row[1] != row[2]]
    for row in sorted(different, key=lambda one: len(one[0][1]))[:20]:
        print(ascii(row))
    assert not different, f"{len(different)} of {len(rows)} differ: (question, Ottla, Kafka) above"
    accepted = sum(row[1] not in ("!no", "!invalid") for row in rows)
    assert accepted > len(rows) // 50, f"only {accepted} of {len(rows)} have a result"
    return f"{len(rows)} cases, {accepted} with a result"


@cases.tag("slow")
def test_generated_patterns():
    return compare(generated_patterns)


@cases.tag("jvm")
def test_rules_of_tutorials():
    return compare(tutorial_rules)


@cases.tag("jvm")
def test_rules_in_variables():
    return compare(rules_in_variables)


@cases.tag("jvm")
def test_properties_and_variables():
    return compare(properties_texts)


@cases.tag("jvm")
def test_jaas_texts():
    return compare(jaas_texts)


if __name__ == "__main__":
    cases.main("cluster", globals(), [("--inputs", int, 1, "the seed of the generated inputs")])
