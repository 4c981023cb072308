// Loading, empty and error states.
import type { ComponentChildren } from "preact";
import { ApiError } from "../api/client";
import type { Load } from "../lib/load";
import type { Tone } from "./Badge";
import { Button } from "./Button";
import { Icon, type IconName } from "./Icon";

export function Loading() {
  return (
    <div class="skeleton" role="status" aria-label="Loading">
      <div />
      <div />
      <div />
    </div>
  );
}

interface EmptyProps {
  icon?: IconName;
  title: string;
  /** Why there is nothing, or what to do next. */
  children?: ComponentChildren;
  action?: ComponentChildren;
}

export function Empty({ icon = "empty", title, children, action }: EmptyProps) {
  return (
    <div class="state">
      <span class="state-icon">
        <Icon name={icon} />
      </span>
      <h3>{title}</h3>
      {children && <p>{children}</p>}
      {action && <div class="row">{action}</div>}
    </div>
  );
}

interface NoticeProps {
  tone?: Tone;
  action?: ComponentChildren;
  children: ComponentChildren;
}

export function Notice({ tone = "neutral", action, children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : undefined}>
      <Icon
        name={tone === "good" ? "check" : tone === "warn" || tone === "bad" ? "alert" : "info"}
      />
      <div>{children}</div>
      {action}
    </div>
  );
}

/** Nothing without items. */
export function ListNotice({
  tone,
  title,
  items = [],
}: {
  tone?: Tone;
  title: string;
  items?: string[];
}) {
  return items.length === 0 ? null : (
    <Notice tone={tone}>
      <strong>{title}</strong>
      <ul>
        {items.map((item, index) => (
          <li key={index}>{item}</li>
        ))}
      </ul>
    </Notice>
  );
}

/** The failure of an action; nothing without one. */
export function ErrorNotice({ error }: { error: Error | undefined }) {
  return error ? <Notice tone="bad">{error.message}</Notice> : null;
}

interface FailureProps {
  error: Error;
  /** The subject of the failed request, such as "the quorum". */
  what: string;
  /** The ACL that it takes, such as "Describe on the cluster". */
  needs?: string;
  onRetry?: () => void;
}

export function Failure({ error, what, needs, onRetry }: FailureProps) {
  if (error instanceof ApiError && error.isDenied) {
    return (
      <Empty icon="lock" title={`No permission to see ${what}`}>
        {needs === undefined ? error.message : `This needs ${needs}.`}
      </Empty>
    );
  }
  return (
    <div class="failure" role="alert">
      <Empty
        icon="alert"
        title={`Cannot ${error instanceof ApiError && error.isNotFound ? "find" : "load"} ${what}`}
        action={
          onRetry && (
            <Button icon="refresh" onClick={onRetry}>
              Try again
            </Button>
          )
        }
      >
        {error.message}
      </Empty>
    </div>
  );
}

interface LoadedProps<T> extends Pick<FailureProps, "what" | "needs"> {
  load: Load<T>;
  /** Puts the loading and error states in a card, for content that is not inside one. */
  framed?: boolean;
  children: (data: T) => ComponentChildren;
}

/** Shows the data of a load, or the reason that there is none. */
export function Loaded<T>({ load, what, needs, framed, children }: LoadedProps<T>) {
  const { data, error, reload } = load;
  if (data === undefined) {
    const state = error ? (
      <Failure error={error} what={what} needs={needs} onRetry={reload} />
    ) : (
      <Loading />
    );
    return framed ? <div class="card">{state}</div> : state;
  }
  return (
    <>
      {error && <Notice tone="warn">This may be out of date. {error.message}</Notice>}
      {children(data)}
    </>
  );
}
