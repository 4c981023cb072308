// Paging over a source that only says what the next page is.
import { useRef } from "preact/hooks";
import { setQuery, useRoute } from "./router";

export interface Trail {
  /** Undefined on the first page. */
  back: (() => void) | undefined;
  /** False after a deep link, where `back` leads to the first page. */
  knowsPrevious: boolean;
  forward: (next: string) => void;
}

/** Keeps the position in the query parameter `name`. `scope` names the list that it belongs to. */
export function useTrail(name: string, scope: string): Trail {
  const position = useRoute().query[name] ?? "";
  const previousOf = useRef(new Map<string, string>()).current;
  const previous = previousOf.get(`${scope}\n${position}`);
  const go = (target: string | undefined) => {
    setQuery({ [name]: target });
    scrollTo(0, 0);
  };
  return {
    back: position === "" ? undefined : () => go(previous),
    knowsPrevious: position === "" || previous !== undefined,
    forward: (next) => {
      if (next !== position) {
        previousOf.set(`${scope}\n${next}`, position);
        go(next);
      }
    },
  };
}
