// The frame around every page.
import type { ComponentChildren } from "preact";
import { useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { toError } from "../api/client";
import { NotFound } from "../components/NotFound";
import { Failure } from "../components/States";
import { Toasts } from "../components/Toasts";
import { useRoute } from "../lib/router";
import { sections } from "./sections";
import { ShortcutsDialog, useShortcuts } from "./Shortcuts";
import { Sidebar } from "./Sidebar";

/** Keeps the navigation usable when a page throws. */
function Boundary({ children }: { children: ComponentChildren }) {
  const [thrown, reset] = useErrorBoundary() as [unknown, () => void];
  return thrown ? <Failure error={toError(thrown)} what="this page" onRetry={reset} /> : children;
}

export function Shell() {
  const route = useRoute();
  const [id = "overview", ...segments] = route.segments;
  const Page = sections.find((section) => section.id === id)?.Page ?? NotFound;
  const main = useRef<HTMLElement>(null);
  const [showsShortcuts, setShowsShortcuts] = useState(false);
  useShortcuts(() => setShowsShortcuts(true));

  // A followed link may vanish with its page; the keyboard then goes on from the new content.
  const shownPath = useRef(route.path);
  useLayoutEffect(() => {
    if (shownPath.current !== route.path && document.activeElement === document.body) {
      main.current?.focus({ preventScroll: true });
    }
    shownPath.current = route.path;
    scrollTo(0, 0);
  }, [route.path]);

  return (
    <div class="shell">
      <button type="button" class="button skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <Sidebar current={id} onShowShortcuts={() => setShowsShortcuts(true)} />
      <main ref={main} class="page" tabIndex={-1}>
        <Boundary key={id}>
          <Page segments={segments} />
        </Boundary>
      </main>
      {showsShortcuts && <ShortcutsDialog onClose={() => setShowsShortcuts(false)} />}
      <Toasts />
    </div>
  );
}
