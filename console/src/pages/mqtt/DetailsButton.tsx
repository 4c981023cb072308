// A button whose dialog loads one resource. Unlike DialogButton, it works in read-only mode.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Button } from "../../components/Button";
import { Dialog } from "../../components/Dialog";
import { Loaded } from "../../components/States";
import { useApi } from "../../lib/load";

const POLL_MS = 3000;

interface DetailsProps<T> {
  label: string;
  title: string;
  path: string;
  needs: string;
  children: (data: T) => ComponentChildren;
}

function Details<T>({ title, path, needs, children }: DetailsProps<T>) {
  const load = useApi<T>(path, { pollMs: POLL_MS });
  return (
    <Loaded load={load} what={`the ${title.toLowerCase()}`} needs={needs}>
      {children}
    </Loaded>
  );
}

export function DetailsButton<T>(props: DetailsProps<T>) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button small onClick={() => setOpen(true)}>
        {props.label}
      </Button>
      {isOpen && (
        <Dialog title={props.title} wide onClose={() => setOpen(false)}>
          <Details {...props} />
        </Dialog>
      )}
    </>
  );
}
