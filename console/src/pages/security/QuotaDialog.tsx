// Adds a quota, or changes the limits of one.
import { useState } from "preact/hooks";
import { FormDialog } from "../../components/Dialog";
import { Select, TextField } from "../../components/Fields";
import { toast } from "../../components/Toasts";
import { changeQuota, type Entity, ENTITY_LABELS, LIMITS, type Quota, typesOf } from "./quota";

const BLANK_ENTITIES: Entity[] = [
  { user: "" },
  { client_id: "" },
  { user: "", client_id: "" },
  { ip: "" },
];
const KINDS = BLANK_ENTITIES.map((entity) => ({
  entity,
  value: typesOf(entity).join(),
  label: typesOf(entity)
    .map((type) => ENTITY_LABELS[type])
    .join(" and "),
}));

interface EntityFieldsProps {
  entity: Entity;
  disabled: boolean;
  onChange: (entity: Entity) => void;
}

function EntityFields({ entity, disabled, onChange }: EntityFieldsProps) {
  return (
    <div class="field-row">
      <Select
        label="Applies to"
        options={KINDS}
        disabled={disabled}
        value={typesOf(entity).join()}
        onChange={(kind) => onChange(KINDS.find(({ value }) => value === kind)?.entity ?? entity)}
      />
      {typesOf(entity).map((type) => (
        <TextField
          key={type}
          label={ENTITY_LABELS[type]}
          placeholder="Default"
          hint={!disabled && "Leave it empty for the default."}
          disabled={disabled}
          value={entity[type] ?? ""}
          onChange={(name) => onChange({ ...entity, [type]: name })}
        />
      ))}
    </div>
  );
}

interface QuotaDialogProps {
  /** Undefined for a new quota. */
  quota?: Quota;
  onDone: () => void;
  onClose: () => void;
}

export function QuotaDialog({ quota, onDone, onClose }: QuotaDialogProps) {
  const [entity, setEntity] = useState<Entity>(quota ?? { user: "" });
  const [typed, setTyped] = useState<Record<string, string>>({});
  const limits = LIMITS.filter(
    ({ isOfAddress = false }) => isOfAddress === (entity.ip !== undefined),
  );
  const textOf = (key: string) => typed[key] ?? String(quota?.values[key] ?? "");
  const changes = limits
    .map(({ key }): [string, number | null] => [
      key,
      textOf(key) === "" ? null : Number(textOf(key)),
    ])
    .filter(([key, value]) => value !== (quota?.values[key] ?? null));

  const save = async () => {
    await changeQuota(entity, changes, quota === undefined);
    toast("Saved the quota.");
    onDone();
  };
  return (
    <FormDialog
      title={quota ? "Edit quota" : "Add quota"}
      wide
      submitLabel="Save"
      canSubmit={changes.length > 0}
      onSubmit={save}
      onClose={onClose}
    >
      <EntityFields entity={entity} disabled={quota !== undefined} onChange={setEntity} />
      <div class="quota-limits">
        {limits.map(({ key, label, unit, format }) => (
          <TextField
            key={key}
            label={label}
            type="number"
            min={0}
            step="any"
            placeholder="Not set"
            hint={textOf(key) === "" ? unit : `${unit}: ${format(Number(textOf(key)))}`}
            value={textOf(key)}
            onChange={(text) => setTyped({ ...typed, [key]: text })}
          />
        ))}
      </div>
    </FormDialog>
  );
}
