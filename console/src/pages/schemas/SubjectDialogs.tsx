// The dialogs that change a subject's compatibility level, and delete it.
import { useState } from "preact/hooks";
import { ApiError } from "../../api/client";
import { ConfirmDialog, FormDialog } from "../../components/Dialog";
import { Select } from "../../components/Fields";
import { toast } from "../../components/Toasts";
import { formatWords } from "../../lib/format";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";
import { change, type Version } from "./registry";

const LEVELS: Record<string, string> = {
  DEFAULT: "Removes the subject's own settings, so that it follows the registry's.",
  BACKWARD: "A new schema must read the data of the last version. Upgrade consumers first.",
  BACKWARD_TRANSITIVE: "A new schema must read the data of all versions.",
  FORWARD: "The last version must read the data of a new schema. Upgrade producers first.",
  FORWARD_TRANSITIVE: "All versions must read the data of a new schema.",
  FULL: "A new schema and the last version must read each other's data.",
  FULL_TRANSITIVE: "A new schema and all versions must read each other's data.",
  NONE: "Any schema is accepted, also one that breaks consumers.",
};

interface DialogProps {
  shown: Version;
  onClose: () => void;
}

async function setLevel(subject: string, level: string) {
  const target = path`/config/${subject}`;
  try {
    await (level === "DEFAULT"
      ? change("DELETE", target)
      : change("PUT", target, { compatibility: level }));
  } catch (error) {
    // A subject without a level of its own has the default already.
    if (!(level === "DEFAULT" && error instanceof ApiError && error.isNotFound)) throw error;
  }
}

export function LevelDialog(props: DialogProps & { level: string; onDone: () => void }) {
  const [level, choose] = useState(props.level);
  const options = Object.keys(LEVELS).map((value) => ({
    value,
    label: formatWords(value),
  }));
  const save = () => setLevel(props.shown.subject, level).then(props.onDone);
  return (
    <FormDialog title="Compatibility" submitLabel="Save" onSubmit={save} onClose={props.onClose}>
      <Select
        label="Level"
        hint={LEVELS[level]}
        options={options}
        value={level}
        onChange={choose}
      />
    </FormDialog>
  );
}

export function DeleteSubjectDialog({ shown: { subject, version }, onClose }: DialogProps) {
  const [suffix, setSuffix] = useState("");
  const options = [
    { value: "", label: "All versions" },
    { value: `/versions/${version}`, label: `Only version ${version}` },
  ];
  const remove = async () => {
    await change("DELETE", path`/subjects/${subject}` + suffix);
    toast(suffix ? `Deleted version ${version} of ${subject}.` : `Deleted subject ${subject}.`);
    navigate(href("/schemas"), { replace: true });
  };
  return (
    <ConfirmDialog
      title="Delete subject"
      submitLabel="Delete"
      typedName={subject}
      onSubmit={remove}
      onClose={onClose}
    >
      <Select label="Versions" options={options} value={suffix} onChange={setSuffix} />
      <p>
        Consumers can still read a deleted schema by its id. Producers must register it again, and
        new versions are no longer checked against it.
      </p>
    </ConfirmDialog>
  );
}
