// The controls that choose which records are shown.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Topic } from "../../api/types";
import { Button } from "../../components/Button";
import { Checkbox, Segmented, TextField } from "../../components/Fields";
import { PartitionSelect } from "../../components/PartitionSelect";
import { SearchInput } from "../../components/SearchBox";
import { formatLocalTime, formatZone } from "../../lib/format";
import type { Query } from "../../lib/query";
import { setQuery } from "../../lib/router";
import { CONDITIONS, type Conditions, type Selection, type Start } from "./selection";

const HOUR_MS = 3_600_000;

const STARTS: { value: Start; label: string }[] = [
  { value: "newest", label: "Newest" },
  { value: "oldest", label: "Oldest" },
  { value: "offset", label: "Offset" },
  { value: "time", label: "Time" },
  { value: "live", label: "Live" },
];

/** Another selection starts at its first page. */
function select(changes: Query): void {
  setQuery({ ...changes, cursor: "", record: "" });
}

export function clearSearch(): void {
  select(Object.fromEntries(CONDITIONS.map((name) => [name, ""])));
}

function startQuery(start: Start): Query {
  const anHourAgo = Math.floor((Date.now() - HOUR_MS) / 1000) * 1000;
  return { from: start === "newest" ? "" : start, at: start === "time" ? anHourAgo : "", to: "" };
}

type Draft = Conditions & { at: string; to: string };

function draftOf({ conditions, start, at, to }: Selection): Draft {
  const textOf = (position: number) =>
    start === "time" ? formatLocalTime(position).replace(" ", "T") : String(position);
  return { ...conditions, at: textOf(at), to: to === undefined ? "" : textOf(to) };
}

const POSITION_FIELDS = {
  offset: { type: "number", min: 0 },
  time: { type: "datetime-local", step: 1, min: "1970-01-02T00:00" },
} as const;

/** The typed texts. They follow the URL when that changes, as on Back. */
function useDraft(selection: Selection): [Draft, (part: Partial<Draft>) => void] {
  const applied = draftOf(selection);
  const [state, setState] = useState({ selection, draft: applied });
  const draft = state.selection === selection ? state.draft : applied;
  return [draft, (part) => setState({ selection, draft: { ...draft, ...part } })];
}

interface FiltersProps {
  topic: Topic;
  selection: Selection;
  /** The form was submitted; the selection may be the same as before. */
  onSubmit: () => void;
  actions: ComponentChildren;
}

export function Filters({ topic, selection, onSubmit, actions }: FiltersProps) {
  const { start, conditions, uncommitted, ignoresCase } = selection;
  const [draft, edit] = useDraft(selection);
  const hasMore = uncommitted || CONDITIONS.some((name) => name !== "contains" && conditions[name]);
  const [isExpanded, setIsExpanded] = useState<boolean>();
  const showsMore = isExpanded ?? hasMore;
  const hasPosition = start === "offset" || start === "time";

  // Every control also applies what has been typed so far.
  const apply = (changes: Query = {}) => {
    const positionOf = (text: string) =>
      start === "time" ? new Date(text).getTime() || "" : hasPosition ? text : "";
    select({ ...draft, at: positionOf(draft.at), to: positionOf(draft.to), ...changes });
  };
  const field = (name: keyof Draft) => ({
    value: draft[name],
    onChange: (text: string) => edit({ [name]: text }),
  });

  return (
    <form
      class="card filters"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        apply();
        onSubmit();
      }}
    >
      <div class="row">
        <Segmented
          label="Start"
          options={STARTS}
          value={start}
          onChange={(chosen) => apply(startQuery(chosen))}
        />
        {hasPosition && (
          <>
            <TextField
              label={`From ${start}`}
              hideLabel
              required
              {...POSITION_FIELDS[start]}
              {...field("at")}
            />
            <span class="muted">up to</span>
            <TextField
              label={`Before ${start}`}
              hideLabel
              placeholder="The end"
              {...POSITION_FIELDS[start]}
              {...field("to")}
            />
          </>
        )}
        {start === "time" && (
          <span class="muted">{formatZone(new Date(draft.at).getTime() || undefined)}</span>
        )}
        <PartitionSelect
          topic={topic}
          anyLabel="All partitions"
          hideLabel
          value={selection.partition}
          onChange={(partition) => apply({ partition })}
        />
        <SearchInput label="Text in key, value or headers" {...field("contains")} />
        <Button
          label="Ignore case"
          pressed={ignoresCase}
          onClick={() => apply({ ignore_case: !ignoresCase || "" })}
        >
          Aa
        </Button>
        <Button submit>{hasPosition ? "Apply" : "Search"}</Button>
        <Button
          icon="filter"
          label="More filters"
          pressed={showsMore || hasMore}
          onClick={() => setIsExpanded(!showsMore)}
        />
        {actions}
      </div>
      {showsMore && (
        <div class="more-filters">
          <TextField label="Key equals" {...field("key")} />
          <TextField
            label="Header name"
            required={draft.header_value !== ""}
            {...field("header")}
          />
          <TextField label="Header value" placeholder="Any" {...field("header_value")} />
          <TextField
            label="JSON field"
            placeholder="customer.id"
            required={draft.equals !== ""}
            {...field("field")}
          />
          <TextField label="Field value" placeholder="Any" {...field("equals")} />
          <div class="condition">
            <TextField
              label="Condition"
              placeholder="total > 100 and (state = open or items.*.sku contains lamp)"
              hint="JSON fields with = != < <= > >= contains or exists. * is any element."
              {...field("where")}
            />
          </div>
          <Checkbox
            label="Include records of open and aborted transactions"
            value={uncommitted}
            onChange={(isOn) => apply({ uncommitted: isOn || "" })}
          />
        </div>
      )}
    </form>
  );
}
