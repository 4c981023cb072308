"""The steps of an operator who looks after one broker. Each checks its result against the model."""

import itertools
import json
import random
import time
from base64 import urlsafe_b64encode
from contextlib import ExitStack
from copy import deepcopy

import delayed
from client import batch, until
from commands import run_ottla
from mirroring import Mirror, commit
from operator_model import Backup, Model, Topic, check_records
from tiering import LATEST_TIERED, TIERED, Log, copy_disks, metric, single

DAY_MS = 86400000
TOPICS = {
    "orders": {"partitions": 2},
    "events": TIERED,
    "timers": {"ottla_delayed_delivery_enable": "true"},
}
SETTINGS = {
    "ottla.shards": 1,
    "ottla.remote.object.bytes": 2000,
    "ottla.remote.sweep.interval.ms": 500,
    "ottla.remote.delete.grace.ms": DAY_MS,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 100,
    "offsets.topic.num.partitions": 1,
}
STEPS = {
    "produce": 5,
    "back_up": 3,
    "restore": 4,
    "drill": 2,
    "snapshot": 2,
    "delete_topic": 2,
    "change_default": 1,
    "lose_object": 2,
    "promote": 1,
}


def run(cluster, *words):
    """(the JSON result, or None after a failure; the error output)"""
    done = run_ottla(*words, "--json", "-b", cluster.bootstrap, status=None)
    print(f"  ottla {' '.join(words)}: status {done.returncode} {done.stderr.strip()}")
    assert done.returncode in (0, 1), done
    return None if done.returncode else json.loads(done.stdout), done.stderr


def must(cluster, *words):
    result, report = run(cluster, *words)
    assert result is not None, report
    return result


def retention_of(cluster, name):
    return cluster.configs(2, name, ["retention.ms"])["retention.ms"]


def id_of(cluster, name):
    return urlsafe_b64encode(cluster.metadata(1, [name])["topics"][0]["topicId"]).decode()[:22]


def offset_of(cluster, name):
    def fetch():
        client.find_coordinator("g")
        offset, error = client.committed("g", [(name, 0)])[name, 0]
        return error == 0 and [offset]

    with cluster.connect() as client:
        return until("the group's offset", fetch)[0]


def check_topic(cluster, name, topic, report, new_name=None):
    """Returns the topic's records."""
    logs, new_name = [], new_name or name
    for partition, expected in enumerate(topic.logs):
        found = Log(cluster, new_name, partition).read()
        check_records(f"{name}-{partition}", expected, found, report)
        logs.append(dict(found))
    now, before = int(retention_of(cluster, new_name)), int(topic.retention_ms)
    assert now == -1 or now >= before >= 0, f"{name} has a shorter retention"
    if topic.waiting and f"{name}-0: the delayed" not in report and f"{name}-0: all" not in report:
        delayed.wait_waiting(cluster, new_name, topic.waiting)
    return logs


def start_copy(copy):
    copy.start_all()
    result, report = run(copy, "backup", "create")
    assert result is None and "ottla backup adopt" in report, "the copy has used the store"


class Operator(ExitStack):
    """`store` has `settings`, `segments()` and `damage(name, removes)`."""

    def __init__(self, seed, store):
        super().__init__()
        self.draw, self.store, self.model = random.Random(seed), store, Model()
        self.serial, self.saved, self.names = itertools.count(1), None, set()
        self.settings = SETTINGS | store.settings
        self.live = single(self.settings | {"log.retention.hours": -1})

    def play(self, count):
        self.enter_context(self.live)
        drawn = self.draw.choices(list(STEPS), list(STEPS.values()), k=count)
        for step in ["produce", "produce", "back_up", *drawn, "restore"]:
            print(step)
            getattr(self, step)()
        self.check_live()

    def topics_now(self):
        topics = deepcopy(self.model.topics)
        for name, topic in topics.items():
            topic.retention_ms = retention_of(self.live, name)
        return topics

    def readable(self):
        """A tiered topic that has lost an object is not."""
        lost = self.model.damaged & {"events"}
        return {name: topic for name, topic in self.topics_now().items() if name not in lost}

    def check_live(self):
        for name, topic in self.readable().items():
            check_topic(self.live, name, topic, "")

    def append(self, cluster, name, topic):
        """The records are older than the default retention."""
        for _ in range(self.draw.randint(3, 9)):
            partition = self.draw.randrange(len(topic.logs))
            values = [b"%060d" % next(self.serial) for _ in range(5)]
            data = batch(values, timestamp_ms=int(time.time() * 1000) - 30 * DAY_MS)
            topic.logs[partition].update(enumerate(values, cluster.produce(name, partition, data)))

    def add_topic(self, name, topic):
        self.model.recreated |= self.names & {name}
        self.names.add(name)
        self.model.topics[name] = topic

    def produce(self, name=None):
        name = name or self.draw.choice(list(TOPICS))
        if name not in self.model.topics:
            self.live.create_topic(name, **TOPICS[name])
            logs = [{} for _ in range(TOPICS[name].get("partitions", 1))]
            self.add_topic(name, Topic(next(self.serial), id_of(self.live, name), logs))
        topic = self.model.topics[name]
        self.append(self.live, name, topic)
        topic.offset = self.draw.choice([0, *topic.logs[0]])
        with self.live.connect() as client:
            commit(client, "g", name, topic.offset)
        if name == "timers":
            data = delayed.batch([(b"tomorrow", delayed.after(DAY_MS))])
            assert delayed.produce(self.live, name, data)["errorCode"] == 0
            topic.waiting += 1

    def back_up(self, command="create"):
        """The disk has all records but the tiered ones, so only those can be lost."""
        result, report = run(self.live, "backup", command)
        if result is None:
            Model(damaged=self.model.damaged & {"events"}).check_losses(report)
            result = must(self.live, "backup", "list")[-1]
            assert result["state"] == "partial", result
        self.model.backups.append(Backup(result["name"], self.model.writer, self.topics_now()))

    def change_default(self):
        days = self.draw.choice([60, 365, 3650])
        if self.draw.random() < 0.5:
            self.live.alter_configs(4, "", {"log.retention.ms": str(days * DAY_MS)})
        else:
            self.live[1].overrides["log.retention.hours"] = days * 24
            self.live.kill(1)
            self.live.start(1)

    def lose_object(self):
        name = self.draw.choice(sorted(self.names))
        place, removes, verifies = (self.draw.random() for _ in range(3))
        objects = [one for one in self.store.segments() if f"/topics/{name}-" in one]
        if objects:
            print(f"  {objects[int(place * len(objects))]}, removed: {removes < 0.6}")
            self.store.damage(objects[int(place * len(objects))], removes < 0.6)
            self.model.damaged.add(name)
        if verifies < 0.5:
            result, report = run(self.live, "backup", "verify")
            if result is None:
                self.model.check_losses(report)
            self.back_up()
            result, report = run(self.live, "backup", "verify")
            if result is None:
                Model(damaged=self.model.damaged & {"events"}).check_losses(report)

    def run_restore(self, name, new_name, words, choice):
        """Follows the advice of each failure. Returns the result, its report, and whether the
        command has asked for the choice."""
        words = ["restore", name, "--as", new_name, *words]
        result, report = run(self.live, *words)
        has_asked = result is None and "name one" in report
        if has_asked:
            words += choice(report)
            result, report = run(self.live, *words)
        if result is None:
            self.model.check_losses(report.replace(f"{new_name}-", f"{name}-"))
            result, report = run(self.live, *words, "--accept-loss")
        assert result is not None, report
        return result, report.replace(f"{new_name}-", f"{name}-"), has_asked

    def restore(self):
        model = self.model
        name = self.draw.choice([one for one in TOPICS if model.having(one)])
        chosen = self.draw.choice(model.having(name))
        is_named, has_offsets = (self.draw.random() < 0.3 for _ in range(2))
        new_name = f"copy{next(self.serial)}" if name in model.topics else name
        naming = ["--backup", chosen.name]
        words = naming * is_named + ["--group-offsets"] * has_offsets
        result, report, has_asked = self.run_restore(name, new_name, words, lambda _: naming)
        assert not has_asked or (model.may_ask(name) and not is_named), "the choice was clear"
        backup = chosen if is_named or has_asked else model.default_for(name)
        assert backup and result["backup"] == backup.name, f"the restore has guessed {result}"
        old = backup.topics[name]
        logs = check_topic(self.live, name, old, report, new_name)
        offset = offset_of(self.live, new_name)
        expected = old.offset if has_offsets or new_name == name else -1
        assert offset == expected, (offset, old.offset)
        if new_name == name and "the delayed" not in report:
            self.add_topic(
                name, Topic(old.origin, id_of(self.live, name), logs, "", offset, old.waiting)
            )
        else:
            self.drop(new_name)

    def drop(self, name):
        must(self.live, "topic", "delete", name, "--yes")
        until("the offset is deleted", lambda: offset_of(self.live, name) == -1)

    def last_upload(self):
        """The last tiered offset, or -1 if there is none that a restore must reach."""
        if "events" not in self.readable():
            return -1
        until("the uploads", lambda: metric(self.live, "ottla_remote_backlog_bytes") == 0)
        return Log(self.live, "events").offset(LATEST_TIERED)

    def check_last_upload(self, topic, uploaded, *words):
        def folder(report):
            own = next(one for one in must(self.live, "backup", "list") if one["this_cluster"])
            path = f"{own['folder']}topics/events-{topic.id}/"
            assert path in report, report
            return ["--folder", path]

        self.run_restore("events", "uploads", ["--last-upload", *words], folder)
        found = Log(self.live, "uploads").read()
        last = max([uploaded, *dict(found)])
        expected = {offset: value for offset, value in topic.logs[0].items() if offset <= last}
        check_records("events-0", expected, found, "")
        self.drop("uploads")

    def delete_topic(self):
        """A tiered topic must come back up to its last upload. A client may create it again."""
        name = self.draw.choice(list(TOPICS))
        self.produce(name)
        uploaded = self.last_upload() if name == "events" else -1
        self.drop(name)
        topic = self.model.topics.pop(name)
        if uploaded >= 0:
            self.check_last_upload(topic, uploaded)
        if self.draw.random() < 0.4:
            self.produce(name)
            self.back_up()

    def start_drill(self, drill, chosen):
        """Follows the advice in the log. Returns the backup that must have been restored."""
        settings, backup = drill[1].overrides, self.model.backups[-1]
        is_forked = len({one.writer for one in self.model.backups}) > 1

        def outcome():
            texts = ("The restore is complete", "name one", "accept.loss", "accept-loss")
            return next((text for text in texts if text in drill[1].log()[seen:]), None)

        for _ in range(3):
            seen = len(drill[1].log()) if drill[1].process else 0
            drill[1].stop()
            drill.start(1, wait=False)
            text = until("the drill's restore", outcome)
            if text == "name one":
                assert is_forked, drill[1].log()
                backup, settings["ottla.restore.backup"] = chosen, chosen.name
            elif text.startswith("accept") and "ottla.restore.accept.loss" not in settings:
                self.model.check_losses(drill[1].log())
                settings["ottla.restore.accept.loss"] = "true"
            else:
                break
        drill[1].wait_ready()
        until("the drill's topics", lambda: not must(drill, "backup", "status")["restores"])
        assert not is_forked or "ottla.restore.backup" in settings, "the drill has guessed"
        return backup

    def drill(self):
        """A cluster with default settings is restored, and may back up into the same store."""
        drill = single(self.settings | {"ottla.restore.url": self.settings["ottla.remote.url"]})
        self.push(drill)
        backup = self.start_drill(drill, self.draw.choice(self.model.backups))
        topics = deepcopy(backup.topics)
        for name, topic in topics.items():
            topic.logs = check_topic(drill, name, topic, drill[1].log())
            assert offset_of(drill, name) == topic.offset
            self.append(drill, name, topic)
        if self.draw.random() < 0.7 and ": the delayed" not in drill[1].log():
            name = must(drill, "backup", "create")["name"]
            self.model.backups.append(Backup(name, next(self.serial), topics))
        drill.stop(1)

    def snapshot(self):
        """Takes one, or starts the last one: beside the broker, or in its place."""
        if self.saved is None:
            self.saved = self.push(copy_disks(self.live)), deepcopy(self.model.topics)
            self.produce()
            self.back_up()
            if self.draw.random() < 0.5:
                return
        (copy, topics), self.saved = self.saved, None
        if self.draw.random() < 0.7:
            self.roll_back(copy, topics)
        else:
            start_copy(copy)
            copy.stop(1)
        self.check_live()

    def roll_back(self, copy, topics):
        """The uploads of the abandoned history can be restored before the adoption."""
        self.produce("events")
        self.back_up()
        self.produce("events")
        old, uploaded, backup = (
            self.model.topics["events"],
            self.last_upload(),
            self.model.backups[-1],
        )
        self.live.kill(1)
        start_copy(copy)
        self.live, self.model.topics, self.model.writer = copy, topics, next(self.serial)
        for _ in range(self.draw.randrange(5)):
            self.produce("events")
        result, report = run(copy, "restore", "events", "--as", "guessed")
        assert result is None and "name one" in report, "the restore has guessed"
        if uploaded >= 0:
            self.check_last_upload(old, uploaded, "--backup", backup.name)
        self.back_up("adopt")

    def promote(self):
        topics = self.readable()
        if not topics:
            return
        with single(SETTINGS | {"remote.log.storage.system.enable": "false"}) as standby:
            mirror = Mirror(standby[1]).create(self.live[1], "--topics", "|".join(topics))
            mirror.wait("the topics", lambda status: len(status["topics"]) == len(topics))
            must(standby, "mirror", "promote", mirror.name)
            for name, topic in topics.items():
                check_topic(standby, name, topic, "")
                assert offset_of(standby, name) == topic.offset
                self.append(standby, name, topic)
