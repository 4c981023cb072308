// The state of an operation that the user starts.
import { useState } from "preact/hooks";
import { toError } from "../api/client";

export interface Action<Arguments extends unknown[]> {
  run: (...parameters: Arguments) => void;
  pending: boolean;
  error: Error | undefined;
  clearError: () => void;
}

/** An exception of `perform` becomes `error`. `run` does nothing while a call is pending. */
export function useAction<Arguments extends unknown[]>(
  perform: (...parameters: Arguments) => Promise<unknown>,
): Action<Arguments> {
  const [state, setState] = useState<{ pending: boolean; error?: Error }>({ pending: false });
  const attempt = async (parameters: Arguments) => {
    setState({ pending: true });
    try {
      await perform(...parameters);
      setState({ pending: false });
    } catch (thrown) {
      setState({ pending: false, error: toError(thrown) });
    }
  };
  return {
    run: (...parameters) => {
      if (!state.pending) {
        void attempt(parameters);
      }
    },
    pending: state.pending,
    error: state.error,
    clearError: () => setState((last) => (last.error ? { pending: false } : last)),
  };
}
