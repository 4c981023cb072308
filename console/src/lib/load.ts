// Hooks that load data and keep it fresh.
import { useCallback, useEffect, useState } from "preact/hooks";
import { api, ApiError, toError } from "../api/client";
import { type Query, queryString } from "./query";
import { sleep, whenVisible } from "./timing";

export interface Load<T> {
  /** The last result. It stays when a later poll fails for a passing reason. */
  data: T | undefined;
  error: Error | undefined;
  /** No response for the current inputs has arrived yet. */
  loading: boolean;
  reload: () => void;
}

export interface LoadOptions {
  /** The pause between a response and the next request. Polling stops in a hidden tab. */
  pollMs?: number;
  /** Shows the result for the previous inputs until the new one arrives. */
  keepPrevious?: boolean;
}

type Loader<T> = (signal: AbortSignal) => Promise<T>;

interface Outcome<T> {
  loader?: Loader<T>;
  data?: T;
  error?: Error;
}

/** Calls `load` at first, whenever `inputs` change, and on `reload`. */
export function useLoad<T>(load: Loader<T>, inputs: unknown[], options: LoadOptions = {}): Load<T> {
  const { pollMs, keepPrevious = false } = options;
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the rule checks the callers' inputs
  const loader = useCallback(load, inputs);
  const [outcome, setOutcome] = useState<Outcome<T>>({});
  const [reloads, setReloads] = useState(0);

  useEffect(() => {
    const controller = new AbortController();
    void poll(loader, pollMs, controller.signal, setOutcome);
    return () => controller.abort();
  }, [loader, pollMs, reloads]);

  const isCurrent = outcome.loader === loader;
  return {
    data: isCurrent || keepPrevious ? outcome.data : undefined,
    error: isCurrent ? outcome.error : undefined,
    loading: !isCurrent,
    reload: useCallback(() => setReloads((count) => count + 1), []),
  };
}

async function poll<T>(
  loader: Loader<T>,
  pollMs: number | undefined,
  signal: AbortSignal,
  update: (change: (last: Outcome<T>) => Outcome<T>) => void,
): Promise<void> {
  do {
    try {
      const data = await loader(signal);
      signal.throwIfAborted();
      update(() => ({ loader, data }));
    } catch (thrown) {
      if (signal.aborted) {
        return;
      }
      const error = toError(thrown);
      const isTransient = error instanceof ApiError && error.isTransient;
      update((last) => ({
        loader,
        error,
        data: isTransient && last.loader === loader ? last.data : undefined,
      }));
      // Each denied request is written to the audit log, so it is not repeated.
      if (error instanceof ApiError && error.isDenied) {
        return;
      }
    }
    if (pollMs === undefined) {
      return;
    }
    await sleep(pollMs, signal);
    await whenVisible(signal);
  } while (!signal.aborted);
}

/** Loads one resource of the API. */
export function useApi<T>(path: string, options: LoadOptions & { query?: Query } = {}): Load<T> {
  const target = path + queryString(options.query);
  return useLoad((signal) => api.get<T>(target, {}, signal), [target], options);
}
