import { login } from "../api/login";
import { useSession } from "../api/session";
import { Badge } from "../components/Badge";
import { Button } from "../components/Button";
import { Segmented } from "../components/Fields";
import { Icon } from "../components/Icon";
import { href } from "../lib/router";
import { useStore } from "../lib/store";
import { chooseTheme, themeChoice } from "../lib/theme";
import { Account } from "./Account";
import { sections } from "./sections";

const THEMES = [
  { value: "system", label: "System theme", icon: "system" },
  { value: "light", label: "Light theme", icon: "light" },
  { value: "dark", label: "Dark theme", icon: "dark" },
] as const;

interface SidebarProps {
  current: string;
  onShowShortcuts: () => void;
}

export function Sidebar({ current, onShowShortcuts }: SidebarProps) {
  const session = useSession();
  const theme = useStore(themeChoice);
  const isSignedIn = useStore(login).authorization !== null;
  return (
    <aside class="sidebar">
      <a class="brand" href={href("/")}>
        <img src="console/icon.svg" alt="" width={26} height={26} />
        Ottla
        <span class="brand-version">{session.version}</span>
      </a>
      {session.cluster_name && (
        <strong class="cluster-name" title="The name of this cluster">
          {session.cluster_name}
        </strong>
      )}
      <nav aria-label="Main">
        {sections.map(({ id, label, icon }) => (
          <a key={id} href={href(`/${id}`)} aria-current={id === current ? "page" : undefined}>
            <Icon name={icon} />
            {label}
          </a>
        ))}
      </nav>
      <div class="sidebar-footer">
        {session.read_only && (
          <Badge
            tone="warn"
            title="ottla.http.api.read.only is set, so nothing can be changed here."
          >
            <Icon name="lock" />
            Read-only
          </Badge>
        )}
        {isSignedIn && <Account />}
        <div class="sidebar-tools">
          <Segmented label="Theme" options={THEMES} value={theme} onChange={chooseTheme} />
          <Button
            kind="ghost"
            small
            icon="keyboard"
            label="Keyboard shortcuts"
            onClick={onShowShortcuts}
          />
        </div>
      </div>
    </aside>
  );
}
