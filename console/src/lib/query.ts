// Query strings, for API requests and for the console's own URLs.
export type Query = Record<string, string | number | boolean | null | undefined>;

/** Leaves out null, undefined and empty values. The result is empty or starts with "?". */
export function queryString(query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value != null && value !== "") {
      parameters.set(name, String(value));
    }
  }
  const text = parameters.toString();
  return text === "" ? "" : `?${text}`;
}

/** A template tag that makes each value one path segment: path`/groups/${id}/reset`. */
export function path(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return String.raw(parts, ...values.map(encodeURIComponent));
}
