// A whole key or value, as text, JSON or hex.
import { useMemo } from "preact/hooks";
import { Button } from "../../components/Button";
import { CopyButton } from "../../components/CopyButton";
import { Segmented } from "../../components/Fields";
import { Tokens } from "../../components/Tokens";
import { toBase64 } from "../../lib/bytes";
import { download } from "../../lib/download";
import { formatBytes } from "../../lib/format";
import { useQueryState } from "../../lib/router";
import { formatName } from "../schemas/registry";
import type { Guess } from "./guess";
import { bytesOf, type Decoded, type Payload } from "./record";
import { hexDump, indentJson, isJson, withVisibleControls } from "./render";

const SHOWN_BYTES_MAX = 64 * 1024;

const FORMATS = [
  { value: "text", label: "Text" },
  { value: "json", label: "JSON" },
  { value: "hex", label: "Hex" },
];

interface Content {
  bytes: Uint8Array<ArrayBuffer>;
  /** The beginning that is shown. Bytes that are not UTF-8 become U+FFFD. */
  text: string;
  isJson: boolean;
}

function contentOf(payload: NonNullable<Payload>): Content {
  const bytes = bytesOf(payload);
  const text = new TextDecoder().decode(bytes.subarray(0, SHOWN_BYTES_MAX));
  return { bytes, text, isJson: typeof payload === "string" && isJson(payload) };
}

function rendered({ bytes, text, isJson }: Content, format: string) {
  if (format === "hex") {
    return hexDump(bytes.subarray(0, SHOWN_BYTES_MAX));
  }
  if (format !== "json" || !isJson) {
    return withVisibleControls(text);
  }
  return <Tokens tokens={[...indentJson(text)]} />;
}

interface PayloadViewProps {
  part: "key" | "value";
  payload: NonNullable<Payload>;
  decoded?: Decoded;
  guess?: Guess;
  fileName: string;
}

export function PayloadView({ part, payload: stored, decoded, guess, fileName }: PayloadViewProps) {
  const title = part === "key" ? "Key" : "Value";
  const [chosen, setChosen] = useQueryState(`${part}_as`);
  const payload = chosen === "hex" ? stored : ((decoded ?? guess)?.json ?? stored);
  const content = useMemo(() => contentOf(payload), [payload]);
  const isText = typeof payload === "string";
  const isStructured = content.isJson && /^\s*[{[]/.test(content.text);
  const format = chosen || (isStructured ? "json" : isText ? "text" : "hex");
  const body = useMemo(() => rendered(content, format), [content, format]);
  const source =
    decoded?.schema_id === undefined ? "" : ` with schema id ${String(decoded.schema_id)}`;
  const size = content.bytes.length;
  return (
    <section class="record-part" aria-label={title}>
      <header class="row">
        <h3>{title}</h3>
        <span class="muted">{formatBytes(size)}</span>
        <div class="row push">
          <Segmented
            label={`${title} format`}
            options={FORMATS}
            value={format}
            onChange={setChosen}
          />
          <CopyButton
            label={`Copy the ${part}${isText ? "" : " as base64"}`}
            text={isText ? payload : toBase64(payload)}
          />
          <Button
            kind="ghost"
            small
            icon="download"
            label={`Download the ${part}`}
            onClick={() => download(`${fileName}.${part}`, [bytesOf(stored)])}
          />
        </div>
      </header>
      <pre class={format === "hex" ? "payload hex" : "payload"} tabIndex={0}>
        {body}
      </pre>
      {decoded && (
        <p class="field-hint">
          {decoded.error === undefined
            ? `${formatName(decoded.schema_type)}${source}. Hex shows the stored bytes.`
            : `Not decoded: ${decoded.error}`}
        </p>
      )}
      {guess && (
        <p class="field-hint">{guess.format}, judged by its bytes. Hex shows the stored ones.</p>
      )}
      {format === "json" && !content.isJson && (
        <p class="field-hint">This is not valid JSON, so it is shown as text.</p>
      )}
      {size > SHOWN_BYTES_MAX && (
        <p class="field-hint">
          The first {formatBytes(SHOWN_BYTES_MAX)} are shown. Download the {part} to see all.
        </p>
      )}
    </section>
  );
}
