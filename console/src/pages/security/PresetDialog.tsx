// Adds the ACLs of a producer or a consumer: those of kafka-acls --producer and --consumer.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { FormDialog } from "../../components/Dialog";
import { Select, TextField } from "../../components/Fields";
import { toast } from "../../components/Toasts";
import { formatCount } from "../../lib/format";
import {
  type Acl,
  operationName,
  PATTERNS,
  principalOf,
  RESOURCES,
  type ResourceType,
} from "./acl";

export const ROLES = ["producer", "consumer"] as const;
type Role = (typeof ROLES)[number];

const GRANTS: Record<Role, { type: ResourceType; operations: string[]; optional?: boolean }[]> = {
  producer: [
    { type: "TOPIC", operations: ["WRITE", "DESCRIBE", "CREATE"] },
    { type: "TRANSACTIONAL_ID", operations: ["WRITE", "DESCRIBE"], optional: true },
  ],
  consumer: [
    { type: "TOPIC", operations: ["READ", "DESCRIBE"] },
    { type: "GROUP", operations: ["READ"] },
  ],
};

type Pattern = Pick<Acl, "resource_name" | "pattern_type">;

interface PresetDialogProps {
  preset: Role;
  onDone: () => void;
  onClose: () => void;
}

export function PresetDialog({ preset, onDone, onClose }: PresetDialogProps) {
  const [principal, setPrincipal] = useState("");
  const [patterns, setPatterns] = useState<Partial<Record<ResourceType, Pattern>>>({});
  const patternOf = (type: ResourceType): Pattern =>
    patterns[type] ?? { resource_name: "", pattern_type: "LITERAL" };
  const change = (type: ResourceType, part: Partial<Pattern>) =>
    setPatterns({ ...patterns, [type]: { ...patternOf(type), ...part } });

  // Adding an ACL that exists changes nothing, so a retry after a partial failure is safe.
  const add = async () => {
    const acls = GRANTS[preset]
      .filter(({ type }) => patternOf(type).resource_name !== "")
      .flatMap(({ type, operations }) =>
        operations.map((operation) => ({ ...patternOf(type), resource_type: type, operation })),
      );
    for (const acl of acls) {
      await api.post("/acls", { ...acl, principal: principalOf(principal) });
    }
    toast(`Added ${formatCount(acls.length, "ACL")}.`);
    onDone();
  };
  return (
    <FormDialog title={`Allow a ${preset}`} submitLabel="Add" onSubmit={add} onClose={onClose}>
      <TextField
        label="Principal"
        required
        placeholder="User:alice"
        value={principal}
        onChange={setPrincipal}
      />
      {GRANTS[preset].map(({ type, operations, optional }) => (
        <div key={type} class="field-row">
          <TextField
            label={RESOURCES[type].label}
            required={!optional}
            placeholder={optional ? "No transactions" : "A name, or * for any"}
            hint={`Allows ${operations.map(operationName).join(", ")}.`}
            value={patternOf(type).resource_name}
            onChange={(resource_name) => change(type, { resource_name })}
          />
          <Select
            label={`${RESOURCES[type].label} match`}
            options={PATTERNS}
            value={patternOf(type).pattern_type}
            onChange={(pattern_type) => change(type, { pattern_type })}
          />
        </div>
      ))}
    </FormDialog>
  );
}
