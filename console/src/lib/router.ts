// Routes live in the URL's hash, as in #/topics/orders/messages?key=42.
import { type Query, queryString } from "./query";
import { Store, useStore } from "./store";

export interface Route {
  /** Still percent-encoded. */
  path: string;
  segments: string[];
  query: Readonly<Record<string, string | undefined>>;
}

interface NavigateOptions {
  /** Replaces the history entry, so that Back skips it. */
  replace?: boolean;
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

function currentRoute(): Route {
  const [path = "", ...rest] = location.hash.slice(1).split("?");
  return {
    path: path || "/",
    segments: path.split("/").filter(Boolean).map(decode),
    query: Object.fromEntries(new URLSearchParams(rest.join("?"))),
  };
}

const route = new Store(currentRoute());
addEventListener("hashchange", () => route.set(currentRoute()));

export function useRoute(): Route {
  return useStore(route);
}

/** The target of a link: href(path`/topics/${name}`, { key }). */
export function href(path: string, query?: Query): string {
  return `#${path}${queryString(query)}`;
}

/** Goes to the result of `href`. */
export function navigate(target: string, { replace = false }: NavigateOptions = {}): void {
  if (target !== location.hash) {
    history[replace ? "replaceState" : "pushState"](null, "", target);
    route.set(currentRoute());
  }
}

/** Changes some query parameters of the current view. An empty value removes one. */
export function setQuery(changes: Query, options?: NavigateOptions): void {
  const { path, query } = route.get();
  navigate(href(path, { ...query, ...changes }), options);
}

/** State that lives in a query parameter. The fallback is left out of the URL. */
export function useQueryState(name: string, fallback = ""): [string, (value: string) => void] {
  const value = useRoute().query[name] ?? fallback;
  return [value, (next) => setQuery({ [name]: next === fallback ? "" : next }, { replace: true })];
}
