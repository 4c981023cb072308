import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PrimitiveIterator;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;
import org.apache.kafka.coordinator.group.api.streams.assignor.TopologyDescriber;
import org.apache.kafka.coordinator.group.assignor.RangeAssignor;
import org.apache.kafka.coordinator.group.assignor.SimpleAssignor;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.GroupSpecImpl;
import org.apache.kafka.coordinator.group.modern.MemberSubscriptionAndAssignmentImpl;
import org.apache.kafka.coordinator.group.streams.assignor.AssignmentConfigsImpl;
import org.apache.kafka.coordinator.group.streams.assignor.MemberMetadataAndStateImpl;
import org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor;

/** Runs one of Kafka's assignors on each line of its input. test_assignments.py has the format. */
public final class Assignments implements TopologyDescriber, SubscribedTopicDescriber {
    private final PrimitiveIterator.OfInt words;
    private final List<int[]> stages = new ArrayList<>();
    private final List<String> ids = new ArrayList<>();
    private final StringBuilder out = new StringBuilder();

    private Assignments(String line) {
        words = Arrays.stream(line.trim().split(" ")).mapToInt(Integer::parseInt).iterator();
    }

    public static void main(String[] args) throws IOException {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(new Assignments(line).answer());
        }
    }

    private String answer() {
        int kind = words.nextInt();
        int standbys = words.nextInt();
        int stageCount = words.nextInt();
        int memberCount = words.nextInt();
        for (int i = 0; i < stageCount; i++) {
            stages.add(new int[] {words.nextInt(), words.nextInt()});
        }
        if (kind == 0) {
            assignTasks(memberCount, standbys);
        } else {
            var assignors = List.of(new UniformAssignor(), new RangeAssignor(), new SimpleAssignor());
            assignPartitions(memberCount, assignors.get(kind - 1));
        }
        return out.toString();
    }

    private static Uuid topic(int index) {
        return new Uuid(1, index);
    }

    private String readId() {
        ids.add("member-" + words.nextInt());
        return ids.getLast();
    }

    private Set<Uuid> readTopics() {
        Set<Uuid> topics = new HashSet<>();
        for (int left = words.nextInt(); left > 0; left--) {
            topics.add(topic(words.nextInt()));
        }
        return topics;
    }

    private <K> Map<K, Set<Integer>> readTasks(IntFunction<K> key) {
        Map<K, Set<Integer>> tasks = new HashMap<>();
        for (int left = words.nextInt(); left > 0; left--) {
            tasks.computeIfAbsent(key.apply(words.nextInt()), _ -> new HashSet<>()).add(words.nextInt());
        }
        return tasks;
    }

    private Map<String, Map<Integer, Long>> readOffsets() {
        Map<String, Map<Integer, Long>> offsets = new HashMap<>();
        for (int left = words.nextInt(); left > 0; left--) {
            offsets.computeIfAbsent("" + words.nextInt(), _ -> new HashMap<>())
                    .put(words.nextInt(), (long) words.nextInt());
        }
        return offsets;
    }

    private void print(String id, int role, Object stage, Set<Integer> partitions) {
        partitions.forEach(one -> out.append("%d %d %s %d ".formatted(ids.indexOf(id), role, stage, one)));
    }

    private void assignTasks(int memberCount, int standbys) {
        Map<String, MemberMetadataAndStateImpl> members = new HashMap<>();
        for (int i = 0; i < memberCount; i++) {
            String process = "process-" + words.nextInt();
            String id = readId();
            readTopics();
            members.put(id, new MemberMetadataAndStateImpl(
                    Optional.empty(), Optional.empty(), process, Map.of(), readTasks(String::valueOf),
                    readTasks(String::valueOf), Map.of(), readOffsets(), Map.of()));
        }
        var group = new org.apache.kafka.coordinator.group.streams.assignor.GroupSpecImpl(
                members, AssignmentConfigsImpl.DEFAULT.withNumStandbyReplicas(standbys));
        new StickyTaskAssignor().assign(group, this).members().forEach((id, tasks) -> {
            tasks.activeTasks().forEach((stage, partitions) -> print(id, 0, stage, partitions));
            tasks.standbyTasks().forEach((stage, partitions) -> print(id, 1, stage, partitions));
        });
    }

    private void assignPartitions(int memberCount, PartitionAssignor assignor) {
        Map<String, MemberSubscriptionAndAssignmentImpl> members = new HashMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        Set<Set<Uuid>> subscriptions = new HashSet<>();
        for (int i = 0; i < memberCount; i++) {
            words.nextInt();
            String id = readId();
            Set<Uuid> topics = readTopics();
            Map<Uuid, Set<Integer>> last = readTasks(Assignments::topic);
            readTasks(Assignments::topic);
            readOffsets();
            subscriptions.add(topics);
            last.forEach((topic, partitions) -> partitions.forEach(
                    one -> owners.computeIfAbsent(topic, _ -> new HashMap<>()).put(one, id)));
            members.put(id, new MemberSubscriptionAndAssignmentImpl(
                    Optional.empty(), Optional.empty(), topics, new Assignment(last)));
        }
        var type = subscriptions.size() == 1 ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
        assignor.assign(new GroupSpecImpl(members, type, owners), this).members().forEach(
                (id, result) -> result.partitions().forEach(
                        (topic, partitions) -> print(id, 0, topic.getLeastSignificantBits(), partitions)));
    }

    @Override
    public List<String> subtopologies() {
        return IntStream.range(0, stages.size()).mapToObj(String::valueOf).toList();
    }

    @Override
    public int maxNumInputPartitions(String stage) {
        return stages.get(Integer.parseInt(stage))[0];
    }

    @Override
    public boolean isStateful(String stage) {
        return stages.get(Integer.parseInt(stage))[1] != 0;
    }

    @Override
    public int numPartitions(Uuid topic) {
        return stages.get((int) topic.getLeastSignificantBits())[0];
    }

    @Override
    public Set<String> racksForPartition(Uuid topic, int partition) {
        return Set.of();
    }
}
