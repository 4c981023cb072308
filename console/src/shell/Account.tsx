// The signed-in user, with the groups of its token.
import { useState } from "preact/hooks";
import { useSession } from "../api/session";
import { leave } from "../api/signOn";
import { Button } from "../components/Button";
import { Dialog } from "../components/Dialog";
import { Icon } from "../components/Icon";
import { Name } from "../components/Layout";

export function Account() {
  const { user, groups } = useSession();
  const [showsGroups, setShowsGroups] = useState(false);
  const label = groups.length === 1 ? "1 group" : `${groups.length} groups`;
  return (
    <>
      <div class="account">
        <Icon name="user" />
        <Name text={user ?? ""} />
        {groups.length > 0 && (
          <Button
            kind="ghost"
            small
            icon="groups"
            label={label}
            onClick={() => setShowsGroups(true)}
          />
        )}
        <Button kind="ghost" small icon="signOut" label="Sign out" onClick={leave} />
      </div>
      {showsGroups && (
        <Dialog title={`User:${user ?? ""}`} onClose={() => setShowsGroups(false)}>
          <p class="muted">The ACLs of these groups apply too. They come from the login's token.</p>
          <ul class="account-groups">
            {groups.map((group) => (
              <li key={group}>Group:{group}</li>
            ))}
          </ul>
        </Dialog>
      )}
    </>
  );
}
