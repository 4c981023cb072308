// Writes the records of a JSON Lines file. Its lines are sent as text, so numbers keep their digits.
import { useState } from "preact/hooks";
import { ApiError, json } from "../../api/client";
import { FormDialog } from "../../components/Dialog";
import { Checkbox } from "../../components/Fields";
import { utf8 } from "../../lib/bytes";
import { formatBytes, formatCount } from "../../lib/format";
import { recordsPath, withinQuota } from "./reading";
import type { Receipt } from "./record";
import { isJson } from "./render";
import { FILE_MAX_BYTES, type Transfer, WRITE_DOUBT } from "./transfer";
import { WriteProgress } from "./TransferProgress";

/** Below the API's limit for a body. */
const BATCH_MAX_BYTES = 1_048_000;
const BATCH_MAX_LINES = 1000;

interface Line {
  number: number;
  text: string;
  bytes: number;
}

/** Checks the whole file before anything is written. */
async function linesOf(file: File): Promise<Line[]> {
  const otherWay = "Use ottla produce --json for it.";
  if (file.size > FILE_MAX_BYTES) {
    throw new Error(`The file has more than ${formatBytes(FILE_MAX_BYTES)}. ${otherWay}`);
  }
  const content = await file.arrayBuffer();
  let texts: string[];
  try {
    texts = new TextDecoder("utf-8", { fatal: true }).decode(content).split("\n");
  } catch {
    throw new Error("The file is not UTF-8.");
  }
  const lines = texts
    .map((text, index) => ({ number: index + 1, text: text.trim(), bytes: utf8(text).length + 1 }))
    .filter(({ text }) => text !== "");
  for (const { number, text, bytes } of lines) {
    if (!text.startsWith("{") || !isJson(text)) {
      throw new Error(`Line ${number} is not a JSON object. Each record takes one line.`);
    }
    if (bytes > BATCH_MAX_BYTES) {
      throw new Error(`Line ${number} has more than ${formatBytes(BATCH_MAX_BYTES)}. ${otherWay}`);
    }
  }
  return lines;
}

/** An import that can stop, and go on at the same line. */
class Import {
  private done = 0;
  private readonly rejected: string[] = [];

  constructor(
    private readonly topic: string,
    private readonly lines: Line[],
    private readonly repartitions: boolean,
  ) {}

  async *run(signal: AbortSignal): AsyncGenerator<Transfer> {
    const { lines, rejected } = this;
    for (;;) {
      const next = lines[this.done];
      yield {
        fraction: next ? this.done / lines.length : 1,
        summary: `${formatCount(this.done - rejected.length, "record")} imported`,
        omissions: [...rejected],
        place: next && `line ${next.number}`,
      };
      if (!next) {
        return;
      }
      let bytes = 0;
      const batch = lines
        .slice(this.done, this.done + BATCH_MAX_LINES)
        .filter((line) => (bytes += line.bytes) <= BATCH_MAX_BYTES);
      const receipts = await withinQuota(() => this.write(batch), signal);
      for (const [index, { number }] of batch.entries()) {
        const error = receipts[index]?.error;
        rejected.push(...(error ? [`Line ${number}: ${error.message}`] : []));
      }
      this.done += batch.length;
    }
  }

  private async write(batch: Line[]): Promise<Receipt[]> {
    const records = batch.map(({ text }) => text).join();
    const body = `{"repartition":${this.repartitions},"records":[${records}]}`;
    try {
      const options = { body, doubt: WRITE_DOUBT };
      return (await json<{ items: Receipt[] }>("POST", recordsPath(this.topic), options)).items;
    } catch (error) {
      if (error instanceof ApiError && error.status >= 500) {
        error.message += ` ${WRITE_DOUBT}`;
      }
      throw error;
    }
  }
}

export function ImportDialog({ topic, onClose }: { topic: string; onClose: () => void }) {
  const [file, setFile] = useState<File>();
  const [repartitions, setRepartitions] = useState(false);
  const [started, setStarted] = useState<Import>();
  const title = `Import to ${topic}`;
  if (started) {
    return <WriteProgress title={title} writer={started} onClose={onClose} />;
  }
  return (
    <FormDialog
      title={title}
      submitLabel="Import"
      staysOpen
      canSubmit={file !== undefined}
      onSubmit={async () =>
        setStarted(file && new Import(topic, await linesOf(file), repartitions))
      }
      onClose={onClose}
    >
      <label class="field">
        <span class="field-label">JSON Lines file</span>
        <input type="file" onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </label>
      <p class="field-hint">
        As Export or <code>ottla consume --json</code> writes it. The records keep their partitions
        and timestamps.
      </p>
      <Checkbox
        label="Let the key choose the partition"
        value={repartitions}
        onChange={setRepartitions}
      />
    </FormDialog>
  );
}
