// The losses, pending items and warnings in a mirror's status.
import { Notice } from "../../components/States";
import type { Mirror } from "./types";

function List({ title, items, warns }: { title: string; items?: string[]; warns?: boolean }) {
  return items === undefined ? null : (
    <Notice tone={warns ? "warn" : undefined}>
      <strong>{title}</strong>
      <ul>
        {items.map((item, index) => (
          <li key={index}>{item}</li>
        ))}
      </ul>
    </Notice>
  );
}

export function Findings({ mirror }: { mirror: Mirror }) {
  const title = mirror.state === "promoted" ? "Left behind" : "A promotion cannot carry";
  return (
    <>
      <List warns title={title} items={mirror.losses?.map(({ loss }) => loss)} />
      <List warns title="Warnings" items={mirror.warnings?.map(({ warning }) => warning)} />
      <List title="Still to copy" items={mirror.pending?.map(({ pending }) => pending)} />
    </>
  );
}
