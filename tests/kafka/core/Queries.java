package ottla;

import java.io.IOException;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.*;
import org.apache.kafka.server.authorizer.*;
import org.apache.kafka.server.common.*;

/** The requests behind Internals, with their results in the types of Kafka's server. */
record Queries(Node node) {
    KRaftMetadataCache metadataCache() throws IOException {
        MetadataResponseData metadata = node.metadata();
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        delta.replay(new FeatureLevelRecord().setName("metadata.version")
            .setFeatureLevel(MetadataVersion.LATEST_PRODUCTION.featureLevel()));
        for (var broker : metadata.brokers())
            delta.replay(registration(broker.nodeId()).setRack(broker.rack()));
        for (var topic : metadata.topics()) {
            if (topic.errorCode() != 0) continue;
            delta.replay(new TopicRecord().setName(topic.name()).setTopicId(topic.topicId()));
            for (var partition : topic.partitions()) {
                delta.replay(new PartitionRecord().setTopicId(topic.topicId())
                    .setPartitionId(partition.partitionIndex())
                    .setLeader(partition.leaderId()).setLeaderEpoch(partition.leaderEpoch())
                    .setReplicas(partition.replicaNodes()).setIsr(partition.isrNodes()));
            }
        }
        var cache = new KRaftMetadataCache(node.id, () -> KRaftVersion.KRAFT_VERSION_0);
        cache.setImage(delta.apply(MetadataProvenance.EMPTY));
        return cache;
    }

    private Optional<Node> broker(int id) {
        return node.runningBrokers().filter(broker -> broker.id == id).findFirst();
    }

    private RegisterBrokerRecord registration(int id) {
        var record = new RegisterBrokerRecord().setBrokerId(id).setFenced(false);
        broker(id).ifPresent(broker -> broker.ports.forEach((name, port) ->
            record.endPoints().add(new RegisterBrokerRecord.BrokerEndpoint()
                .setName(name).setHost("localhost").setPort(port))));
        return record;
    }

    LeaderAndIsr leadership(TopicPartition partition) throws IOException {
        return metadataCache().getLeaderAndIsr(partition.topic(), partition.partition()).get();
    }

    DescribeQuorumResponseData.PartitionData quorum() throws IOException {
        DescribeQuorumResponse response = node.call(new DescribeQuorumRequest.Builder(
            DescribeQuorumRequest.singletonRequest(new TopicPartition("__cluster_metadata", 0))));
        return response.data().topics().get(0).partitions().get(0);
    }

    /** The end of the node's copy of the metadata log. */
    long metadataOffset() throws IOException {
        var quorum = quorum();
        for (var replicas : List.of(quorum.currentVoters(), quorum.observers())) {
            for (var replica : replicas)
                if (replica.replicaId() == node.id) return replica.logEndOffset();
        }
        return -1;
    }

    /** Null if the node has no replica of the partition. */
    String directory(TopicPartition wanted) throws IOException {
        if (!node.isRunning()) return null;
        var request = new DescribeLogDirsRequestData();
        request.topics().add(new DescribeLogDirsRequestData.DescribableLogDirTopic()
            .setTopic(wanted.topic()).setPartitions(List.of(wanted.partition())));
        DescribeLogDirsResponse response = node.call(new DescribeLogDirsRequest.Builder(request));
        for (var directory : response.data().results()) {
            for (var topic : directory.topics()) {
                for (var partition : topic.partitions())
                    if (!partition.isFutureKey()) return directory.logDir();
            }
        }
        return null;
    }

    /** An offset of this node's replica, which may be a follower. */
    long offset(TopicPartition partition, long timestamp) throws IOException {
        var query = new ListOffsetsRequestData.ListOffsetsPartition()
            .setPartitionIndex(partition.partition()).setTimestamp(timestamp);
        var topic = new ListOffsetsRequestData.ListOffsetsTopic()
            .setName(partition.topic()).setPartitions(List.of(query));
        ListOffsetsResponse response = node.call(ListOffsetsRequest.Builder
            .forReplica((short) 7, ListOffsetsRequest.DEBUGGING_REPLICA_ID)
            .setTargetTimes(List.of(topic)));
        return response.topics().get(0).partitions().get(0).offset();
    }

    Properties configs(ConfigResource.Type type, String name, boolean withDefaults)
            throws IOException {
        var resource = new DescribeConfigsRequestData.DescribeConfigsResource()
            .setResourceType(type.id()).setResourceName(name).setConfigurationKeys(null);
        DescribeConfigsResponse response = node.call(new DescribeConfigsRequest.Builder(
            new DescribeConfigsRequestData().setResources(List.of(resource))));
        Properties found = new Properties();
        for (var config : response.data().results().get(0).configs()) {
            boolean isDefault = config.configSource() == ConfigSource.DEFAULT_CONFIG.id()
                || config.configSource() == ConfigSource.STATIC_BROKER_CONFIG.id();
            if (config.value() != null && (withDefaults || !isDefault))
                found.put(config.name(), config.value());
        }
        return found;
    }

    List<AclBinding> acls(AclBindingFilter filter) throws IOException {
        DescribeAclsResponse response = node.call(new DescribeAclsRequest.Builder(filter));
        return DescribeAclsResponse.aclBindings(response.acls());
    }

    List<?> createAcls(List<?> bindings) throws IOException {
        var request = new CreateAclsRequestData();
        for (Object binding : bindings)
            request.creations().add(CreateAclsRequest.aclCreation((AclBinding) binding));
        CreateAclsResponse response = node.call(new CreateAclsRequest.Builder(request));
        return response.results().stream()
            .map(result -> new AclCreateResult(Errors.forCode(result.errorCode()).exception()))
            .map(CompletableFuture::completedFuture).toList();
    }

    List<?> deleteAcls(List<?> filters) throws IOException {
        var request = new DeleteAclsRequestData();
        for (Object filter : filters)
            request.filters().add(DeleteAclsRequest.deleteAclsFilter((AclBindingFilter) filter));
        DeleteAclsResponse response = node.call(new DeleteAclsRequest.Builder(request));
        return response.filterResults().stream()
            .map(result -> result.matchingAcls().stream().map(DeleteAclsResponse::aclBinding)
                .map(AclDeleteResult.AclBindingDeleteResult::new).toList())
            .map(AclDeleteResult::new).map(CompletableFuture::completedFuture).toList();
    }
}
