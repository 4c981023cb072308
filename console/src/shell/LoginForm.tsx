import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, request } from "../api/client";
import { basicAuthorization, login, signIn } from "../api/login";
import { describeFailure, startSignOn } from "../api/signOn";
import { Button } from "../components/Button";
import { Segmented, TextField } from "../components/Fields";
import { ErrorNotice } from "../components/States";
import { useAction } from "../lib/action";
import { useApi } from "../lib/load";
import { useStore } from "../lib/store";

const METHODS = [
  { value: "password", label: "User and password" },
  { value: "token", label: "Bearer token" },
] as const;

const REJECTIONS = {
  password: "The user or the password is wrong.",
  token: "The token is not valid, or has expired.",
};

function SignOn() {
  const { data } = useApi<{ is_offered: boolean }>("/sign-on");
  const { problem } = useStore(login);
  const start = useAction(() =>
    startSignOn().catch((thrown: unknown) => Promise.reject(describeFailure(thrown))),
  );
  return (
    <>
      <ErrorNotice error={start.pending ? undefined : (start.error ?? problem)} />
      {data?.is_offered && (
        <>
          <Button kind="primary" pending={start.pending} onClick={start.run}>
            Sign in with your company login
          </Button>
          <p class="field-hint">or</p>
        </>
      )}
    </>
  );
}

export function LoginForm() {
  const [method, setMethod] = useState<"password" | "token">("password");
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const [token, setToken] = useState("");
  const form = useRef<HTMLFormElement>(null);

  useEffect(() => {
    document.title = "Sign in · Ottla";
    form.current?.querySelector<HTMLElement>(".field input")?.focus();
  }, []);

  const submit = useAction(async () => {
    if (method === "token" && !/^[!-~]+$/.test(token.trim())) {
      throw new Error("A token has only ASCII characters and no spaces.");
    }
    const authorization =
      method === "token" ? `Bearer ${token.trim()}` : basicAuthorization(user, password);
    try {
      await request("GET", "/session", { authorization });
    } catch (error) {
      throw error instanceof ApiError && error.status === 401
        ? new Error(REJECTIONS[method])
        : error;
    }
    signIn(authorization);
  });

  return (
    <main class="centered">
      <form
        ref={form}
        class="card login"
        onInput={submit.clearError}
        onSubmit={(event) => {
          event.preventDefault();
          submit.run();
        }}
      >
        <header>
          <img src="console/icon.svg" alt="" width={44} height={44} />
          <h1>Sign in to Ottla</h1>
          <p class="muted">Use the same credentials as a Kafka client.</p>
        </header>
        <SignOn />
        <Segmented label="Method" options={METHODS} value={method} onChange={setMethod} />
        {method === "password" ? (
          <>
            <TextField
              label="User"
              required
              autocomplete="username"
              value={user}
              onChange={setUser}
            />
            <TextField
              label="Password"
              type="password"
              required
              autocomplete="current-password"
              value={password}
              onChange={setPassword}
            />
          </>
        ) : (
          <TextField label="Token" type="password" required value={token} onChange={setToken} />
        )}
        <ErrorNotice error={submit.error} />
        <Button submit kind="primary" pending={submit.pending}>
          Sign in
        </Button>
        <p class="field-hint">You stay signed in until you close this tab.</p>
      </form>
    </main>
  );
}
