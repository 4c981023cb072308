"""The differences that are known, each with its reason."""
import fnmatch
from collections import namedtuple

# API and path, Kafka's value and Ottla's (as repr), the scene's note; each a pattern as of file
# names, in which [[] is a bracket.
Known = namedtuple("Known", "where kafka ottla note reason")


def group(reason, *entries):
    """Entries with one reason; each is (where, kafka, ottla, note), the last ones optional."""
    return [Known(*entry, *["*"] * (4 - len(entry)), reason) for entry in entries]


def configs(*keys):
    return [("*.configs." + key,) for key in keys]


# Only deliberate differences belong here, each as narrow as its reason. Ottla rejects what Kafka
# accepts only where accepting would lose, repeat or expose data, and the reason says how.
KNOWN = [
    # ---- Features
    *group("Ottla has its own format level, one metadata version, and no eligible leader replicas.",
           ("ApiVersions.*Features*",)),
    *group("Without records, an empty list of aborted transactions and null say the same.",
           ("Fetch.*.abortedTransactions without records", "None", "[[]]"),
           ("Fetch.*.abortedTransactions without records", "[[]]", "None")),
    *group("Followers do not replicate with Fetch, so a replica id gives no other rights.",
           ("Fetch.*.errorCode", "*", "0", "v* fetch: replicaId = *")),
    *group("Versions 10 and 11 have the topic id in their schema. Ottla serves it; Kafka rejects "
           "the request.",
           ("Metadata.*", "*", "*", "v1[01] metadata_by_id*"),
           ("Metadata.*", "*", "*", "v1[01] metadata_by_name: *.topicId *"),
           ("Metadata.*", "*", "*", "v1[01] metadata_by_name: *.name *= None")),
    *group("Kafka throws an exception for a topic with neither name nor id.",
           ("Metadata.*", "*", "*", "v1[23] metadata_by_name: *.name *= None")),
    *group("Ottla creates a new topic before it responds, which saves the client a retry. After "
           "DeleteTopics it responds as Kafka does; see deleted_topic.",
           ("Metadata.topics[[]].errorCode", "3", "0", "v[0-3] metadata_*.name = 'unknown'")),
    *group("Some group ids map to another partition of __consumer_offsets than in Kafka, so "
           "another group's partition may be in the transaction on only one of them.",
           *[("TxnOffsetCommit.*.errorCode", *codes, "v* commit_offsets: groupId = 'unknown'")
             for codes in (("0", "48"), ("48", "0"))]),
    *group("After DeleteRecords up to the log end, Ottla frees the active segment at once. "
           "mutated_requests compares the size of a log with records.",
           ("DescribeLogDirs.*.partitionSize", "*", "0", "")),
    *group("A repartition topic keeps its partition count when its source topic grows, and the "
           "group goes on. Kafka stops the group until the topic is deleted.",
           *[(where, kafka, ottla, f"StreamsGroupHeartbeat: {change}, with a repartition topic")
             for change in ("added partitions", "a topic that is created again")
             for where, kafka, ottla in (
                 ("the settled member", "*'statuses': [[]2]*", "*'statuses': [[]]*"),
                 ("the group's state", "'NotReady'", "'Stable'"))]),

    # ---- Settings
    *group("Keys that only Ottla has.", *[
        ("*.configs." + key, "'ABSENT'") for key in (
            "ottla.*", "journal.*", "checkpoint.interval.ms", "cluster.id",
            "super.users", "allow.everyone.if.no.acl.found", "write.caching")]),
    *group("Kafka needs a controller listener and a node id, which a single Ottla does not.",
           *configs("controller.quorum.bootstrap.servers.*", "controller.listener.names.*",
                    "listeners.*value", "listener.security.protocol.map.*", "process.roles.*ource",
                    "node.id.synonyms.length")),
    *group("Each broker has its own directory.", *configs("log.dir.*value", "log.dirs.*value")),
    *group("A broker key gives a share group Kafka's isolation level.",
           *configs("share.isolation.level.configSource", "share.isolation.level.synonyms*")),
    *group("Ottla has no JMX.", *configs("metric.reporters.*value")),
    *group("Kafka stores a cluster default for its eligible leader replicas; Raft needs none.",
           ("*.configs.min.insync.replicas.configSource", "3", "5"),
           ("*.configs.min.insync.replicas.synonyms.length",),
           ("*.configs.min.insync.replicas", "*'configSource': 3*", "'ABSENT'")),
    *group("An internal key, set here so that Kafka applies retention at once.",
           ("*.configs.log.initial.task.delay.ms", "*", "'ABSENT'")),
    *group("Internal keys, set here so that Kafka assigns in the heartbeat.",
           ("*.configs.group.*.assignor.offload.enable", "*", "'ABSENT'")),
    *group("Kafka acknowledges a change to an unknown broker key, and changes nothing. If that "
           "is a mistyped key for retention or access, records are deleted or exposed.",
           ("IncrementalAlterConfigs.*.errorCode", "0", "42", "broker {'name': 'nope'*"),
           ("IncrementalAlterConfigs.*.errorCode", "0", "42", "v* alter_broker_configs: *.name *"),
           ("DescribeConfigs.*.configs.nope", "*", "'ABSENT'")),
    *group("Ottla reads these keys only at the start. An accepted change would leave a port or a "
           "login open that seems closed.", *[
        (f"DescribeConfigs.*.configs.{key}.readOnly", "False", "True")
        for key in ("listeners", "principal.builder.class", "sasl.*")]),
    *group("Kafka shows the value of an internal group key as it was sent, and any other parsed.",
           ("DescribeConfigs.*.assignor.offload.enable.*value", "'FALSE'", "'false'"),
           ("DescribeConfigs.*.streams.*value", "' +050000 '", "'50000'")),
    *group("CreateTopics reports the parsed value, as DescribeConfigs does on both brokers.",
           ("CreateTopics.echoed value",)),
    *group("Harmless values that release 0.1.0 accepts, and may have stored: appending nothing to "
           "a list, and a throttled replica that matches no partition.",
           ("IncrementalAlterConfigs.*.errorCode", "40", "0", "cleanup.policy=, operation 2"),
           ("CreateTopics.errorCode", "40", "0", "*.throttled.replicas=-1:1")),
    *group("With NaN nothing is ever compacted, so the values of deleted keys stay readable.",
           ("CreateTopics.errorCode", "0", "40", "min.cleanable.dirty.ratio=NaN")),

    # ---- Fetch and ListOffsets
    *group("Kafka reads one segment at a time, so under a tight limit another partition may get "
           "the room. fetch_max_bytes compares the limits exactly.",
           ("Fetch.*.batches.length", "*", "*", "little room")),
    *group("Kafka throws an exception. Ottla reads a negative limit as 0; an unknown isolation "
           "level is read_uncommitted; an unused session id is not looked at.",
           ("Fetch*.errorCode", "-1", "0", "v* fetch: *axBytes *= -*"),
           ("Fetch.errorCode", "-1", "0", "v* fetch: sessionId = *"),
           ("*.errorCode", "-1", "0", "*: isolationLevel = *")),
    *group("A fetch session without partitions would only take a place in the cache.",
           ("Fetch.sessionId", "*", "0", "v* fetch: topics = *")),
    *group("Every negative leader epoch means none, not only -1.",
           ("*.errorCode", "74", "0", "*.currentLeaderEpoch = -2"),
           ("OffsetForLeaderEpoch.*", "*", "-1", "*.leaderEpoch = -2")),
    *group("A log without timestamps has no record with the largest one; Kafka names the first.",
           *[("ListOffsets.*." + field, "0", "-1", note) for field in ("offset", "leaderEpoch")
             for note in ("*records have none to *", "*right, negative to *")]),

    # ---- Responses that fail on both brokers
    *group("A batch is rejected before it reaches the partition's shard. Clients use this field "
           "only with UNKNOWN_PRODUCER_ID.", ("Produce.*.logStartOffset", "*", "-1")),
    *group("The request has two faults, and each broker reports another.",
           ("Produce.*.errorCode", "87", "17"), ("AlterReplicaLogDirs.*.errorCode", "17", "57")),
    *group("Fields beside the same error code that no client reads.",
           ("Metadata.*.topicAuthorizedOperations", "3576", "-2147483648"),
           ("Produce.*.recordErrors.length", "*", "[[]]", "append time to append"),
           ("DescribeCluster.endpointType", "1", "*", "*endpointType = *"),
           ("ElectLeaders.replicaElectionResults.length", "*", "[[]]", "*electionType = *")),

    # ---- One entry of a request given twice, or beside an invalid one
    *group("Ottla carries out each entry and responds to each; Kafka drops all but the last.",
           ("Produce.*.partitionResponses.length", "*", "*", "v* produce: * twice"),
           ("Fetch.*.partitions.length", "*", "*", "v* fetch: * in a second element = *"),
           ("DeleteRecords.*.partitions*", "*", "*", "*.offset in a second element = *")),
    *group("A resource is described once, which bounds the response.",
           ("DescribeConfigs.results.length", "*", "*", "*Keys in a second element = *")),
    *group("An invalid entry fails alone in Ottla and fails the whole request in Kafka.",
           ("DescribeConfigs.*.errorCode", "42", "0", "*resourceType in a second element = *")),
    *group("A topic that is named twice is never deleted, even if one entry is invalid, because "
           "its records would be lost by a request that may mean another topic.",
           ("DeleteTopics.*.errorCode", "0", "42", "*_by_id: *.name in a second element = *")),

    # ---- Consumer groups
    *group("A rejected request creates no consumer group in Ottla, and an empty one in Kafka.",
           ("DescribeGroups.*.groupState", "'Empty'", "'Dead'"),
           ("DeleteGroups.*.errorCode", "0", "69"), ("OffsetDelete.errorCode", "0", "69"),
           ("OffsetCommit.*.errorCode", "25", "69"), ("OffsetCommit.*.errorCode", "25", "22")),
    *group("The protocol with the empty name is reported by that name, not as none.",
           ("JoinGroup.protocolName", "None", "''", "v* join_group: protocols.0.name = *")),

    *group("Ottla asks for early heartbeats while a change is pending, so that it ends sooner.",
           ("*GroupHeartbeat.heartbeatIntervalMs", "5000", "100")),
    *group("Each broker generates a random id for a member that has none.",
           ("ConsumerGroupHeartbeat.memberId", "*", "*", "v0 join_*: memberId = *")),
    *group("Ottla resolves a pattern in the heartbeat; Kafka does it afterwards.",
           ("ConsumerGroupHeartbeat.memberEpoch", "2", "3", "*: subscribedTopicRegex = *")),
    *group("The rack and the rebalance timeout play no part in a task assignment, so Ottla does "
           "not compute a new one.",
           *[("StreamsGroupHeartbeat.memberEpoch", "3", "2", f"v* steady_*: {field} = *")
             for field in ("rackId", "rebalanceTimeoutMs")]),
    *group("Members only compare this epoch with the last one that they got.",
           ("StreamsGroupHeartbeat.endpointInformationEpoch",)),

    # ---- Share groups
    *group("Kafka stores state batches that no broker writes: negative or reversed offsets, unknown "
           "states, negative delivery counts. Jobs would then be dropped or repeated.",
           ("WriteShareGroupState.*.errorCode", "0", "42", "v* WriteShareGroupState: *Batches.0.*")),
    *group("Kafka throws an exception. Ottla responds for each partition, or names the fault.",
           ("DescribeShareGroupOffsets.*.errorCode", "-1", "0", "v* describe_share_offsets: *"),
           ("AlterShareGroupOffsets.errorCode", "-1", "0", "*.partitionIndex *= -*"),
           ("ShareFetch.errorCode", "-1", "0", "v* share_fetch: * twice"),
           ("ShareFetch.errorCode", "-1", "42", "*: shareAcquireMode = *"),
           ("ShareFetch.*.errorCode", "-1", "0", "*: maxBytes = -*"),
           ("ShareFetch.responses*", "*", "*", "v* share_fetch: max[BR]* = -*")),
    *group("A partition that is named twice has its lag in the first entry only.",
           ("DescribeShareGroupOffsets.*.lag", "*", "-1", "v1 describe_share_offsets: * twice")),
    *group("Without a wait, Kafka responds before it has loaded the share partition.",
           *[("ShareFetch.responses.length", "[[]]", "*", "v* share_fetch: maxWaitMs = " + value)
             for value in ("-*", "0", "1", "default")]),
    *group("A new share session lists its partitions, without records, also if a limit is 0.",
           *[("ShareFetch.responses.length", "[[]]", "*", "v* share_fetch: max[BR]* = " + value)
             for value in ("0", "default")]),
    *group("Kafka reports two ranges from one offset if the batch size is not positive.",
           ("ShareFetch.*.acquiredRecords.length", "*", "*", "v* share_fetch: batchSize = *")),
    *group("Kafka applies overlapping acknowledgements and a negative offset. They could complete "
           "a job that its member has released, or has never named.",
           *[("Share*.*rrorCode", "0", "42", "v* share_*acknowledge: " + change)
             for change in ("* twice", "*.firstOffset = -1")]),
    *group("A partition without acknowledgements gets a result too, which clients ignore.",
           ("ShareAcknowledge.responses.length", "[[]]", "*"),
           ("ShareFetch.responses.length", "[[]]", "*", "*.acknowledgementBatches *= [[]]")),
    *group("Both errors make the client open a new share session.",
           ("Share*.errorCode", "123", "122", "*acknowledge: groupId = ''")),
    *group("Ottla responds to each entry of a partition that is named twice; Kafka to one.",
           ("*ShareGroupState*.length", "*", "*", "* in a second element = *")),

    # ---- Transactions
    *group("InitProducerId with a wrong epoch is fenced and changes nothing. Kafka first aborts "
           "the open transaction, and so loses the records of the producer with the right epoch.",
           *[(*entry, note) for note in (
               "*, after * add: InitProducerId, epoch ?[12]",
               "*, after * write: InitProducerId, epoch ?[12]",
               "v[3-5] InitProducerId after * write, epoch -2") for entry in (
                   ("InitProducerId.errorCode", "0", "90"),
                   ("DescribeTransactions.*.transactionState", "*", "'Ongoing'"),
                   ("DescribeTransactions.*.transactionStartTimeMs", "-1", "'NOW'"),
                   ("DescribeTransactions.*.producerEpoch", "*", "*"),
                   ("DescribeTransactions.*.topics.length", "[[]]", "*"),
                   ("Fetch.*.partitions[[]].*", "*", "*"))]),
    *group("A commit after the coordinator's abort is PRODUCER_FENCED, from which applications "
           "recover. Clients treat Kafka's INVALID_TXN_STATE as their own bug.",
           *[("EndTxn.errorCode", "48", "90", f"generation 2, * {step}: EndTxn commit, epoch -1")
             for step in ("abort", "timeout")]),
    *group("A retry of InitProducerId with the exhausted producer id gets the same response.",
           ("InitProducerId.errorCode", "90", "0", "generation 2, last epoch, retries")),
    *group("Ottla rejects an invalid batch before it verifies the partition or adds it to the "
           "transaction.",
           *[(*entry, "generation ?, after *: " + case)
             for case, error in (("internal topic", "17"), ("control batch", "87")) for entry in (
                 ("Produce.*.errorCode", "120", error),
                 ("DescribeTransactions.*.transactionState", "'Ongoing'", "'CompleteCommit'"),
                 ("DescribeTransactions.*.topics.length", "*", "*"))]),
    *group("Ottla responds to each entry; Kafka merges those of a producer and omits empty ones.",
           ("WriteTxnMarkers.markers.length",), ("WriteTxnMarkers.markers[[]].topics.length",),
           ("WriteTxnMarkers.*.errorCode", "-1", "0", "*.producerId in a second element = -1"),
           ("AddPartitionsToTxn.*.topicResults.length", "*", "*", "*.topics in a second *")),
    *group("A marker with a negative producer id or epoch is rejected; Kafka writes some, and "
           "throws an exception for others. A consumer could take it for the end of a "
           "transaction, and drop or show the wrong records.",
           ("WriteTxnMarkers.*.errorCode", "*", "[!0]*", "*: markers.0.producer* = -*")),
    *group("Only transaction version 2 changes the rules for a marker; Kafka throws for -1.",
           ("WriteTxnMarkers.*.errorCode", "-1", "0", "*.transactionVersion = -1")),

    # ---- Batches
    *group("With CreateTime the protocol asks for -1, also for a batch that was sent again.",
           ("Produce.*.logAppendTimeMs", "'NOW'", "-1", "epoch, sequence, count: *"),
           ("Produce.*.logAppendTimeMs", "'NOW'", "-1", "generation ?, * write*: sequence 0")),
    *group("Kafka's codec throws an exception (UNKNOWN_SERVER_ERROR); Ottla names the fault.",
           *[("Produce.*.errorCode", "-1", "87", note) for note in (
               "codec * to *", "* framing: *", "* content: *")]),
    *group("The same bytes can never succeed, so the error is not the retriable CORRUPT_MESSAGE.",
           ("Produce.*.errorCode", "2", "87", "length * to *"),
           ("Produce.*.errorCode", "2", "87", "magic * to *")),
    *group("Kafka acknowledges bytes after the last batch, and so loses the records in them.",
           ("Produce.*.errorCode", "*", "87", "trailing to *"),
           ("Produce.*.recordErrors.length", "*", "[[]]", "trailing to compact")),
    *group("Kafka stores these, and consumers then get wrong offsets or cannot read on.",
           *[("Produce.*.errorCode", "0", "87", note) for note in (
               "none content: offset deltas *", "* content: record length *",
               "* content: value length -2 to *")]),
    *group("Kafka's reader stops at the last record and stores the rest unchecked, which a "
           "stricter consumer may fail on. It then gets none of the records behind.",
           *[("Produce.*.errorCode", "0", "87", note) for note in (
               "* framing: garbage after the stream to *", "lz4 framing: second stream *",
               "lz4 framing: wrong content checksum to *")]),
    *group("Kafka rebuilds the records that it recompresses. Ottla keeps their bytes, so wrong "
           "offset deltas would make consumers skip or repeat records.",
           ("Produce.*.errorCode", "0", "87", "* content: offset deltas * to recompressed"),
           ("Fetch.*.batches[[]].*", "*", "*", "* header key not UTF-8 to recompressed")),
    *group("Kafka fails to recompress negative timestamps, which it accepts otherwise.",
           ("Produce.*.errorCode", "-1", "0", "*right, negative to recompressed")),
]


def is_known(where, kafka, ottla, note):
    """Whether somebody gave a reason for it; `where` is the API and the path."""
    return any(all(map(fnmatch.fnmatchcase, (where, repr(kafka), repr(ottla), note), one))
               for one in KNOWN)
