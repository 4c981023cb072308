// The dialog that checks and registers a schema.
import { useState } from "preact/hooks";
import { toError } from "../../api/client";
import { Button } from "../../components/Button";
import { FormDialog } from "../../components/Dialog";
import { Select, TextArea, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";
import { textOf } from "./lines";
import { FORMATS, post, type Version } from "./registry";

// Findings are in single quotes for Avro, and in double quotes for the other formats.
const FINDING = /^\{errorType:['"]\w+['"], description:['"](.*)['"]\}$/s;

/** Empty only if the registry calls the schema compatible. */
async function problemsOf(subject: string, body: object): Promise<string[]> {
  try {
    const result = await post<{ is_compatible: boolean; messages?: string[] }>(
      path`/compatibility/subjects/${subject}/versions?verbose=true`,
      body,
    );
    if (result.is_compatible) return [];
    const messages = result.messages ?? [];
    const findings = messages.flatMap((message) => FINDING.exec(message)?.[1] ?? []);
    return findings.length > 0 ? findings : ["The schema is not compatible.", ...messages];
  } catch (error) {
    return [toError(error).message];
  }
}

/** `from` fills the form, and gives the new version its references. */
export function RegisterDialog({ from, onClose }: { from?: Version; onClose: () => void }) {
  const [subject, setSubject] = useState(from?.subject ?? "");
  const [schemaType, setType] = useState(from?.schemaType ?? "AVRO");
  const [schema, setSchema] = useState(() => (from ? textOf(from) : ""));
  const [checked, setChecked] = useState<{ input: string; problems: string[] }>();
  const body = {
    schemaType,
    schema,
    references: schemaType === from?.schemaType ? from.references : undefined,
  };
  const input = [subject, schemaType, schema].join("\n");
  const problems = checked?.input === input ? checked.problems : undefined;

  const check = async () => setChecked({ input, problems: await problemsOf(subject, body) });
  const register = async () => {
    const { id, version } = await post<Version>(path`/subjects/${subject}/versions`, body);
    toast(`The schema is version ${version}, with id ${id}.`);
    navigate(href(path`/schemas/${subject}/${String(version)}`));
  };

  return (
    <FormDialog
      title="Register schema"
      wide
      submitLabel="Register"
      onSubmit={register}
      onClose={onClose}
    >
      <div class="field-row">
        <TextField
          label="Subject"
          placeholder="orders-value"
          required
          value={subject}
          onChange={setSubject}
        />
        <Select label="Format" options={FORMATS} value={schemaType} onChange={setType} />
      </div>
      <TextArea label="Schema" required rows={14} value={schema} onChange={setSchema} />
      <div class="row">
        <Button icon="check" disabled={!subject || !schema} onClick={() => void check()}>
          Check compatibility
        </Button>
      </div>
      {problems?.length === 0 && <Notice tone="good">The schema is compatible.</Notice>}
      {problems?.map((problem) => (
        <Notice key={problem} tone="warn">
          {problem}
        </Notice>
      ))}
    </FormDialog>
  );
}
