// The losses, pending items and warnings in a mirror's status.
import { ListNotice } from "../../components/States";
import type { Mirror } from "./types";

export function Findings({ mirror: { state, losses, warnings, pending } }: { mirror: Mirror }) {
  const title = state === "promoted" ? "Left behind" : "A promotion cannot carry";
  return (
    <>
      <ListNotice tone="warn" title={title} items={losses?.map(({ loss }) => loss)} />
      <ListNotice tone="warn" title="Warnings" items={warnings?.map(({ warning }) => warning)} />
      <ListNotice title="Still to copy" items={pending?.map((item) => item.pending)} />
    </>
  );
}
