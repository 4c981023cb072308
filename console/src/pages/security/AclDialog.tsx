// Adds an ACL for each chosen operation on one resource.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { FormDialog } from "../../components/Dialog";
import { Checkbox, Select, TextField } from "../../components/Fields";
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

const ALL = "ALL";
const CLUSTER_RESOURCE = { resource_name: "kafka-cluster", pattern_type: "LITERAL" } as const;
const TYPES = Object.entries(RESOURCES).map(([value, { label }]) => ({
  value: value as ResourceType,
  label,
}));
const PERMISSIONS = [
  { value: "ALLOW", label: "Allow" },
  { value: "DENY", label: "Deny" },
] as const;
const HINTS: Partial<Record<ResourceType, string>> = {
  TOPIC: "A producer needs Write. A consumer needs Read, also on its group.",
  GROUP: "A consumer needs Read, also on its topics.",
  TRANSACTIONAL_ID: "A transactional producer needs Write, also on its topics.",
};

interface OperationsProps {
  type: ResourceType;
  chosen: string[];
  onChange: (chosen: string[]) => void;
}

function Operations({ type, chosen, onChange }: OperationsProps) {
  const hasAll = chosen.includes(ALL);
  const toggle = (operation: string, isOn: boolean) => {
    const others = operation === ALL ? [] : chosen.filter((one) => one !== operation);
    onChange(isOn ? [...others, operation] : others);
  };
  return (
    <div class="field" role="group" aria-label="Operations">
      <span class="field-label">Operations</span>
      <div class="acl-operations">
        {[ALL, ...RESOURCES[type].operations].map((operation) => (
          <Checkbox
            key={operation}
            label={operationName(operation)}
            disabled={hasAll && operation !== ALL}
            value={hasAll || chosen.includes(operation)}
            onChange={(isOn) => toggle(operation, isOn)}
          />
        ))}
      </div>
      {type in HINTS && <p class="field-hint">{HINTS[type]}</p>}
    </div>
  );
}

export function AclDialog({ onDone, onClose }: { onDone: () => void; onClose: () => void }) {
  const [entered, setEntered] = useState<Omit<Acl, "operation">>({
    principal: "",
    host: "",
    permission: "ALLOW",
    resource_type: "TOPIC",
    resource_name: "",
    pattern_type: "LITERAL",
  });
  const [operations, setOperations] = useState<string[]>([]);
  const change = (fields: Partial<Acl>) => setEntered({ ...entered, ...fields });
  const isCluster = entered.resource_type === "CLUSTER";
  const acl = { ...entered, ...(isCluster && CLUSTER_RESOURCE) };

  // Adding an ACL that exists changes nothing, so a retry after a partial failure is safe.
  const add = async () => {
    const principal = principalOf(acl.principal);
    for (const operation of operations) {
      await api.post("/acls", { ...acl, principal, host: acl.host || "*", operation });
    }
    toast(`Added ${formatCount(operations.length, "ACL")}.`);
    onDone();
  };
  return (
    <FormDialog
      title="Add ACL"
      wide
      submitLabel="Add"
      canSubmit={operations.length > 0}
      onSubmit={add}
      onClose={onClose}
    >
      <div class="field-row">
        <TextField
          label="Principal"
          required
          placeholder="User:alice"
          hint="User:* matches everyone, and Group:NAME a group in a token."
          value={acl.principal}
          onChange={(principal) => change({ principal })}
        />
        <TextField
          label="Host"
          placeholder="Any"
          hint="An IP address or a CIDR range."
          value={acl.host}
          onChange={(host) => change({ host })}
        />
        <Select
          label="Permission"
          hint="Deny wins over Allow."
          options={PERMISSIONS}
          value={acl.permission}
          onChange={(permission) => change({ permission })}
        />
      </div>
      <div class="field-row">
        <Select
          label="Resource"
          options={TYPES}
          value={acl.resource_type}
          onChange={(resource_type) => {
            change({ resource_type });
            setOperations([]);
          }}
        />
        <Select
          label="Match"
          options={PATTERNS}
          disabled={isCluster}
          value={acl.pattern_type}
          onChange={(pattern_type) => change({ pattern_type })}
        />
        <TextField
          label="Name"
          required
          disabled={isCluster}
          placeholder={
            acl.pattern_type === "LITERAL" ? "A name, or * for any" : "The start of the names"
          }
          value={acl.resource_name}
          onChange={(resource_name) => change({ resource_name })}
        />
      </div>
      <Operations type={acl.resource_type} chosen={operations} onChange={setOperations} />
    </FormDialog>
  );
}
