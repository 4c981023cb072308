import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { useSession } from "../../api/session";
import { FormDialog } from "../../components/Dialog";
import { Select, TextField } from "../../components/Fields";
import type { Token } from "./TokenDialog";

const HOUR_MS = 3_600_000;
const LIFETIMES = [
  { value: "", label: "As long as the brokers allow" },
  { value: String(HOUR_MS), label: "1 hour" },
  { value: String(8 * HOUR_MS), label: "8 hours" },
  { value: String(24 * HOUR_MS), label: "1 day" },
];

interface AddTokenDialogProps {
  onDone: (token: Token) => void;
  onClose: () => void;
}

export function AddTokenDialog({ onDone, onClose }: AddTokenDialogProps) {
  const { user } = useSession();
  const [owner, setOwner] = useState("");
  const [lifetime, setLifetime] = useState("");
  const add = async () => {
    const body = { owner: owner || undefined, max_lifetime_ms: Number(lifetime) || undefined };
    const token = await api.post<Token>("/tokens", body);
    onDone(token);
  };
  return (
    <FormDialog title="Add token" submitLabel="Add" onSubmit={add} onClose={onClose}>
      <TextField
        label="Owner"
        placeholder={user ?? undefined}
        hint="The token has this user's rights. For another user, you need CreateTokens."
        value={owner}
        onChange={setOwner}
      />
      <Select
        label="Max lifetime"
        hint="Unless it is renewed, it expires after delegation.token.expiry.time.ms."
        options={LIFETIMES}
        value={lifetime}
        onChange={setLifetime}
      />
    </FormDialog>
  );
}
