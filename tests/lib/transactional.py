"""A transactional producer of the KIP-98 protocol over client.Client, one request at a time."""

from client import NONE, batch, produce_one, wait_for

TRANSACTIONAL = 0x10


class TransactionalProducer:
    """On a broker that is the coordinator and leads the partitions."""

    def __init__(self, client, name, timeout_ms=600000):
        self.client, self.name, self.sequences = client, name, {}

        def initialized():
            client.call("FindCoordinator", 1, key=name, keyType=1)
            response = client.call("InitProducerId", 4, transactionalId=name,
                                   transactionTimeoutMs=timeout_ms)
            return response["errorCode"] == NONE and response

        response = wait_for(f"a producer id for {name}", initialized, 60)
        self.id, self.epoch = response["producerId"], response["producerEpoch"]

    def add(self, topic, partition):
        response = self.client.call(
            "AddPartitionsToTxn", 3, v3AndBelowTransactionalId=self.name,
            v3AndBelowProducerId=self.id, v3AndBelowProducerEpoch=self.epoch,
            v3AndBelowTopics=[{"name": topic, "partitions": [partition]}])
        (result,) = response["resultsByTopicV3AndBelow"][0]["resultsByPartition"]
        return result["partitionErrorCode"]

    def write(self, topic, partition, values, key=None, **options):
        """Produces without adding the partition; returns the base offset."""
        sequence = self.sequences.get((topic, partition), 0)
        self.sequences[topic, partition] = sequence + len(values)
        data = batch(values, (self.id, self.epoch), sequence, key=key, flags=TRANSACTIONAL,
                     **options)
        fields = {"transactionalId": self.name}
        result = produce_one(self.client, 9, topic, data, partition, **fields)
        assert result["errorCode"] == NONE, result
        return result["baseOffset"]

    def send(self, topic, partition, values, key=None, **options):
        wait_for(f"{topic}-{partition} in the transaction",
                 lambda: self.add(topic, partition) == NONE)
        return self.write(topic, partition, values, key, **options)

    def state(self):
        response = self.client.call("DescribeTransactions", 0, transactionalIds=[self.name])
        return response["transactionStates"][0]["transactionState"]

    def request_end(self, commit):
        response = self.client.call("EndTxn", 3, transactionalId=self.name, producerId=self.id,
                                    producerEpoch=self.epoch, committed=commit)
        assert response["errorCode"] == NONE, response

    def end(self, commit):
        """Returns when the markers are written."""
        self.request_end(commit)
        wait_for("the markers", lambda: self.state().startswith("Complete"))
