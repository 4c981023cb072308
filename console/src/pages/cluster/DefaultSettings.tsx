// The dynamic defaults of all brokers. The API lists only those that are set.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { CONFIGURE_CLUSTER } from "../../api/permissions";
import type { ConfigEntry, Saved } from "../../api/types";
import { DialogButton } from "../../components/DialogButton";
import { TextField } from "../../components/Fields";
import { GuardedDialog } from "../../components/GuardedDialog";
import { noteIgnored, Settings } from "../../components/Settings";
import { Empty } from "../../components/States";
import { toast } from "../../components/Toasts";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";

const DEFAULTS = "/brokers/default/configs";

interface AddDialogProps {
  /** The broker whose dynamic settings are offered. */
  brokerId: number;
  onDone: () => void;
  onClose: () => void;
}

function AddDialog({ brokerId, onDone, onClose }: AddDialogProps) {
  const { data } = useApi<{ items: ConfigEntry[] }>(path`/brokers/${brokerId}/configs`);
  const dynamic =
    data?.items.filter((entry) => !entry.read_only && entry.status === "supported") ?? [];
  const [name, setName] = useState("");
  const [value, setValue] = useState("");
  const { value: current, description } = dynamic.find((entry) => entry.name === name) ?? {};
  const add = async (accept_loss: boolean) => {
    const saved = await api.patch<Saved>(DEFAULTS, { configs: { [name]: value }, accept_loss });
    toast(`Saved ${name}.${noteIgnored(saved)}`);
    onDone();
  };
  return (
    <GuardedDialog title="Add default setting" submitLabel="Save" onSubmit={add} onClose={onClose}>
      <TextField
        label="Name"
        hint={description}
        required
        suggestions={dynamic.map((entry) => entry.name)}
        value={name}
        onChange={setName}
      />
      <TextField
        label="Value"
        hint={current && `Now ${current} on broker ${brokerId}.`}
        value={value}
        onChange={setValue}
      />
    </GuardedDialog>
  );
}

export function DefaultSettings({ brokerId }: { brokerId: number }) {
  return (
    <Settings
      path={DEFAULTS}
      ownSource="DYNAMIC_DEFAULT_BROKER_CONFIG"
      needs="DescribeConfigs on the cluster"
      actions={(reload) => (
        <DialogButton
          needs={CONFIGURE_CLUSTER}
          kind="primary"
          icon="plus"
          dialog={(onClose) => <AddDialog brokerId={brokerId} onDone={reload} onClose={onClose} />}
        >
          Add setting
        </DialogButton>
      )}
      empty={
        <Empty title="No default settings">
          A default applies to all brokers without a restart, and overrides their properties files.
        </Empty>
      }
    />
  );
}
