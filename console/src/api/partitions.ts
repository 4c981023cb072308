// Partitions as the API names them in groups, transactions and reassignments.
export interface TopicPartition {
  topic: string;
  partition: number;
}

export function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function byTopic(partitions: TopicPartition[]): [topic: string, partitions: number[]][] {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of partitions) {
    const indexes = topics.get(topic) ?? [];
    indexes.push(partition);
    topics.set(topic, indexes);
  }
  return [...topics];
}
