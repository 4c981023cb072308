// The parts that pages are laid out with.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { useSession } from "../api/session";
import { classes } from "../lib/format";
import type { Tone } from "./Badge";
import { Icon } from "./Icon";

interface PageHeaderProps {
  /** Also names the browser tab. */
  title: string;
  parent?: { label: string; href: string };
  badges?: ComponentChildren;
  description?: ComponentChildren;
  actions?: ComponentChildren;
}

export function PageHeader({ title, parent, badges, description, actions }: PageHeaderProps) {
  const { cluster_name } = useSession();
  useEffect(() => {
    document.title = [title, cluster_name, "Ottla"].filter(Boolean).join(" · ");
  }, [title, cluster_name]);
  return (
    <header class="page-header">
      <div class="page-heading">
        <div class="page-title">
          {parent && (
            <a class="page-parent" href={parent.href}>
              {parent.label}
              <Icon name="right" />
            </a>
          )}
          <h1 title={title}>{title}</h1>
          {badges}
        </div>
        {description && <p class="muted">{description}</p>}
      </div>
      {actions && <div class="row">{actions}</div>}
    </header>
  );
}

interface TabsProps {
  label: string;
  /** The `id` of the tab that is shown. */
  current: string;
  tabs: { id: string; label: string; href: string; count?: number }[];
}

/** Each tab is a link, so each has a URL. */
export function Tabs({ label, current, tabs }: TabsProps) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a key={tab.id} href={tab.href} aria-current={tab.id === current ? "page" : undefined}>
          {tab.label}
          {tab.count !== undefined && <span class="tab-count">{tab.count}</span>}
        </a>
      ))}
    </nav>
  );
}

interface CardProps {
  title?: string;
  description?: ComponentChildren;
  actions?: ComponentChildren;
  /** For content that has no margins of its own, unlike tables and states. */
  padded?: boolean;
  children: ComponentChildren;
}

export function Card({ title, description, actions, padded, children }: CardProps) {
  return (
    <section class="card" aria-label={title}>
      {title !== undefined && (
        <header class="card-header">
          <div>
            <h2>{title}</h2>
            {description && <p class="muted">{description}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </header>
      )}
      {padded ? <div class="card-body">{children}</div> : children}
    </section>
  );
}

interface StatProps {
  label: string;
  value: ComponentChildren;
  hint?: ComponentChildren;
  tone?: Tone;
}

/** One figure. Put several in a `Stats`. */
export function Stat({ label, value, hint, tone }: StatProps) {
  return (
    <div class={classes("stat", tone)} role="group" aria-label={label}>
      <div class="stat-label">{label}</div>
      <div class="stat-value">{value}</div>
      {hint && <div class="stat-hint">{hint}</div>}
    </div>
  );
}

export function Stats({ children }: { children: ComponentChildren }) {
  return <div class="stats">{children}</div>;
}

/** Labelled values in two columns. */
export function Facts({ items }: { items: [label: string, value: ComponentChildren][] }) {
  return (
    <dl class="facts">
      {items.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** A name that a user chose. It wraps in a table, is cut elsewhere, and is whole in its tooltip. */
export function Name({ text, href }: { text: string; href?: string }) {
  return href === undefined ? (
    <span class="name" title={text}>
      {text}
    </span>
  ) : (
    <a class="name" title={text} href={href}>
      {text}
    </a>
  );
}
