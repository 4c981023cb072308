#!/usr/bin/env python3
"""The authorizer decides as Kafka's StandardAuthorizer does, on generated ACLs and requests.

Two programs read the same lines of tab-separated words, and print a number for each question:
  reset KEY=VALUE KEY=VALUE     a new authorizer without ACLs
  acl FIELDS                    adds an ACL
  ask USER HOST TYPE NAME       the allowed operations, as bits
  any USER HOST TYPE OPERATION  whether it is allowed on any resource of the type
  filter FIELDS                 the number of ACLs that the filter selects
Ottla's program also takes USER|GROUP|GROUP| for a user with groups.
"""

import os
import random
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
from acls import ALL, ALLOW, ANY, DENY, LITERAL, PREFIXED, TOPIC, USER
from ottla import BUILD

USERS = ("alice", "al", "bob", "CN=a,O=b", "ANONYMOUS", "*a", "\u00e5sa")
PRINCIPALS = (*("User:" + user for user in USERS), "User:*", "User:*", "Group:alice", "Us:")
CLIENTS = ("10.0.0.1", "10.0.0.129", "10.1.0.1", "::1", "2001:db8::7")
HOSTS = (
    *("*",) * 8,
    *("10.0.0.1", "10.0.0.12", "0:0:0:0:0:0:0:1", "localhost"),
    *("10.0.0.0/25", "10.0.0.0/16", "0.0.0.0/0", "2001:db8::/32", "::/127"),
)
OPERATIONS = range(ALL + 1, 16)
WORLDS, QUESTIONS = 1000, 100


def name(least=1):
    """Few letters, so that names are often equal or prefixes of each other. None begins with *
    and goes on: Kafka overlooks the wildcard's ACLs for such a name, even a Deny."""
    if random.random() < 0.1:
        return random.choice(("*", "*", "a*", "hard", "hardcode"))
    return "".join(random.choices("aab\u00e9", k=random.randint(least, 4)))


def world():
    kinds = random.sample(range(TOPIC, USER + 1), 2)
    operations = [*random.sample(OPERATIONS, 4), ALL]
    supers = " ; ".join("User:" + user for user in random.sample(USERS, random.choice((0, 0, 1))))
    is_open = random.choice(("true", "false"))
    yield "reset", f"super.users={supers}", f"allow.everyone.if.no.acl.found={is_open}"
    acls = {
        (
            random.choice(kinds),
            name(),
            random.choice((LITERAL, PREFIXED)),
            random.choice(PRINCIPALS),
            random.choice(HOSTS),
            random.choice(operations),
            random.choice((ALLOW, ALLOW, DENY)),
        )
        for _ in range(random.choice((0, 3, 10, 30, 100, 200)))
    }
    questions = [
        ("ask", random.choice(USERS), random.choice(CLIENTS), random.choice(kinds), name(0))
        for _ in range(QUESTIONS // 2)
    ]
    acls = sorted(acls)
    random.shuffle(acls)
    for half in (acls[::2], acls[1::2]):  # the same questions again show a stale cache
        yield from (("acl", *one) for one in half)
        yield from questions
    for question in questions[:20]:
        yield "any", *question[1:4], random.choice(operations[:-1])
    for one in acls[:20]:
        loose = (ANY, "(null)", random.randint(ANY, PREFIXED), "(null)", "(null)", ANY, ANY)
        yield "filter", *(random.choice(pair) for pair in zip(one, loose, strict=True))


def output_of(command, text):
    done = subprocess.run(command, input=text.encode(), stdout=subprocess.PIPE, check=True)
    return [int(line) for line in done.stdout.split()]


def decided(lines):
    text = "".join("\t".join(map(str, line)) + "\n" for line in lines)
    return output_of([Path(BUILD, "tests/unit/broker/acl_decide")], text)


def test_an_acl_for_a_users_group_counts_as_one_for_the_user():
    with_groups, renamed = [], []
    for _ in range(WORLDS // 10):
        groups = sorted({name() for _ in range(random.choice((1, 3, 20)))}, key=str.encode)
        user = "|".join(("me", *groups, ""))
        for line in world():
            own, other = list(line), list(line)
            if line[0] == "reset":
                group = name(3)
                own[1], other[1] = "super.users=Group:" + group, "super.users="
                other[1] += "User:me" * (group in groups)
            elif line[0] == "acl" and line[4] != "User:*":
                group = name()
                own[4] = "Group:" + group
                other[4] = "User:me" if group in (*groups, "*") else "User:other"
            elif line[0] in ("ask", "any"):
                own[1], other[1] = user, "me"
            if line[0] != "filter":
                with_groups.append(own)
                renamed.append(other)
    results = decided(with_groups)
    assert results == decided(renamed) and len(set(results)) > 20


@cases.tag("slow")
def test_decisions_equal_kafkas():
    lines = [line for _ in range(WORLDS) for line in world()]
    text = "".join("\t".join(map(str, line)) + "\n" for line in lines)
    ours = decided(lines)
    source = str(Path(__file__).with_name("AclDecisions.java"))
    kafkas = output_of(kafka_peer.java_command(source), text)
    questions = [line for line in lines if line[0] not in ("reset", "acl")]
    rows = list(zip(questions, ours, kafkas, strict=True))
    different = [row for row in rows if row[1] != row[2]]
    assert not different, f"{len(different)} differ; (case, Ottla, Kafka): {different[:5]}"
    partial = sum(row[0][0] == "ask" and row[1].bit_count() not in (0, 13) for row in rows)
    assert partial > WORLDS * QUESTIONS // 20, f"only {partial} cases allow some operations"
    return f"{len(rows)} cases, {partial} of which allow some operations but not all"


if __name__ == "__main__":
    cases.main("cluster", globals())
