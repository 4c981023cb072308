// Edits the three settings that guard a topic.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { ConfigEntry } from "../../api/types";
import { FormDialog } from "../../components/Dialog";
import { Checkbox, TextField } from "../../components/Fields";
import { Loaded } from "../../components/States";
import { toast } from "../../components/Toasts";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import type { TopicDialogProps } from "./TopicDialogs";

export function GuardsDialog({ topic, onChanged, onClose }: TopicDialogProps) {
  const target = path`/topics/${topic.name}/configs`;
  const load = useApi<{ items: ConfigEntry[] }>(target);
  const [configs, setConfigs] = useState<Record<string, string>>({});
  const text = (key: string) => ({
    value: configs[key] ?? load.data?.items.find(({ name }) => name === key)?.value ?? "",
    onChange: (value: string | boolean) => setConfigs({ ...configs, [key]: String(value) }),
  });
  const flag = (key: string) => ({ ...text(key), value: text(key).value === "true" });
  const save = async () => {
    await api.patch(target, { configs });
    toast(`Changed the guards of ${topic.name}.`);
    onChanged();
  };
  return (
    <FormDialog
      title="Guards"
      submitLabel="Save"
      canSubmit={Object.keys(configs).length > 0}
      onSubmit={save}
      onClose={onClose}
    >
      <Loaded load={load} what="the settings" needs="DescribeConfigs on the topic">
        {() => (
          <>
            <Checkbox
              label="Protect from deletion"
              hint="Nobody can delete the topic, or truncate it here."
              {...flag("ottla.deletion.protection.enable")}
            />
            <Checkbox
              label="Read-only"
              hint="Producers get an error. Open transactions can still end."
              {...flag("ottla.read.only")}
            />
            <TextField
              label="Keep records for these groups"
              hint="Group ids with commas. retention.ms waits until all of them have consumed a record."
              {...text("ottla.retention.groups")}
            />
          </>
        )}
      </Loaded>
    </FormDialog>
  );
}
