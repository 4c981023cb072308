// Chooses between the login form and the console.
import { login } from "../api/login";
import { SessionContext } from "../api/session";
import type { Session } from "../api/types";
import { Failure } from "../components/States";
import { useApi } from "../lib/load";
import { useStore } from "../lib/store";
import { LoginForm } from "./LoginForm";
import { Shell } from "./Shell";

function Console() {
  const { data, error, reload } = useApi<Session>("/session");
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
