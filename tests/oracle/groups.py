"""Scenes of consumer groups."""
from pair import PARKED, Var
from world import I32, I64


def offsets(world):
    """Commits without members, and what is read back."""
    pair = world.pair
    group = world.pick("simple%d" % world.made, "simple%d" % world.made, "", "unused")
    for _ in range(world.rng.randint(1, 3)):
        pair.call(
            "OffsetCommit", world.version("OffsetCommit"), groupId=group,
            generationIdOrMemberEpoch=world.pick(-1, -1, -1, -1, -1, 0, 1, -5),
            memberId=world.pick("", "", "", "", "m"), retentionTimeMs=world.pick(-1, -1, 1000),
            groupInstanceId=world.pick(None, None, None, None, "i"), topics=world.some(
                lambda: world.named(world.topic(), partitions=world.some(lambda: {
                    "partitionIndex": world.partition(),
                    "committedOffset": world.pick(0, 5, 5, -1, -2, I64),
                    "committedLeaderEpoch": world.pick(-1, -1, 0, 5),
                    "committedMetadata": world.pick(None, "", "text", "x" * 4096, "x" * 4097)}))))
        read_offsets(world, group)
    if world.pick(0, 0, 1):
        pair.call("OffsetDelete", 0, groupId=group, topics=world.some(lambda: {
            "name": world.topic(), "partitions": world.some(lambda: {
                "partitionIndex": world.partition()})}))
        read_offsets(world, group)
    if world.pick(0, 0, 1):
        pair.call("DeleteGroups", world.version("DeleteGroups"),
                  groupsNames=world.pick([group], ["unused", "simple"], [], ["unknown"]))
        world.made += 1


def read_offsets(world, group):
    version = world.version("OffsetFetch")
    topics = world.some(lambda: world.named(world.topic(), partitionIndexes=world.pick(
        [0], [0, 1], [1, 0], [], [99], [-1])))
    if version > 1 and world.pick(0, 0, 1):
        topics = None
    groups = [{"groupId": group, "topics": topics, "memberEpoch": world.pick(-1, -1, -1, 0, 3),
               "memberId": world.pick(None, None, None, "", "m")}]
    if world.pick(0, 0, 0, 1):
        groups.append({"groupId": world.pick("unknown", group, ""), "topics": None})
    asked = {"groups": groups} if version >= 8 else {"groupId": group, "topics": topics}
    world.pair.call("OffsetFetch", version, requireStable=world.pick(True, False), **asked)


class Group:
    """Three members, a, b and c, that do what they like, right or wrong."""

    def __init__(self, world):
        world.made += 1
        self.world, self.pair = world, world.pair
        self.name, self.generation = "group%d" % world.made, 0
        self.parked, self.static = set(), {}
        self.leader, self.size = None, 0  # on Kafka
        self.has_arbitrary_leader = False

    # ---- what a request says, wrong now and then
    def member(self, who):
        return Var("%s:%s" % (self.name, who), "")

    def odd_member(self, who):
        return self.world.pick(*[self.member(who)] * 8, "", "strange")

    def odd_generation(self):
        now = self.generation
        return self.world.pick(*[now] * 8, now - 1, now + 1, -1)

    def send(self, who, api, static_from=99, **values):
        version = self.world.version(api)
        if version >= static_from:
            values["groupInstanceId"] = self.static.get(who)
        self.pair.send(who, api, version, **values)

    # ---- requests
    def join(self, who):
        pick = self.world.pick
        if pick(0, 0, 0, 0, 1):
            self.static[who] = "static-%s" % pick(who, who, "a")
        protocols = pick(*[["range"]] * 5, ["range", "other"], ["other", "range"], ["strange"], [])
        self.send(who, "JoinGroup", 5, groupId=pick(*[self.name] * 20, ""),
                  memberId=self.odd_member(who), sessionTimeoutMs=pick(*[30000] * 12, 5, I32),
                  rebalanceTimeoutMs=60000, protocolType=pick(*["consumer"] * 10, "connect", ""),
                  protocols=[{"name": name, "metadata": b"meta " + who.encode()}
                             for name in protocols])

    def sync(self, who):
        pick = self.world.pick
        self.send(who, "SyncGroup", 3, groupId=self.name, generationId=self.odd_generation(),
                  memberId=self.odd_member(who),
                  protocolType=pick("consumer", "consumer", "consumer", None, "x"),
                  protocolName=pick("range", "range", "range", None, "x"),
                  assignments=[{"memberId": self.member(name), "assignment": b"all"}
                               for name in "abc" if pick(1, 1, 0) or name == who])

    def heartbeat(self, who):
        self.send(who, "Heartbeat", 3, groupId=self.name, generationId=self.odd_generation(),
                  memberId=self.odd_member(who))

    def leave(self, who):
        pick = self.world.pick
        self.send(who, "LeaveGroup", groupId=self.name, memberId=self.odd_member(who), members=[
            {"memberId": self.odd_member(who),
             "groupInstanceId": pick(None, self.static.get(who), "static-a")}
            for _ in range(pick(1, 1, 1, 0, 2))])

    def commit(self, who):
        self.send(who, "OffsetCommit", 7, groupId=self.name, memberId=self.odd_member(who),
                  generationIdOrMemberEpoch=self.odd_generation(),
                  topics=[self.world.named("plain", partitions=[
                      {"partitionIndex": 0, "committedOffset": 3, "committedMetadata": ""}])])

    def delete(self, who):
        self.send(who, "DeleteGroups", groupsNames=[self.name])

    def delete_offset(self, who):
        self.send(who, "OffsetDelete", groupId=self.name, topics=[
            {"name": "plain", "partitions": [{"partitionIndex": 0}]}])

    # ---- answers
    def keep(self, who):
        def kept(side, answer):
            if answer["memberId"]:
                side.vars["%s:%s" % (self.name, who)] = answer["memberId"]
                side.learn("member " + who, answer["memberId"])
            if answer["errorCode"] == 0:
                self.generation = answer["generationId"]
                if side is self.pair.sides[0]:
                    self.leader = answer["leader"]
        return kept if self.pair.asked[who][0] == "JoinGroup" else None

    def take(self, who, wait_s):
        """The answer if there is one: a member that waits for the others has none yet."""
        if self.pair.take(who, wait_s, self.keep(who)) == PARKED:
            self.parked.add(who)
        else:
            self.parked.discard(who)

    def describe(self):
        """Both brokers have come to the same state when this returns."""
        kafka, _ = self.pair.call("DescribeGroups", 5, groups=[self.name])
        members = [one["memberId"] for one in kafka["groups"][0]["members"]]
        # Kafka replaces a leader that left with any member; its choice differs from run to run.
        self.has_arbitrary_leader = 1 < len(members) < self.size and self.leader not in members
        self.size = len(members)

    def step(self):
        who = self.world.pick(*sorted({*"aabc"} - self.parked), "a")
        if who in self.parked:
            return
        getattr(self, self.world.pick(*["join"] * 5, *["sync"] * 4, "heartbeat", "heartbeat",
                                      "leave", "commit", "delete", "delete_offset"))(who)
        self.take(who, 0.2)
        self.describe()
        if self.has_arbitrary_leader:
            return
        for other in sorted(self.parked):
            self.take(other, 0)


def group(world):
    one = Group(world)
    for _ in range(world.rng.randint(4, 25)):
        one.step()
        if one.has_arbitrary_leader:
            break
    for who in "abc":
        world.pair.drop(who)


def list_groups(world):
    """One group as it is listed and described; played before there are others."""
    pair, pick = world.pair, world.pick
    pair.call("OffsetCommit", 5, groupId="listed", generationIdOrMemberEpoch=-1, topics=[
        {"name": "plain", "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}])
    pair.call("ListGroups", world.version("ListGroups"), typesFilter=pick(
        [], [], ["classic"], ["Classic"], ["consumer"], ["x"], [""]), statesFilter=pick(
            [], [], ["Empty"], ["empty"], ["Stable"], ["x"], ["Dead"], [""],
            ["PreparingRebalance", "CompletingRebalance"], ["Assigning"]))
    pair.call("DescribeGroups", world.version("DescribeGroups"),
              includeAuthorizedOperations=pick(True, False), groups=pick(
                  ["listed"], ["unknown"], [""], [], ["listed", "listed"]))
