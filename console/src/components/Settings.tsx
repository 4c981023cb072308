// The settings of a topic, a broker or a group, with their sources and a way to change them.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { api } from "../api/client";
import { CONFIGURE_CLUSTER, type Right } from "../api/permissions";
import type { ConfigEntry, Saved } from "../api/types";
import { formatBytes, formatDuration } from "../lib/format";
import { useApi } from "../lib/load";
import { useQueryState } from "../lib/router";
import { Badge } from "./Badge";
import { Button } from "./Button";
import { Checkbox, TextField } from "./Fields";
import { GuardedDialog } from "./GuardedDialog";
import { Card, Name } from "./Layout";
import { SearchBox } from "./SearchBox";
import { Empty, Loaded, Notice } from "./States";
import { type Column, Table } from "./Table";
import { toast } from "./Toasts";

const POLL_MS = 5000;

const SOURCE_LABELS: Record<string, string> = {
  DYNAMIC_TOPIC_CONFIG: "Topic",
  DYNAMIC_GROUP_CONFIG: "Group",
  DYNAMIC_BROKER_CONFIG: "Broker",
  DYNAMIC_DEFAULT_BROKER_CONFIG: "Cluster default",
  STATIC_BROKER_CONFIG: "Static broker config",
  DEFAULT_CONFIG: "Default",
};

const STATUSES = new Map<ConfigEntry["status"], { label: string; text: string }>([
  [
    "ignored",
    { label: "Ignored", text: "Ottla accepts this Kafka setting, but it has no effect." },
  ],
  ["rejected", { label: "Not supported", text: "Ottla accepts only the default." }],
]);

const UNITS_MS = new Map(
  Object.entries({ ms: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000 }),
);

const UNIT_HINTS = new Map([
  ["ms", "Milliseconds, or with a unit: 30s, 15m, 12h, 3d."],
  ["bytes", "Bytes, or with a unit: 512KiB, 100MiB, 2GiB."],
]);

const suffixOf = (name: string) => name.slice(name.lastIndexOf(".") + 1);

/** A duration or a size in a larger unit, such as "7 d" for retention.ms=604800000. */
function inLargerUnit(name: string, value: string): string | undefined {
  const number = /^\d+$/.test(value) ? Number(value) : NaN;
  if (!Number.isSafeInteger(number)) {
    return undefined;
  }
  const unitMs = UNITS_MS.get(suffixOf(name));
  if (unitMs !== undefined) {
    return formatDuration(number * unitMs);
  }
  return suffixOf(name) === "bytes" ? formatBytes(number) : undefined;
}

/** A sentence to append to the report of a change; empty if all its settings have an effect. */
export function noteIgnored({ ignored }: Saved): string {
  return ignored ? ` Ottla ignores ${ignored.join(", ")}.` : "";
}

function About({ entry: { name, status, description } }: { entry: ConfigEntry }) {
  const note = STATUSES.get(status);
  return (
    <div class="setting">
      <div class="row">
        <Name text={name} />
        {note && <Badge tone="warn">{note.label}</Badge>}
      </div>
      <p class="field-hint">{description ?? note?.text}</p>
    </div>
  );
}

function Value({ entry: { name, value, sensitive } }: { entry: ConfigEntry }) {
  if (sensitive || !value) {
    return <span class="muted">{sensitive ? "hidden" : value === null ? "not set" : "empty"}</span>;
  }
  const unit = inLargerUnit(name, value)
    ?.split(" ")
    .filter((word) => word !== value)
    .join(" ");
  return (
    <span title={value}>
      <code>{value}</code> <span class="muted setting-unit">{unit}</span>
    </span>
  );
}

interface ChangeProps {
  entry: ConfigEntry;
  /** Null removes the override. */
  onSave: (value: string | null, acceptsLoss: boolean) => Promise<void>;
  typedName?: string;
  onClose: () => void;
}

function EditDialog({ entry, onSave, ...dialog }: ChangeProps) {
  const [value, setValue] = useState(entry.value ?? "");
  const note = STATUSES.get(entry.status);
  return (
    <GuardedDialog
      title={`Edit ${entry.name}`}
      submitLabel="Save"
      onSubmit={(acceptsLoss) => onSave(value, acceptsLoss)}
      {...dialog}
    >
      {entry.description && <p>{entry.description}</p>}
      {note && <Notice tone="warn">{note.text}</Notice>}
      <TextField
        label="Value"
        type={entry.sensitive ? "password" : "text"}
        hint={inLargerUnit(entry.name, value)}
        value={value}
        onChange={setValue}
      />
      <p class="field-hint">
        {UNIT_HINTS.get(suffixOf(entry.name))} {entry.allowed && `Allowed: ${entry.allowed}.`}
      </p>
    </GuardedDialog>
  );
}

function ResetDialog({ entry, onSave, ...dialog }: ChangeProps) {
  return (
    <GuardedDialog
      title={`Reset ${entry.name}`}
      submitLabel="Reset"
      onSubmit={(acceptsLoss) => onSave(null, acceptsLoss)}
      {...dialog}
    >
      <p>
        This removes the override, so the inherited value applies again
        {entry.inherited ? (
          <>
            : <Name text={entry.inherited.name} /> is{" "}
            <Value entry={{ ...entry, ...entry.inherited }} />
          </>
        ) : (
          "."
        )}
      </p>
    </GuardedDialog>
  );
}

interface SettingsProps {
  /** The API path, such as /topics/orders/configs. */
  path: string;
  /** The source of the values that are set on this resource, such as DYNAMIC_TOPIC_CONFIG. */
  ownSource: string;
  /** The ACL that reading takes. */
  needs?: string;
  /** The ACL that a change takes, if not that of the cluster. */
  changeNeeds?: Right;
  /** Buttons at the end of the toolbar. */
  actions?: (reload: () => void) => ComponentChildren;
  /** Shown for a resource without any settings. */
  empty?: ComponentChildren;
}

export function Settings(props: SettingsProps) {
  const { path, ownSource, needs, changeNeeds = CONFIGURE_CLUSTER, actions, empty } = props;
  const load = useApi<{ items: ConfigEntry[] }>(path, { pollMs: POLL_MS });
  const [search, setSearch] = useQueryState("search");
  const [overrides, setOverrides] = useQueryState("overrides");
  const [change, setChange] = useState<{ entry: ConfigEntry; Form: typeof EditDialog }>();

  const isOwn = (entry: ConfigEntry) => entry.source === ownSource;
  const select = (entries: ConfigEntry[]) =>
    entries
      .filter((entry) => entry.name.includes(search.toLowerCase()) && (!overrides || isOwn(entry)))
      .sort((a, b) => Number(isOwn(b)) - Number(isOwn(a)) || a.name.localeCompare(b.name));
  const save = async (name: string, value: string | null, accept_loss: boolean) => {
    const saved = await api.patch<Saved>(path, { configs: { [name]: value }, accept_loss });
    toast(`${value === null ? "Reset" : "Saved"} ${name}.${noteIgnored(saved)}`);
    load.reload();
  };

  const columns: Column<ConfigEntry>[] = [
    { title: "Setting", kind: "wide", cell: (entry) => <About entry={entry} /> },
    { title: "Value", kind: "wide", cell: (entry) => <Value entry={entry} /> },
    {
      title: "Source",
      cell: (entry) => (
        <Badge tone={isOwn(entry) ? "accent" : "neutral"} title={entry.source}>
          {SOURCE_LABELS[entry.source] ?? entry.source}
        </Badge>
      ),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (entry) => (
        <>
          {isOwn(entry) && (
            <Button
              kind="ghost"
              small
              writes
              needs={changeNeeds}
              label={`Reset ${entry.name}`}
              onClick={() => setChange({ entry, Form: ResetDialog })}
            >
              Reset
            </Button>
          )}
          <Button
            kind="ghost"
            small
            writes
            needs={changeNeeds}
            icon={entry.read_only ? "lock" : "edit"}
            label={`Edit ${entry.name}`}
            disabled={entry.read_only && "This setting cannot change while the broker runs."}
            onClick={() => setChange({ entry, Form: EditDialog })}
          />
        </>
      ),
    },
  ];

  return (
    <Card>
      <div class="toolbar">
        <SearchBox label="Search settings" value={search} onChange={setSearch} />
        <Checkbox
          label="Only overrides"
          value={overrides !== ""}
          onChange={(isOn) => setOverrides(isOn ? "true" : "")}
        />
        {actions && <div class="push">{actions(load.reload)}</div>}
      </div>
      <Loaded load={load} what="the settings" needs={needs}>
        {({ items }) => (
          <Table
            label="Settings"
            stacked
            columns={columns}
            rows={select(items)}
            rowKey={(entry) => entry.name}
            empty={
              items.length === 0 ? empty : <Empty icon="search" title="No matching settings" />
            }
          />
        )}
      </Loaded>
      {change && (
        <change.Form
          entry={change.entry}
          onSave={(...choice) => save(change.entry.name, ...choice)}
          typedName={changeNeeds[2]}
          onClose={() => setChange(undefined)}
        />
      )}
    </Card>
  );
}
