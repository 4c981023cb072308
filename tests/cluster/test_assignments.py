#!/usr/bin/env python3
"""Ottla's assignors beside Kafka's, on seeded histories of joins, restarts and departures.

Two programs answer the same kind of line, which has only numbers. A list starts with its length.
  ASSIGNOR STANDBYS STAGES MEMBERS, then TASKS IS_STATEFUL for each stage or topic, then for each
  member: INSTANCE ID [TOPIC] [active: STAGE PARTITION] [standby] [on disk: STAGE PARTITION OFFSET]
The answer has MEMBER ROLE STAGE PARTITION for each assigned task.
"""

import itertools
import os
import random
import subprocess
import sys
from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
from ottla import BUILD

OPTIONS = None
# The part of the stages that has state. That of a share group is on the brokers.
STATEFUL = {"streams": 0.6, "uniform": 1, "range": 1, "simple": 0}
ASSIGNORS = list(STATEFUL)
SEEDS = 200
STEPS = 8
ACTIVE, STANDBY = 0, 1
# Kafka Streams deletes the directory of a task that it no longer has after ten minutes.
STATE_KEPT_STEPS = 2


@dataclass
class Member:
    instance: int
    id: int
    topics: list
    tasks: tuple = field(default_factory=lambda: (set(), set()))


def listed(items):
    return [len(items), *itertools.chain.from_iterable(sorted(items))]


class Group:
    """One history. Its draws do not depend on the assignments, so both programs get the same."""

    def __init__(self, program, assignor, seed):
        self.program, self.assignor, self.draw = program, assignor, random.Random(seed)
        draw, is_streams = self.draw, assignor == "streams"
        width = draw.choice([1, 2, 3, 4, 6, 8, 12, 24, 50])
        self.stages = [
            (draw.choice([width, width, draw.randint(1, 30)]), draw.random() < STATEFUL[assignor])
            for _ in range(draw.randint(1, 5))
        ]
        self.standbys = draw.choice([0, 0, 1, 2]) if is_streams else 0
        self.threads = draw.choice([[1], [2], [4], [8], [1, 2, 4]]) if is_streams else [1]
        self.is_mixed = not is_streams and draw.random() < 0.3
        self.members, self.step = [], 0
        self.disks = {}  # for each instance, {task: the last step in which it had the task}

    def join(self, instance=None, old=None):
        draw, everything = self.draw, list(range(len(self.stages)))
        instance = draw.getrandbits(30) if instance is None else instance
        some = sorted(draw.sample(everything, draw.randint(1, len(everything))))
        topics = old[0].topics if old else some if self.is_mixed and self.members else everything
        for _ in range(len(old) if old else draw.choice(self.threads)):
            self.members.append(Member(instance, draw.randrange(10**8, 10**9), topics))
        self.disks.setdefault(instance, {})

    def leave(self, instance):
        old = [one for one in self.members if one.instance == instance]
        self.members = [one for one in self.members if one.instance != instance]
        return old

    def instances(self):
        return list(dict.fromkeys(one.instance for one in self.members))

    def play(self):
        """Yields the measures of each assignment."""
        draw = self.draw
        for _ in range(draw.randint(1, 5)):
            self.join()
        yield self.assign()
        for _ in range(STEPS):
            event = draw.choice(["join", "join", "leave", "roll", "restart"])
            others = self.instances()[1:]  # the first subscribes to every topic
            if event == "join" or not others:
                self.join()
            elif event == "restart":
                everyone = [(one, self.leave(one)) for one in self.instances()]
                for instance, old in everyone[:1] + draw.sample(everyone[1:], len(others)):
                    self.join(instance, old)
            else:
                instance = draw.choice(others)
                old = self.leave(instance)
                if event == "roll":
                    yield self.assign()
                    self.join(instance, old)
            yield self.assign()

    def state_of(self, instance):
        """{task: offset}"""
        kept = STATE_KEPT_STEPS if self.assignor == "streams" else -1
        return {task: at for task, at in self.disks[instance].items() if self.step - at <= kept}

    def ask(self):
        members = sorted(self.members, key=lambda one: one.id)
        words = [ASSIGNORS.index(self.assignor), self.standbys, len(self.stages), len(members)]
        words += [int(number) for stage in self.stages for number in stage]
        for one in members:
            state = [(*task, at) for task, at in self.state_of(one.instance).items()]
            words += [one.instance, one.id, len(one.topics), *one.topics]
            words += [*listed(one.tasks[ACTIVE]), *listed(one.tasks[STANDBY]), *listed(state)]
        print(*words, file=self.program.stdin, flush=True)
        answer = map(int, self.program.stdout.readline().split())
        for one in members:
            one.tasks = (set(), set())
        for index, role, stage, partition in itertools.batched(answer, 4, strict=True):
            members[index].tasks[role].add((stage, partition))

    def held(self, instance, role):
        return [
            task for one in self.members if one.instance == instance for task in one.tasks[role]
        ]

    def assign(self):
        instances = self.instances()
        warm = {one: {*self.state_of(one), *self.held(one, ACTIVE)} for one in instances}
        self.ask()
        self.step += 1
        self.check()
        measures = Counter()
        for instance, role in itertools.product(instances, (ACTIVE, STANDBY)):
            stateful = [task for task in self.held(instance, role) if self.stages[task[0]][1]]
            name = "standby tasks without state" if role else "tasks without state"
            measures[name] += len(set(stateful) - warm[instance])
            self.disks[instance] |= dict.fromkeys(stateful, self.step)
        measures["imbalance by instance"] = self.imbalance([ACTIVE], self.members)
        measures["imbalance with standby tasks"] = self.imbalance([ACTIVE, STANDBY], self.members)
        for stage in range(len(self.stages)):
            readers = [one for one in self.members if stage in one.topics]
            measures["imbalance by stage"] += self.imbalance([ACTIVE], readers, stage)
        return measures

    def imbalance(self, roles, members, stage=None):
        """The tasks by which instances are off their share, rounded up or down."""
        threads, loads = Counter(one.instance for one in members), Counter()
        for one, role in itertools.product(members, roles):
            loads[one.instance] += sum(stage in (None, task[0]) for task in one.tasks[role])
        shares = {one: loads.total() * threads[one] / len(members) for one in threads}
        return sum(int(abs(loads[one] - share) + 1e-9) for one, share in shares.items())

    def check(self):
        everything = {(s, p) for s, (count, _) in enumerate(self.stages) for p in range(count)}
        active = Counter(task for one in self.members for task in one.tasks[ACTIVE])
        assert set(active) == everything and (
            self.assignor == "simple" or active.total() == len(active)
        )
        copies = Counter()
        for instance in self.instances():
            tasks = self.held(instance, ACTIVE) + self.held(instance, STANDBY)
            assert len(set(tasks)) == len(tasks), "two copies on one instance"
            copies.update(self.held(instance, STANDBY))
        wanted = min(self.standbys, len(self.instances()) - 1)
        assert all(copies[task] == wanted * self.stages[task[0]][1] for task in everything)
        assert all(task[0] in one.topics for one in self.members for task in one.tasks[ACTIVE])


@contextmanager
def running(command):
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as program:
        yield program
        program.stdin.close()
        assert program.wait() == 0


def ours():
    return running([Path(BUILD, "tests/unit/broker/coordinator/group/assign")])


def groups(program, assignor, count=SEEDS):
    return (Group(program, assignor, OPTIONS.seed * SEEDS + seed) for seed in range(count))


def test_instances_get_their_shares_and_a_restart_restores_nothing():
    with ours() as program:
        for group in groups(program, "streams", 50):
            for measures in group.play():
                assert measures["imbalance by instance"] == measures["imbalance by stage"] == 0
                loads = [len(one.tasks[ACTIVE]) for one in group.members]
                assert max(loads) - min(loads) <= 1
            before = [one.tasks[ACTIVE] for one in group.members]
            group.assign()
            assert [one.tasks[ACTIVE] for one in group.members] == before
            for instance in reversed(group.instances()):
                group.join(instance, group.leave(instance))
            assert group.assign()["tasks without state"] == 0


def test_the_largest_topologies_get_an_assignment():
    with ours() as program:
        for stages, instances in (([(100000, True)], 2), ([(100, True), (100, False)] * 50, 300)):
            group = Group(program, "streams", 0)
            group.stages, group.standbys, group.threads = stages, 1, [1]
            for _ in range(2):
                for _ in range(instances // 2):
                    group.join()
                group.ask()
            loads = [len(one.tasks[ACTIVE]) for one in group.members]
            assert max(loads) - min(loads) <= 1 and sum(loads) == sum(n for n, _ in stages)


@cases.tag("slow", "jvm")
def test_no_total_is_worse_than_kafkas():
    source = str(Path(__file__).with_name("Assignments.java"))
    worse, report = [], []
    with ours() as ottla, running(kafka_peer.java_command(source)) as kafka:
        for assignor in ASSIGNORS:
            our, their = (
                sum((one for group in groups(program, assignor) for one in group.play()), Counter())
                for program in (ottla, kafka)
            )
            for name in sorted(our | their):
                report.append(f"{assignor}, {name}: {our[name]}, Kafka {their[name]}")
                worse += [report[-1]] * (our[name] > their[name])
    print(*report, sep="\n")
    assert not worse, worse


if __name__ == "__main__":
    cases.main("cluster", globals())
