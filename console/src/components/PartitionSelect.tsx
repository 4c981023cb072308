import type { Topic } from "../api/types";
import { Select } from "./Fields";

interface PartitionSelectProps {
  topic: Topic;
  /** The label of the empty value. */
  anyLabel: string;
  hideLabel?: boolean;
  value: string;
  onChange: (value: string) => void;
}

export function PartitionSelect({ topic, anyLabel, ...select }: PartitionSelectProps) {
  const options = topic.partitions.map(({ partition }) => ({
    value: String(partition),
    label: `Partition ${partition}`,
  }));
  return (
    <Select label="Partition" options={[{ value: "", label: anyLabel }, ...options]} {...select} />
  );
}
