// Sign-in with OpenID Connect. The broker talks to the provider; this tab keeps all state.
import { readStored, writeStored } from "../lib/storage";
import { login, type Renewal, signIn, signOut } from "./login";
import { ApiError, send, toError } from "./send";

const RETRY_MS = 3000;

/** A sign-in for which the browser has gone to the provider. */
interface Attempt {
  state: string;
  verifier: string;
  nonce: string;
  /** The route that was open. */
  hash: string;
}

interface Tokens {
  token: string;
  refresh_token: string | null;
  expires_in_ms: number;
}

async function step<T>(name: string, body: object): Promise<T> {
  return (await (await send("POST", `/sign-on/${name}`, { body })).json()) as T;
}

/** It has the path prefix of a proxy, which the broker does not know. */
function pageUrl(): string {
  return location.origin + location.pathname;
}

function accept(tokens: Tokens, earlier?: string): void {
  const refreshToken = tokens.refresh_token ?? earlier;
  const now = Date.now();
  const times = { dueMs: now + tokens.expires_in_ms * 0.7, expiresMs: now + tokens.expires_in_ms };
  signIn(`Bearer ${tokens.token}`, refreshToken === undefined ? null : { refreshToken, ...times });
}

export function describeFailure(thrown: unknown, subject = "The sign-in failed"): Error {
  return new Error(`${subject}: ${toError(thrown).message.replace(/\.?$/, ".")}`);
}

export async function startSignOn(): Promise<void> {
  // After a sign-out, the provider's own session must not sign the next person in, in any tab.
  const prompts = readStored("localStorage", "signedOut") !== null;
  const { url, ...secrets } = await step<{ url: string } & Omit<Attempt, "hash">>("start", {
    redirect_uri: pageUrl(),
    prompts,
  });
  writeStored("sessionStorage", "attempt", JSON.stringify({ ...secrets, hash: location.hash }));
  location.assign(url);
}

async function redeem(query: URLSearchParams, attempt: Attempt | null): Promise<void> {
  if (attempt?.state !== query.get("state")) {
    throw new Error("this tab has not started it");
  }
  if (query.has("error")) {
    throw new Error(`the provider says "${query.get("error_description") ?? query.get("error")}"`);
  }
  const { verifier, nonce } = attempt;
  const body = { code: query.get("code"), verifier, nonce, redirect_uri: pageUrl() };
  accept(await step<Tokens>("code", body));
  writeStored("localStorage", "signedOut", null);
}

/** Ends the sign-in from which the provider has sent the browser back, if there is one. */
export async function finishSignOn(): Promise<void> {
  const query = new URLSearchParams(location.search);
  if (!query.has("state") || !(query.has("code") || query.has("error"))) {
    return;
  }
  const attempt = JSON.parse(readStored("sessionStorage", "attempt") ?? "null") as Attempt | null;
  writeStored("sessionStorage", "attempt", null);
  history.replaceState(null, "", pageUrl() + (attempt?.hash ?? ""));
  dispatchEvent(new HashChangeEvent("hashchange"));
  try {
    await redeem(query, attempt);
  } catch (thrown) {
    // A link from another page must not end a login.
    if (attempt !== null || login.get().authorization === null) {
      signOut(describeFailure(thrown));
    }
  }
}

let renewing: Promise<void> | undefined;

async function renew(renewal: Renewal): Promise<void> {
  const outcome = await step<Tokens>("refresh", { refresh_token: renewal.refreshToken }).catch(
    toError,
  );
  const { authorization, renewal: current } = login.get();
  if (current !== renewal || authorization === null) {
    return;
  }
  if (!(outcome instanceof Error)) {
    accept(outcome, renewal.refreshToken);
    return;
  }
  // Without the provider, a login lasts as long as its token. A broker that restarts ends none.
  const mayPass =
    outcome instanceof ApiError &&
    outcome.isTransient &&
    (outcome.code !== "PROVIDER_UNAVAILABLE" || Date.now() < renewal.expiresMs);
  if (mayPass) {
    signIn(authorization, { ...renewal, dueMs: Date.now() + RETRY_MS });
  } else {
    signOut(describeFailure(outcome, "The session has ended"));
  }
}

/** A request waits for the next token only if the current one has expired. */
export async function renewIfDue(): Promise<void> {
  const { renewal } = login.get();
  if (renewal === null || Date.now() < Math.min(renewal.dueMs, renewal.expiresMs)) {
    return;
  }
  renewing ??= renew(renewal).finally(() => (renewing = undefined));
  if (Date.now() >= renewal.expiresMs) {
    await renewing;
  }
}

export function leave(): void {
  const { renewal } = login.get();
  signOut();
  writeStored("localStorage", "signedOut", "true");
  if (renewal !== null) {
    // The tab has forgotten the token, whether or not the provider can be reached.
    step("revoke", { refresh_token: renewal.refreshToken }).catch(() => undefined);
  }
}
