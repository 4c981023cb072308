// Resets a group's offsets. The preview is a dry run of the same request.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { partitionKey, type TopicPartition } from "../../api/partitions";
import { FormDialog } from "../../components/Dialog";
import { Segmented, Select, TextField } from "../../components/Fields";
import { Name } from "../../components/Layout";
import { Preview, PreviewTable, usePreview } from "../../components/Preview";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { formatCount, formatNumber, formatLocalTime, formatZone, UNKNOWN } from "../../lib/format";
import { path } from "../../lib/query";
import { RunningMembers } from "./RunningMembers";
import { type Group, topicsOf } from "./types";

const HOUR_MS = 3_600_000;
const TARGETS = [
  { value: "earliest", label: "Earliest" },
  { value: "latest", label: "Latest" },
  { value: "timestamp", label: "A time" },
  { value: "offset", label: "An offset" },
] as const;

interface Choice {
  to: (typeof TARGETS)[number]["value"];
  /** Empty for all topics of the group, and likewise `partition`. */
  topic: string;
  partition: string;
  offset: string;
  time: string;
}

interface Step extends TopicPartition {
  old_offset: number | null;
  new_offset: number;
  /** A share group's complete records that become open again. */
  reopened?: number;
}

/** Undefined while the choice is incomplete. */
function requestOf({ to, topic, partition, offset, time }: Choice, topics: string[]) {
  const value = {
    earliest: undefined,
    latest: undefined,
    offset: parseFloat(offset),
    timestamp: Date.parse(time),
  }[to];
  if (Number.isNaN(value) || (topic === "" && topics.length === 0)) {
    return undefined;
  }
  return {
    to,
    value,
    topics: topic === "" ? topics : [topic],
    partition: partition === "" ? undefined : Number(partition),
  };
}

function describeChange({ old_offset, new_offset, reopened }: Step): string {
  if (old_offset !== null && reopened !== undefined) {
    const skips = new_offset > old_offset ? `Skips ${formatNumber(new_offset - old_offset)}. ` : "";
    return `${skips}Repeats ${formatNumber(reopened)}`;
  }
  if (old_offset === null || old_offset === new_offset) {
    return old_offset === null ? UNKNOWN : "No change";
  }
  const distance = formatNumber(Math.abs(new_offset - old_offset));
  return new_offset > old_offset ? `Skips ${distance}` : `Repeats ${distance}`;
}

const COLUMNS: Column<Step>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <Name text={topic} /> },
  { title: "Partition", kind: "number", cell: ({ partition }) => partition },
  { title: "Current", kind: "number", cell: ({ old_offset }) => formatNumber(old_offset) },
  {
    title: "New",
    kind: "number",
    cell: ({ new_offset }) => <strong>{formatNumber(new_offset)}</strong>,
  },
  { title: "Effect", kind: "number", cell: describeChange },
];

interface FieldsProps {
  choice: Choice;
  topics: string[];
  onChange: (change: Partial<Choice>) => void;
}

function Fields({ choice, topics, onChange }: FieldsProps) {
  const topicField = {
    label: "Topic",
    value: choice.topic,
    onChange: (topic: string) => onChange({ topic }),
  };
  return (
    <>
      <div class="field-row">
        {topics.length === 0 ? (
          <TextField {...topicField} required />
        ) : (
          <Select
            {...topicField}
            options={[
              { value: "", label: "All topics of the group" },
              ...topics.map((value) => ({ value, label: value })),
            ]}
          />
        )}
        <TextField
          label="Partition"
          type="number"
          min={0}
          placeholder="All"
          value={choice.partition}
          onChange={(partition) => onChange({ partition })}
        />
      </div>
      <div class="field-row">
        <div class="field">
          <span class="field-label">Reset to</span>
          <Segmented
            label="Reset to"
            options={TARGETS}
            value={choice.to}
            onChange={(to) => onChange({ to })}
          />
        </div>
        {choice.to === "offset" ? (
          <TextField
            label="Offset"
            type="number"
            required
            min={0}
            value={choice.offset}
            onChange={(offset) => onChange({ offset })}
          />
        ) : choice.to === "timestamp" ? (
          <TextField
            label="Local time"
            hint={formatZone(new Date(choice.time).getTime() || undefined)}
            type="datetime-local"
            required
            step={1}
            value={choice.time}
            onChange={(time) => onChange({ time })}
          />
        ) : (
          <div class="field" />
        )}
      </div>
    </>
  );
}

interface ResetDialogProps {
  group: Group;
  onDone: () => void;
  onClose: () => void;
}

export function ResetDialog({ group, onDone, onClose }: ResetDialogProps) {
  const [choice, setChoice] = useState<Choice>(() => ({
    to: "earliest",
    topic: "",
    partition: "",
    offset: "",
    time: formatLocalTime(Date.now() - HOUR_MS).replace(" ", "T"),
  }));
  const target = path`/groups/${group.id}/reset`;
  const topics = topicsOf(group);
  const request = requestOf(choice, topics);
  const preview = usePreview<{ items: Step[] }>(target, request);
  const memberCount = group.members.length;
  const [force, setForce] = useState(false);

  const reset = async () => {
    const { items } = await api.post<{ items: Step[] }>(target, { ...request, force });
    toast(`Reset the offsets of ${formatCount(items.length, "partition")}.`);
    onDone();
  };
  return (
    <FormDialog
      title="Reset offsets"
      wide
      danger
      submitLabel="Reset offsets"
      canSubmit={(memberCount === 0 || force) && !preview.loading && preview.data !== undefined}
      onSubmit={reset}
      onClose={onClose}
    >
      <RunningMembers group={group} force={force} onChange={setForce} />
      <Fields
        choice={choice}
        topics={topics}
        onChange={(change) => setChoice({ ...choice, ...change })}
      />
      <Preview load={preview}>
        {({ items }) => (
          <PreviewTable
            label="New offsets"
            noun="partition"
            columns={COLUMNS}
            rows={items}
            rowKey={partitionKey}
          />
        )}
      </Preview>
    </FormDialog>
  );
}
