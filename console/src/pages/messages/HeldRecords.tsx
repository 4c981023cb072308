// Says why a topic has records that its list lacks.
import { useEffect } from "preact/hooks";
import { Button } from "../../components/Button";
import { Notice } from "../../components/States";
import { formatCount } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href, setQuery } from "../../lib/router";
import type { Selection } from "./selection";

const LIVE_POLL_MS = 5000;

/** It loads when the list does, so that both describe the same moment. */
export function HeldRecords({ selection, revision }: { selection: Selection; revision: number }) {
  const { data, reload } = useApi<{ unstable: number; delayed: number }>(
    path`/topics/${selection.topic}/held`,
    { pollMs: selection.start === "live" ? LIVE_POLL_MS : undefined },
  );
  useEffect(() => reload, [reload, selection, revision]);
  const { unstable = 0, delayed = 0 } = data ?? {};
  return (
    <>
      {unstable > 0 && !selection.uncommitted && (
        <Notice
          action={
            <Button small onClick={() => setQuery({ uncommitted: true, cursor: "" })}>
              Show uncommitted
            </Button>
          }
        >
          An <a href={href("/transactions")}>open transaction</a> holds back{" "}
          {formatCount(unstable, "record")} until it ends.
        </Notice>
      )}
      {delayed > 0 && (
        <Notice>
          {formatCount(delayed, "delayed record is", "delayed records are")} waiting. A record
          appears here when it is due.
        </Notice>
      )}
    </>
  );
}
