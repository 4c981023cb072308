/* An error affects clients now or within hours, and a warning at the next failure. The figures come
 * from the network, so they are compared as doubles, which cannot overflow. */
#include "client/admin/doctor/findings.h"

#include <assert.h>
#include <string.h>

#include "client/admin/doctor/sync_times.h"

#define HOUR_MS 3600000.0
#define DAY_MS (24 * HOUR_MS)

enum {
    NAMED_TOPICS = 5,
    DISK_WARNING_PERCENT = 85,
    DISK_ERROR_PERCENT = 95,
    LIMITING_SYNC_MS = 1,
    LIMITING_BUSY_PERCENT = 60,
    SLOW_SYNC_MS = 50,
    HELD_LEVEL_WARNING_DAYS = 7,
};

struct exam {
    struct arena *arena;
    const struct cluster_facts *facts;
    const struct broker_facts *broker; /* the subject of new findings; null: the cluster */
    struct findings found;
};

static void report(struct exam *exam, enum severity severity, const char *check,
                   const char *problem, const char *remedy)
{
    struct finding *same = NULL;
    assert(severity < SEVERITY_COUNT && problem[0] != '\0' && remedy[0] != '\0');
    assert(strstr(PROBLEM_CHECKS, check) != NULL);
    EACH(finding, exam->found) {
        same = finding->severity == severity && strcmp(finding->problem, problem) == 0 ? finding
                                                                                       : same;
    }
    if (same == NULL) {
        same = ARRAY_PUSH(exam->arena, exam->found);
        *same = (struct finding){severity, check, problem, remedy};
    }
    if (exam->broker != NULL && !ints_contain(same->brokers, exam->broker->node.id)) {
        ints_add(exam->arena, &same->brokers, exam->broker->node.id);
    }
}

static const char *span_of(const struct exam *exam, double ms)
{
    return ms >= 2 * DAY_MS    ? text_format(exam->arena, "%.0f days", ms / DAY_MS)
           : ms >= 2 * HOUR_MS ? text_format(exam->arena, "%.0f hours", ms / HOUR_MS)
                               : text_format(exam->arena, "%.0f min", ms / 60000);
}

/* Brokers ------------------------------------------------------------------------------------- */

static void check_address(struct exam *exam)
{
    const struct node_info *node = &exam->broker->node;
    const char *address = text_format(exam->arena, "%s:%d", node->address.host, node->address.port);
    assert(!node->is_fenced);
    if (exam->broker->leads_elsewhere) {
        report(exam, SEVERITY_ERROR, "address",
               text_format(exam->arena,
                           "The advertised address %s leads to another cluster, so this broker was "
                           "not checked.",
                           address),
               "Before a switch that is as it should be, but operators need a listener that "
               "advertises this cluster's own addresses. See docs/reference/mirror.md.");
    } else if (exam->broker->unreachable != NULL) {
        report(
            exam, SEVERITY_ERROR, "address",
            text_format(
                exam->arena,
                "The advertised address %s cannot be reached, so this broker was not checked. %s",
                address, exam->broker->unreachable),
            "If the broker runs, set advertised.listeners to an address that clients can resolve "
            "and reach, and open or publish that port.");
    }
    EACH(other, exam->facts->brokers) {
        if (other != exam->broker && !other->node.is_fenced &&
            other->node.address.port == node->address.port &&
            strcmp(other->node.address.host, node->address.host) == 0) {
            report(exam, SEVERITY_ERROR, "address",
                   text_format(exam->arena, "Several brokers advertise %s.", address),
                   "Give each broker its own address in advertised.listeners. Only the bootstrap "
                   "address may be shared.");
        }
    }
}

static void check_listener(struct exam *exam,
                           const struct describe_load_response_listener *listener)
{
    struct arena *arena = exam->arena;
    const char *name = text_of(arena, listener->name);
    const char *remedy = text_starts_with(name, "ottla.")
                             ? "Set ottla.http.listener.name to a SASL_SSL listener, or bind the "
                               "port to 127.0.0.1. See docs/guide/monitor.md."
                         : text_starts_with(name, "MQTT_")
                             ? "Use tls:// or wss://, and set ottla.mqtt.listener.name to a "
                               "listener with a login. See docs/guide/mqtt.md."
                             : "Use SASL_SSL, or SSL with ssl.client.auth=required, unless only "
                               "trusted machines can reach the port. See docs/guide/secure.md.";
    if (!listener->is_loopback && !(listener->has_login && listener->has_tls)) {
        report(exam, SEVERITY_WARNING, "listener",
               text_format(arena, "Listener %s accepts connections from the network without %s.",
                           name,
                           listener->has_login ? "TLS"
                           : listener->has_tls ? "a login"
                                               : "a login or TLS"),
               remedy);
    }
    if (!listener->is_loopback && listener->advertises_loopback) {
        report(exam, SEVERITY_WARNING, "address",
               text_format(arena,
                           "Listener %s advertises a loopback address, which clients on other "
                           "machines or in other containers cannot use.",
                           name),
               "Set advertised.listeners to a name that those clients can reach.");
    }
}

/* For Apache Kafka, which has no live findings. */
static void check_directory(struct exam *exam, const struct log_dir_info *dir)
{
    if (dir->error_code != KAFKA_NONE) {
        report(exam, SEVERITY_ERROR, "disk",
               text_format(exam->arena, "The data directory %s is offline.", dir->path),
               "The broker's log has the cause. Repair or replace the disk, and restart the "
               "broker. See docs/reference/disks.md#data-directories.");
    } else if (dir->total_bytes > 0 && dir->usable_bytes >= 0) {
        double percent = 100 - 100 * (double)dir->usable_bytes / (double)dir->total_bytes;
        if (percent >= DISK_WARNING_PERCENT) {
            report(exam, percent >= DISK_ERROR_PERCENT ? SEVERITY_ERROR : SEVERITY_WARNING, "disk",
                   text_format(exam->arena, "The file system of %s is %.0f %% full.", dir->path,
                               percent),
                   "Lower the retention of the largest topics, or enlarge the volume.");
        }
    }
}

static void check_journal(struct exam *exam, const struct describe_load_response_journal *journal)
{
    if (journal->shares_device) {
        report(exam, SEVERITY_WARNING, "journal",
               text_format(exam->arena,
                           "The journal %s is on the file system of %s, so its syncs wait behind "
                           "the logs' writes.",
                           text_of(exam->arena, journal->path),
                           text_of(exam->arena, journal->data_dir)),
               "Name a directory on another device in ottla.journal.dirs, or remove that key. See "
               "docs/reference/disks.md#a-device-for-the-journal.");
    }
}

static double between(int64_t earlier, int64_t later)
{
    return (double)later - (double)earlier;
}

/* This is advice for a sound disk. A slow one is a live finding, and few writes wait for it. */
static void check_syncs(struct exam *exam)
{
    const struct sync_time time = sync_time_of(&exam->broker->load);
    bool is_slow = time.mean_ms > SLOW_SYNC_MS;
    EACH_FIELD(live, exam->broker->load.findings) {
        is_slow |= view_is(live->check, "sync");
    }
    if (!is_slow && time.mean_ms >= LIMITING_SYNC_MS &&
        time.busy_percent >= LIMITING_BUSY_PERCENT) {
        report(exam, SEVERITY_WARNING, "sync",
               text_format(exam->arena,
                           "Syncs limit producers: one takes %.1f ms, and requests waited for them "
                           "up to %.0f %% of the time. A producer with five batches of 16 KiB in "
                           "flight reaches at most %.0f MB/s.",
                           time.mean_ms, time.busy_percent, 5 * 16.384 / time.mean_ms),
               "If producers need more, raise their batch.size and linger.ms, or add partitions. "
               "Or set write.caching=true on topics that may lose a second of records when most "
               "brokers lose power. See docs/reference/durability.md#write-caching.");
    }
}

static void check_broker(struct exam *exam)
{
    const struct broker_facts *broker = exam->broker;
    assert(broker != NULL);
    if (broker->node.is_fenced) {
        report(exam, SEVERITY_ERROR, "broker",
               "Registered, but fenced: stopped, cut off from the active controller, or not "
               "applying its metadata, as with a failed or hung disk.",
               "Start the broker, or read its log. If it is gone for good, run ottla cluster drain "
               "ID, then ottla cluster unregister ID.");
        return;
    }
    if (broker->load.problem.length > 0) {
        report(exam, SEVERITY_ERROR, "broker",
               text_format(exam->arena, "Not healthy, %.*s.", VIEW_PRINT(broker->load.problem)),
               "The broker's log has the cause. See docs/guide/broker-failures.md.");
    }
    check_address(exam);
    EACH_OF(dir, broker->dirs.items, broker->load.has_findings ? 0 : broker->dirs.count) {
        check_directory(exam, dir);
    }
    EACH_FIELD(journal, broker->load.journals) {
        check_journal(exam, journal);
    }
    EACH_FIELD(listener, broker->load.listeners) {
        check_listener(exam, listener);
    }
    check_syncs(exam);
    if (broker->unknown != NULL) {
        report(exam, SEVERITY_SKIPPED, "broker",
               text_format(exam->arena,
                           "Not all checks of disks, listeners, certificates and backups ran. %s",
                           broker->unknown),
               "Run ottla doctor as an administrator, against brokers of Ottla.");
    }
}

/* Partitions ---------------------------------------------------------------------------------- */

typedef bool partition_test(const struct cluster_facts *facts,
                            const struct partition_info *partition);

static bool is_offline(const struct cluster_facts *facts, const struct partition_info *partition)
{
    (void)facts;
    return partition->leader < 0;
}

static bool is_under_replicated(const struct cluster_facts *facts,
                                const struct partition_info *partition)
{
    return !is_offline(facts, partition) && partition->isr.count < partition->replicas.count;
}

static bool has_one_replica(const struct cluster_facts *facts,
                            const struct partition_info *partition)
{
    return facts->brokers.count > 1 && partition->replicas.count == 1;
}

static bool has_two_replicas(const struct cluster_facts *facts,
                             const struct partition_info *partition)
{
    bool has_failover = false;
    EACH(broker, facts->brokers) {
        has_failover = has_failover || broker->load.has_pair_failover;
    }
    return partition->replicas.count == 2 && !has_failover;
}

/* Null if it has none. */
static const char *rack_of(const struct cluster_facts *facts, int32_t id)
{
    EACH(broker, facts->brokers) {
        if (broker->node.id == id) {
            return broker->node.rack;
        }
    }
    return NULL;
}

static bool depends_on_one_rack(const struct cluster_facts *facts,
                                const struct partition_info *partition)
{
    EACH(id, partition->replicas) {
        const char *rack = rack_of(facts, *id);
        int32_t inside = 0;
        EACH(other, partition->replicas) {
            const char *other_rack = rack_of(facts, *other);
            inside += rack != NULL && other_rack != NULL && strcmp(rack, other_rack) == 0;
        }
        if (partition->replicas.count > 2 && 2 * inside >= partition->replicas.count) {
            return true;
        }
    }
    return false;
}

/* Reports the finding with the topics that have such a partition, if there are any. */
static void check_topics(struct exam *exam, partition_test *applies, struct finding finding)
{
    struct strings names = {0};
    int32_t count = 0;
    assert(exam->broker == NULL);
    EACH(topic, exam->facts->topics) {
        bool is_affected = false;
        EACH(partition, topic->partitions) {
            is_affected = is_affected || applies(exam->facts, partition);
        }
        if (is_affected && count++ < NAMED_TOPICS) {
            strings_add(exam->arena, &names, topic->name);
        }
    }
    if (count > 0) {
        const char *more = count > names.count
                               ? text_format(exam->arena, " and %d more", count - names.count)
                               : "";
        report(exam, finding.severity, finding.check,
               text_format(exam->arena, "%s: %s%s.", finding.problem,
                           strings_join(exam->arena, names, ", "), more),
               finding.remedy);
    }
}

static void check_min_isr(struct exam *exam)
{
    struct strings names = {0};
    EACH(config, exam->facts->shrunk) {
        const struct topic_info *topic = ARRAY_FIND(exam->facts->topics, config->name);
        const char *text = admin_config_value(config, "min.insync.replicas");
        int32_t min_isr = 0;
        bool is_below = false;
        if (topic == NULL || text == NULL || !text_to_int32(text, &min_isr)) {
            continue;
        }
        EACH(partition, topic->partitions) {
            is_below |=
                is_under_replicated(exam->facts, partition) && partition->isr.count < min_isr;
        }
        if (is_below && names.count < NAMED_TOPICS) {
            strings_add(exam->arena, &names, topic->name);
        }
    }
    if (names.count > 0) {
        report(exam, SEVERITY_ERROR, "partitions",
               text_format(exam->arena,
                           "Topics that reject acks=all, because fewer replicas than "
                           "min.insync.replicas are in sync, such as: %s.",
                           strings_join(exam->arena, names, ", ")),
               "Start the missing brokers, or lower the topic's min.insync.replicas.");
    }
}

static void check_replication(struct exam *exam)
{
    const struct cluster_facts *facts = exam->facts;
    const char *raise = text_format(
        exam->arena, "%s: ottla topic alter TOPIC -r 3",
        facts->brokers.count < 3 ? "Add a third broker. For the topics that remain, run" : "Run");
    check_topics(exam, is_offline,
                 (struct finding){SEVERITY_ERROR, "partitions",
                                  "Topics with partitions that have no leader",
                                  "Start the brokers of their replicas; a majority must run. To "
                                  "see them, run: ottla topic describe TOPIC. If they are lost for "
                                  "good, run: ottla cluster recover"});
    check_min_isr(exam);
    check_topics(exam, is_under_replicated,
                 (struct finding){SEVERITY_WARNING, "partitions",
                                  "Topics with replicas that are not in sync",
                                  "This passes after a restart or a reassignment. If it stays, "
                                  "read the log of the broker that is missing from the ISR."});
    check_topics(
        exam, has_two_replicas,
        (struct finding){SEVERITY_WARNING, "replicas",
                         "Topics with two replicas, which need both for a Raft majority "
                         "and so tolerate no failure without ottla.two.replicas.failover=true",
                         raise});
    check_topics(exam, has_one_replica,
                 (struct finding){SEVERITY_WARNING, "replicas",
                                  "Topics with one replica, whose records are lost with its disk",
                                  raise});
    if (facts->brokers.count == 1) {
        report(
            exam, SEVERITY_WARNING, "replicas",
            "The cluster has one broker, so nothing is replicated.",
            "Run three brokers if the service must outlive a machine. See docs/guide/cluster.md.");
    } else if (facts->voter_count == 1 || facts->voter_count == 2) {
        report(exam, SEVERITY_WARNING, "quorum",
               "The metadata quorum has fewer than three voters, so it tolerates no failure. "
               "Without it, a partition with two replicas cannot fail over.",
               "Run three controllers; kafka-metadata-quorum add-controller adds one to a dynamic "
               "quorum.");
    }
}

static void check_racks(struct exam *exam)
{
    const char *spread = "Spread the brokers over three racks or zones, set broker.rack on each, "
                         "and run: ottla cluster rebalance";
    struct strings racks = {0};
    bool lacks_rack = false;
    assert(exam->facts->brokers.count > 1);
    EACH(broker, exam->facts->brokers) {
        exam->broker = broker;
        if (broker->node.rack == NULL || broker->node.rack[0] == '\0') {
            lacks_rack = true;
            report(exam, SEVERITY_WARNING, "racks",
                   "broker.rack is not set, so all replicas of a partition may share a rack.",
                   spread);
        } else if (!strings_contain(racks, broker->node.rack)) {
            strings_add(exam->arena, &racks, broker->node.rack);
        }
    }
    exam->broker = NULL;
    if (racks.count == 1 && !lacks_rack) {
        report(exam, SEVERITY_WARNING, "racks",
               text_format(exam->arena, "All brokers are in rack %s.", racks.items[0]), spread);
    } else {
        check_topics(exam, depends_on_one_rack,
                     (struct finding){
                         SEVERITY_WARNING, "racks", "Topics that lose their majority with one rack",
                         racks.count < 3
                             ? spread
                             : "Use an odd replication factor, and run: ottla cluster rebalance"});
    }
}

/* Mirrors ------------------------------------------------------------------------------------- */

static void check_mirror(struct exam *exam, const struct mirror_status *mirror)
{
    struct arena *arena = exam->arena;
    if (mirror->definition->state == MIRROR_PAUSED) {
        report(exam, SEVERITY_WARNING, "mirror",
               text_format(arena, "Mirror %s is paused, so its copy falls behind.", mirror->name),
               "To copy again, run: ottla mirror resume NAME");
    }
    if (mirror->problems.count > 0) {
        const struct describe_mirrors_response_problem *first = mirror->problems.items;
        report(exam, mirror->problems.count > mirror->gap_count ? SEVERITY_ERROR : SEVERITY_WARNING,
               "mirror",
               text_format(arena, "Mirror %s does not copy everything. %s%s%s", mirror->name,
                           text_of(arena, first->topic), first->topic.length > 0 ? ": " : "",
                           text_of(arena, first->message)),
               "For all its problems, run: ottla mirror status NAME");
    }
    EACH_FIELD(warning, mirror->findings->warnings) {
        report(exam, SEVERITY_WARNING, "mirror",
               text_format(arena, "Mirror %s: %.*s", mirror->name, VIEW_PRINT(*warning)),
               "See docs/reference/mirror.md.");
    }
}

static void check_mirrors(struct exam *exam)
{
    if (exam->facts->mirror_failure != NULL) {
        report(exam, SEVERITY_SKIPPED, "mirror",
               text_format(exam->arena, "The mirrors cannot be listed: %s",
                           exam->facts->mirror_failure),
               "Run: ottla mirror list");
    }
    EACH(mirror, exam->facts->mirrors) {
        check_mirror(exam, mirror);
    }
}

/* Backups ------------------------------------------------------------------------------------- */

static void check_backups(struct exam *exam)
{
    const struct cluster_facts *facts = exam->facts;
    int64_t interval_ms = 0;
    EACH(broker, facts->brokers) {
        interval_ms = broker->load.backup_interval_ms > interval_ms
                          ? broker->load.backup_interval_ms
                          : interval_ms;
    }
    double age_ms = between(facts->last_backup_ms, facts->now_ms);
    const char *remedy = interval_ms > 0
                             ? "To see whether the scheduled backups fail, run: ottla backup status"
                             : "Run ottla backup create, and set ottla.backup.interval.ms.";
    if (facts->backups == BACKUPS_NO_STORE) {
        report(exam, SEVERITY_WARNING, "backup",
               "There is no backup, because no remote store is configured.",
               "Set ottla.remote.url and ottla.backup.interval.ms. See docs/guide/backup.md.");
    } else if (facts->backups == BACKUPS_FAILED) {
        assert(facts->backup_failure != NULL);
        report(
            exam, SEVERITY_ERROR, "backup",
            text_format(exam->arena, "The backups cannot be listed: %s", facts->backup_failure),
            "Check ottla.remote.url, its credentials, and that the brokers can reach the store.");
    } else if (facts->backups == BACKUPS_LISTED && facts->last_backup_ms == 0) {
        report(exam, SEVERITY_WARNING, "backup", "The store has no backup of this cluster.",
               remedy);
    } else if (facts->backups == BACKUPS_LISTED &&
               age_ms > 2 * (interval_ms > 0 ? (double)interval_ms : DAY_MS)) {
        report(exam, SEVERITY_WARNING, "backup",
               text_format(exam->arena, "The newest backup is %s old.", span_of(exam, age_ms)),
               remedy);
    }
    if (facts->is_backup_partial) {
        report(exam, SEVERITY_ERROR, "backup", "The newest backup is partial or damaged.",
               "ottla backup verify lists the missing offsets, and ottla backup create uploads "
               "again what the disks still have.");
    }
}

static void check_retention(struct exam *exam)
{
    EACH(topic, exam->facts->waiting_topics) {
        EACH(hold, topic->holds) {
            report(exam, SEVERITY_WARNING, "retention",
                   text_format(exam->arena, "Topic %s keeps %.1f MiB beyond retention.ms for %s%s.",
                               topic->name, (double)hold->bytes / (1024 * 1024),
                               hold->group != NULL ? "group " : "a group that you may not describe",
                               hold->group != NULL ? hold->group : ""),
                   "Start the group's consumers, move it with ottla group seek, or remove it from "
                   "ottla.retention.groups.");
        }
    }
}

static void check_format_level(struct exam *exam)
{
    int64_t since_ms = 0;
    EACH(broker, exam->facts->brokers) {
        if (broker->load.level_held_since_ms > since_ms) {
            since_ms = broker->load.level_held_since_ms;
        }
    }
    double held_ms = between(since_ms, exam->facts->now_ms);
    if (since_ms > 0 && held_ms >= HELD_LEVEL_WARNING_DAYS * DAY_MS) {
        report(exam, SEVERITY_WARNING, "upgrade",
               text_format(exam->arena,
                           "All nodes were upgraded %s ago, but the format level is still held, so "
                           "the new release's features are off.",
                           span_of(exam, held_ms)),
               "If you will not go back, run: ottla cluster upgrade --finalize");
    }
}

static void check_group_rules(struct exam *exam)
{
    EACH(broker, exam->facts->brokers) {
        exam->broker = broker;
        if (broker->load.group_rules > 0) {
            report(exam, SEVERITY_WARNING, "acl",
                   text_format(exam->arena,
                               "ACLs and super users with Group: have no effect, because %s.",
                               text_of(exam->arena, broker->load.groups_obstacle)),
                   "Take the groups from a claim of the tokens, or delete those rules. See "
                   "docs/reference/logins.md#oauth-and-openid-connect.");
        }
    }
    exam->broker = NULL;
}

static void check_setting(struct exam *exam, const char *key)
{
    struct strings values = {0};
    const char *first = NULL;
    bool differs = false;
    EACH(broker, exam->facts->brokers) {
        if (ARRAY_FIND(broker->configs.entries, key) == NULL) {
            continue;
        }
        const char *value = admin_config_value(&broker->configs, key);
        value = value != NULL && value[0] != '\0' ? value : "none";
        first = first != NULL ? first : value;
        differs |= strcmp(value, first) != 0;
        strings_add(exam->arena, &values,
                    text_format(exam->arena, "%.100s on broker %d", value, broker->node.id));
    }
    if (differs) {
        report(exam, SEVERITY_WARNING, "settings",
               text_format(exam->arena, "The brokers differ in %s: %s.", key,
                           strings_join(exam->arena, values, ", ")),
               "Give all brokers the same value. Until then, the rule depends on the broker.");
    }
}

/* The keys that decide which records are kept, and who may use them. */
static void check_settings(struct exam *exam)
{
    static const char *const keys[] = {"allow.everyone.if.no.acl.found",
                                       "authorizer.class.name",
                                       "auto.create.topics.enable",
                                       "default.replication.factor",
                                       "delete.topic.enable",
                                       "log.cleaner.delete.retention.ms",
                                       "log.cleanup.policy",
                                       "log.message.timestamp.type",
                                       "log.retention.bytes",
                                       "log.retention.hours",
                                       "log.retention.minutes",
                                       "log.retention.ms",
                                       "message.max.bytes",
                                       "min.insync.replicas",
                                       "num.partitions",
                                       "offsets.retention.minutes",
                                       "ottla.delayed.delivery.enable",
                                       "ottla.write.caching",
                                       "unclean.leader.election.enable"};
    EACH_OF(key, keys, (int)(sizeof keys / sizeof *keys)) {
        check_setting(exam, *key);
    }
}

struct findings doctor_examine(struct arena *arena, const struct cluster_facts *facts)
{
    struct exam exam = {arena, facts};
    struct findings sorted = {0};
    const struct findings live = doctor_live_findings(arena, facts);
    EACH(finding, live) {
        /* check_mirror has the same problems. */
        if (facts->mirrors.count == 0 || strcmp(finding->check, "mirror") != 0) {
            *ARRAY_PUSH(arena, exam.found) = *finding;
        }
    }
    if (facts->lacks_controller) {
        report(&exam, SEVERITY_ERROR, "quorum",
               "No active controller responds. Without one, topics and settings cannot change.",
               "Start a majority of the controllers, and check that they reach each other. If they "
               "are lost for good, see docs/guide/lost-data.md.");
    }
    EACH(problem, facts->voter_problems) {
        report(&exam, SEVERITY_ERROR, "quorum", *problem,
               "Start it, or check its log, before you stop another controller.");
    }
    EACH(broker, facts->brokers) {
        exam.broker = broker;
        check_broker(&exam);
    }
    exam.broker = NULL;
    check_replication(&exam);
    check_mirrors(&exam);
    check_retention(&exam);
    check_format_level(&exam);
    check_group_rules(&exam);
    check_settings(&exam);
    if (facts->brokers.count > 1) {
        check_racks(&exam);
    }
    check_backups(&exam);
    for (enum severity severity = 0; severity < SEVERITY_COUNT; severity++) {
        EACH(finding, exam.found) {
            if (finding->severity == severity) {
                *ARRAY_PUSH(arena, sorted) = *finding;
            }
        }
    }
    assert(sorted.count == exam.found.count);
    return sorted;
}

const char *doctor_severity_name(enum severity severity)
{
    static const char *const names[SEVERITY_COUNT] = {"error", "warning", "skipped"};
    assert(severity < SEVERITY_COUNT);
    return names[severity];
}

json_t *doctor_json(struct findings findings)
{
    json_t *items = json_array();
    EACH(finding, findings) {
        json_t *item = json_pack(
            "{sssosososososo}", "severity", doctor_severity_name(finding->severity), "check",
            json_of_string(finding->check), "brokers", json_of_ints(finding->brokers), "problem",
            json_of_string(finding->problem), "remedy", json_of_string(finding->remedy), "link",
            json_sprintf(DOCTOR_LINK_FORMAT, finding->check), "subject",
            json_of_string(finding->subject));
        json_object_set_new(item, "since_ms",
                            json_of_number(finding->subject != NULL ? finding->since_ms : -1));
        json_object_set_new(item, "transactional_id", json_of_string(finding->transactional_id));
        json_object_set_new(item, "topic", json_of_string(finding->topic));
        json_object_set_new(item, "group", json_of_string(finding->group));
        json_array_append_new(items, item);
    }
    return items;
}
