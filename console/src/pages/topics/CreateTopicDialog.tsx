import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Saved } from "../../api/types";
import { FormDialog } from "../../components/Dialog";
import { Select, TextField } from "../../components/Fields";
import { type Pair, PairsField } from "../../components/PairsField";
import { noteIgnored } from "../../components/Settings";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";

const DAY_MS = 86_400_000;
const DEFAULT = { value: "", label: "Broker default" };

const POLICIES = [
  DEFAULT,
  { value: "delete", label: "Delete" },
  { value: "compact", label: "Compact" },
  { value: "compact,delete", label: "Compact and delete" },
];

const RETENTIONS = [
  DEFAULT,
  { value: String(DAY_MS / 24), label: "1 hour" },
  { value: String(DAY_MS), label: "1 day" },
  { value: String(7 * DAY_MS), label: "7 days" },
  { value: String(30 * DAY_MS), label: "30 days" },
  { value: "-1", label: "Forever" },
];

const COMMON_SETTINGS = [
  "compression.type",
  "delete.retention.ms",
  "max.message.bytes",
  "message.timestamp.type",
  "min.insync.replicas",
  "retention.bytes",
  "retention.ms",
  "segment.bytes",
];

const numberOrDefault = (text: string) => (text === "" ? undefined : Number(text));

export function CreateTopicDialog({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [policy, setPolicy] = useState("");
  const [retention, setRetention] = useState("");
  const [settings, setSettings] = useState<Pair[]>([]);

  const create = async () => {
    const saved = await api.post<Saved>("/topics", {
      name,
      partitions: numberOrDefault(partitions),
      replication_factor: numberOrDefault(replicas),
      configs: {
        "cleanup.policy": policy || undefined,
        "retention.ms": retention || undefined,
        ...Object.fromEntries(settings.map(({ key, value }) => [key, value])),
      },
    });
    toast(`Created topic ${name}.${noteIgnored(saved)}`);
    navigate(href(path`/topics/${name}`));
  };

  const count = { type: "number", min: 1, placeholder: DEFAULT.label } as const;
  return (
    <FormDialog title="Create topic" submitLabel="Create" onSubmit={create} onClose={onClose}>
      <TextField
        label="Name"
        hint="Up to 249 letters, digits, periods, underscores and hyphens."
        required
        value={name}
        onChange={setName}
      />
      <div class="field-row">
        <TextField label="Partitions" {...count} value={partitions} onChange={setPartitions} />
        <TextField label="Replication factor" {...count} value={replicas} onChange={setReplicas} />
      </div>
      <div class="field-row">
        <Select label="Cleanup policy" options={POLICIES} value={policy} onChange={setPolicy} />
        <Select label="Retention" options={RETENTIONS} value={retention} onChange={setRetention} />
      </div>
      {policy === "compact" && Number(retention) > 0 && (
        <Notice tone="warn">The retention has no effect unless the policy also deletes.</Notice>
      )}
      <PairsField
        noun="Setting"
        suggestions={COMMON_SETTINGS}
        pairs={settings}
        onChange={setSettings}
      />
    </FormDialog>
  );
}
