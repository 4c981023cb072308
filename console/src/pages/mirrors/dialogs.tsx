import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { ConfirmDialog, FormDialog } from "../../components/Dialog";
import { Checkbox, TextField } from "../../components/Fields";
import { type Pair, PairsField } from "../../components/PairsField";
import { toast } from "../../components/Toasts";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";
import { Findings } from "./Findings";
import type { Mirror } from "./types";

const COMMON_SETTINGS = [
  "security.protocol",
  "sasl.mechanism",
  "sasl.jaas.config",
  "ssl.truststore.location",
  "ssl.truststore.password",
];

export function CreateMirrorDialog({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [source, setSource] = useState("");
  const [pattern, setPattern] = useState("");
  const [throttle, setThrottle] = useState("");
  const [acls, setAcls] = useState(false);
  const [settings, setSettings] = useState<Pair[]>([]);

  const create = async () => {
    await api.post("/mirrors", {
      name,
      source,
      acls,
      pattern: pattern || undefined,
      throttle_bytes: Number(throttle),
      settings: Object.fromEntries(settings.map(({ key, value }) => [key, value])),
    });
    toast(`Created mirror ${name}.`);
    navigate(href(path`/mirrors/${name}`));
  };

  return (
    <FormDialog title="Create mirror" submitLabel="Create" onSubmit={create} onClose={onClose}>
      <TextField label="Name" required value={name} onChange={setName} />
      <TextField
        label="Source"
        hint="Its bootstrap servers, as the brokers of this cluster reach them."
        placeholder="host:9092"
        required
        value={source}
        onChange={setSource}
      />
      <div class="field-row">
        <TextField
          label="Topics"
          hint="A regular expression."
          placeholder="All"
          value={pattern}
          onChange={setPattern}
        />
        <TextField
          label="Throttle"
          hint="Bytes a second, for each broker."
          type="number"
          min={0}
          placeholder="None"
          value={throttle}
          onChange={setThrottle}
        />
      </div>
      <Checkbox label="Copy ACLs" value={acls} onChange={setAcls} />
      <PairsField
        noun="Client setting"
        suggestions={COMMON_SETTINGS}
        pairs={settings}
        onChange={setSettings}
      />
    </FormDialog>
  );
}

interface DialogProps {
  name: string;
  onClose: () => void;
}

export function PatternDialog({ name, current, onClose }: DialogProps & { current: string }) {
  const [pattern, setPattern] = useState(current);
  const save = () => api.patch(path`/mirrors/${name}`, { pattern });
  return (
    <FormDialog title="Edit topic pattern" submitLabel="Save" onSubmit={save} onClose={onClose}>
      <TextField
        label="Topics"
        hint="A regular expression for the whole name. A topic that is mirrored already stays so until you delete it."
        required
        value={pattern}
        onChange={setPattern}
      />
    </FormDialog>
  );
}

interface LossProps {
  name: string;
  value: boolean;
  onChange: (value: boolean) => void;
}

function LossCheck({ name, value, onChange }: LossProps) {
  const { data, error } = useApi<Mirror>(path`/mirrors/${name}` + "?check=true");
  return (
    <>
      <Checkbox
        label="Accept the loss"
        hint="Goes ahead without the items that cannot be copied."
        value={value}
        onChange={onChange}
      />
      {data ? (
        <Findings mirror={data} />
      ) : (
        <p class="muted">{error?.message ?? "Comparing the mirror with its source…"}</p>
      )}
    </>
  );
}

export function PromoteDialog({ name, onClose }: DialogProps) {
  const [force, setForce] = useState(false);
  const [accepts, setAccepts] = useState(false);
  const promote = () => api.post(path`/mirrors/${name}/promote`, { force, accept_loss: accepts });
  return (
    <ConfirmDialog
      title="Promote mirror"
      submitLabel="Promote"
      onSubmit={promote}
      onClose={onClose}
    >
      <p>
        Stop the clients of the source first. The mirror copies the rest, aborts open transactions
        and makes its topics writable. This cannot be undone.
      </p>
      <Checkbox
        label="Do not wait for the source"
        hint="Records that are not copied yet are left behind."
        value={force}
        onChange={setForce}
      />
      <LossCheck name={name} value={accepts} onChange={setAccepts} />
    </ConfirmDialog>
  );
}

export function DeleteDialog({ name, isActive, onClose }: DialogProps & { isActive: boolean }) {
  const [accepts, setAccepts] = useState(false);
  const remove = async () => {
    await api.delete(path`/mirrors/${name}` + (accepts ? "?accept_loss=true" : ""));
    navigate(href("/mirrors"));
  };
  return (
    <ConfirmDialog
      title="Delete mirror"
      submitLabel="Delete"
      typedName={name}
      onSubmit={remove}
      onClose={onClose}
    >
      <p>Copying ends at once and cannot be resumed. The topics stay, and become writable.</p>
      {isActive && <LossCheck name={name} value={accepts} onChange={setAccepts} />}
    </ConfirmDialog>
  );
}
