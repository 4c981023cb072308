// Long-running work that reports its progress and can be cancelled.
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { toError } from "../api/client";

type Work<T> = (signal: AbortSignal) => AsyncIterable<T>;

interface Outcome<T> {
  work?: Work<T>;
  status: "running" | "done" | "cancelled" | "failed";
  /** The last value that the work has yielded. */
  progress?: T;
  error?: Error;
}

export interface Job<T> extends Omit<Outcome<T>, "work"> {
  cancel: () => void;
  restart: () => void;
}

/** Runs `run` at first and whenever `inputs` or `revision` change. Leaving the view cancels it. */
export function useJob<T>(run: Work<T>, inputs: unknown[], revision = 0): Job<T> {
  const [restarts, setRestarts] = useState(0);
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the rule checks the callers' inputs
  const work = useCallback<Work<T>>((signal) => run(signal), [...inputs, revision, restarts]);
  const [outcome, setOutcome] = useState<Outcome<T>>({ status: "running" });
  const cancel = useRef<() => void>(null);

  useEffect(() => {
    const controller = new AbortController();
    let progress: T | undefined;
    const report = (status: Outcome<T>["status"], error?: Error) => {
      if (!controller.signal.aborted) {
        setOutcome({ work, status, progress, error });
      }
    };
    const perform = async () => {
      for await (progress of work(controller.signal)) {
        controller.signal.throwIfAborted();
        report("running");
      }
    };
    perform().then(
      () => report("done"),
      (thrown: unknown) => report("failed", toError(thrown)),
    );
    cancel.current = () => {
      report("cancelled");
      controller.abort();
    };
    return () => controller.abort();
  }, [work]);

  return {
    ...(outcome.work === work ? outcome : { status: "running" }),
    cancel: () => cancel.current?.(),
    restart: () => setRestarts((count) => count + 1),
  };
}
