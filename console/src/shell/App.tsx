// Chooses between the login form and the console.
import { useRef } from "preact/hooks";
import { api } from "../api/client";
import { login } from "../api/login";
import { SessionContext } from "../api/session";
import type { Session } from "../api/types";
import { Failure } from "../components/States";
import { useLoad } from "../lib/load";
import { useStore } from "../lib/store";
import { LoginForm } from "./LoginForm";
import { Shell } from "./Shell";

function Console() {
  // A renewed token may have other groups.
  const { authorization } = useStore(login);
  const known = useRef<Session | undefined>(undefined);
  const load = useLoad(
    async (signal) => (known.current = await api.get<Session>("/session", {}, signal)),
    // eslint-disable-next-line react-hooks/exhaustive-deps -- the request reads the login
    [authorization],
  );
  const { error, reload } = load;
  const data = load.data ?? known.current;
  if (data === undefined) {
    return (
      <main class="centered">
        {error && <Failure error={error} what="the console" onRetry={reload} />}
      </main>
    );
  }
  return (
    <SessionContext.Provider value={data}>
      <Shell />
    </SessionContext.Provider>
  );
}

export function App() {
  return useStore(login).isRequired ? <LoginForm /> : <Console />;
}
