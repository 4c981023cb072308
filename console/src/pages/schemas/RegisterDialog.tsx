// The dialog that checks and registers a schema.
import { useState } from "preact/hooks";
import { ApiError } from "../../api/client";
import { Button } from "../../components/Button";
import { FormDialog } from "../../components/Dialog";
import { Select, TextArea, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";
import { textOf } from "./lines";
import { FORMATS, post, type Version } from "./registry";
import { checkSchema, type Verdict } from "./verdict";

const INCOMPATIBLE = 409;

/** `from` fills the form, and gives the new version its references. */
export function RegisterDialog({ from, onClose }: { from?: Version; onClose: () => void }) {
  const [subject, setSubject] = useState(from?.subject ?? "");
  const [schemaType, setType] = useState(from?.schemaType ?? "AVRO");
  const [schema, setSchema] = useState(() => (from ? textOf(from) : ""));
  const [checked, setChecked] = useState<{ input: string; verdict: Verdict }>();
  const body = {
    schemaType,
    schema,
    references: schemaType === from?.schemaType ? from.references : undefined,
  };
  const input = [subject, schemaType, schema].join("\n");
  const verdict = checked?.input === input ? checked.verdict : undefined;

  const check = async () => setChecked({ input, verdict: await checkSchema(subject, body) });
  const explain = async (error: unknown) => {
    if (!(error instanceof ApiError && error.status === INCOMPATIBLE)) throw error;
    await check();
    throw new Error("The schema was not registered.");
  };
  const register = async () => {
    const { id, version } = await post<Version>(path`/subjects/${subject}/versions`, body).catch(
      explain,
    );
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
          pattern="\S(.*\S)?"
          hint={
            subject !== subject.trim() &&
            "A serializer would never ask for a name with a space at its start or end."
          }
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
      {verdict && (
        <Notice tone={verdict.isCompatible ? "good" : "warn"}>
          {verdict.summary}
          {verdict.reasons.length > 0 && (
            <ul class="schema-reasons">
              {verdict.reasons.map((reason) => (
                <li key={reason}>{reason}</li>
              ))}
            </ul>
          )}
        </Notice>
      )}
    </FormDialog>
  );
}
