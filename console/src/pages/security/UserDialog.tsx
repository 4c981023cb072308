// Adds a SCRAM user, or changes a user's password.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Page } from "../../api/types";
import { FormDialog } from "../../components/Dialog";
import { Select, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";

const LIST_MAX = 10_000;
const MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"];
const CHOICES = [
  { value: "", label: "Both" },
  ...MECHANISMS.map((value) => ({ value, label: value })),
];

export interface User {
  name: string;
  mechanisms: string[];
  used_by_brokers?: boolean;
}

export function BrokerLoginWarning() {
  return (
    <Notice tone="warn">
      The brokers log in to each other as this user. Unless their configuration changes too,
      replication stops when they next connect.
    </Notice>
  );
}

/** PUT would replace the password of an existing user without a word. */
async function rejectExisting(name: string): Promise<void> {
  const { items } = await api.get<Page<User>>("/users", { search: name, limit: LIST_MAX });
  if (items.some((user) => user.name === name)) {
    throw new Error(`User ${name} already exists.`);
  }
}

interface UserDialogProps {
  /** Undefined for a new user. */
  user?: User;
  onDone: () => void;
  onClose: () => void;
}

export function UserDialog({ user, onDone, onClose }: UserDialogProps) {
  const [name, setName] = useState(user?.name ?? "");
  const [password, setPassword] = useState("");
  const [repeated, setRepeated] = useState("");
  const [chosen, setChosen] = useState("");

  const save = async () => {
    if (password !== repeated) {
      throw new Error("The passwords differ.");
    }
    if (user === undefined) {
      await rejectExisting(name);
    }
    // Each mechanism has a credential of its own, and none may keep the old password.
    for (const mechanism of user?.mechanisms ?? (chosen === "" ? MECHANISMS : [chosen])) {
      await api.put(path`/users/${name}`, { mechanism, password });
    }
    toast(user ? `Changed the password of ${name}.` : `Added user ${name}.`);
    onDone();
  };
  const secret = { type: "password", required: true, autocomplete: "new-password" } as const;
  return (
    <FormDialog
      title={user ? "Change password" : "Add user"}
      submitLabel={user ? "Save" : "Add"}
      onSubmit={save}
      onClose={onClose}
    >
      {user?.used_by_brokers && <BrokerLoginWarning />}
      <TextField
        label="Name"
        required
        disabled={user !== undefined}
        value={name}
        onChange={setName}
      />
      <div class="field-row">
        <TextField label="Password" {...secret} value={password} onChange={setPassword} />
        <TextField
          label="Repeat the password"
          {...secret}
          value={repeated}
          onChange={setRepeated}
        />
      </div>
      {user === undefined && (
        <Select
          label="Mechanism"
          hint="The listener must enable it in sasl.enabled.mechanisms."
          options={CHOICES}
          value={chosen}
          onChange={setChosen}
        />
      )}
    </FormDialog>
  );
}
