// A topic's Messages tab.
import "./messages.css";
import { useMemo, useState } from "preact/hooks";
import type { Topic } from "../../api/types";
import { Button } from "../../components/Button";
import { DialogButton } from "../../components/DialogButton";
import { useRoute } from "../../lib/router";
import { whyForbidden } from "../topics/marks";
import { CopyAllDialog } from "./CopyDialogs";
import { ExportDialog } from "./ExportDialog";
import { Filters } from "./Filters";
import { HeldRecords } from "./HeldRecords";
import { ImportDialog } from "./ImportDialog";
import { RecordPanel } from "./RecordPanel";
import { LiveResults, PagedResults } from "./Results";
import { type Selection, selectionOf } from "./selection";

interface MessagesProps {
  topic: Topic;
  /** Changes whenever `onChanged` is called, here or on the topic's page. */
  revision: number;
  onChanged: () => void;
}

/** The result keeps its identity while other parts of the URL change, so that no read restarts. */
function useSelection(topic: string): Selection {
  const text = JSON.stringify(selectionOf(topic, useRoute().query));
  return useMemo(() => JSON.parse(text) as Selection, [text]);
}

export function Messages({ topic, revision, onChanged }: MessagesProps) {
  const selection = useSelection(topic.name);
  const id = /^\d+:\d+$/.exec(useRoute().query.record ?? "")?.[0];
  // A dialog keeps its selection, or the browser's Back would start a copy of other records.
  const [dialog, setDialog] = useState<{ Form: typeof ExportDialog; selection: Selection }>();
  const isLive = selection.start === "live";
  const Results = isLive ? LiveResults : PagedResults;
  return (
    <>
      <Filters
        topic={topic}
        selection={selection}
        onSubmit={onChanged}
        actions={
          <div class="row filter-actions">
            <Button
              kind="ghost"
              icon="refresh"
              label="Refresh"
              disabled={isLive}
              onClick={onChanged}
            />
            <Button
              kind="ghost"
              icon="download"
              onClick={() => setDialog({ Form: ExportDialog, selection })}
            >
              Export
            </Button>
            {!topic.internal && (
              <DialogButton
                kind="ghost"
                icon="plus"
                needs={["WRITE", "TOPIC", topic.name]}
                disabled={whyForbidden(topic, "WRITE")}
                dialog={(close) => (
                  <ImportDialog
                    topic={topic.name}
                    onClose={() => {
                      close();
                      onChanged();
                    }}
                  />
                )}
              >
                Import
              </DialogButton>
            )}
            <Button
              kind="ghost"
              icon="send"
              writes
              needs={["WRITE", "TOPIC"]}
              onClick={() => setDialog({ Form: CopyAllDialog, selection })}
            >
              Copy all to topic
            </Button>
          </div>
        }
      />
      <HeldRecords selection={selection} revision={revision} />
      <div class="results">
        <Results
          topic={topic}
          onChanged={onChanged}
          selection={selection}
          revision={revision}
          panel={(listed) =>
            id && (
              <RecordPanel key={id} id={id} topic={topic} listed={listed} onChanged={onChanged} />
            )
          }
        />
      </div>
      {dialog && <dialog.Form selection={dialog.selection} onClose={() => setDialog(undefined)} />}
    </>
  );
}
