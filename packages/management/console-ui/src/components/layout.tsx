// The frame of a page and its parts.

import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { currentRoute, href, parameter } from '../router.ts';
import type { Tone } from './feedback.tsx';

interface HeadedProps {
  title: string;
  description?: ComponentChildren;
  actions?: ComponentChildren;
  children: ComponentChildren;
}

export function Page({
  title,
  description,
  actions,
  badges,
  parent,
  children,
}: HeadedProps & { badges?: ComponentChildren; parent?: { title: string; href: string } }) {
  useEffect(() => void (document.title = `${title} · Tidemark`), [title]);
  return (
    <>
      <header class="heading">
        <div>
          {parent && (
            <a class="parent" href={parent.href}>
              {parent.title}
            </a>
          )}
          <div class="row">
            <h1>{title}</h1>
            {badges}
          </div>
          {description && <p class="muted">{description}</p>}
        </div>
        <div class="row">{actions}</div>
      </header>
      {children}
    </>
  );
}

export function Section({ title, description, actions, children }: HeadedProps) {
  return (
    <section class="stack" aria-label={title}>
      <div class="heading">
        <div>
          <h2>{title}</h2>
          {description && <p class="muted">{description}</p>}
        </div>
        <div class="row">{actions}</div>
      </div>
      {children}
    </section>
  );
}

/** Shows the tab in the parameter `tab`, or the first one. Changing it keeps only the parameter `name`. */
export function Tabs({
  tabs,
}: {
  tabs: readonly { id: string; title: ComponentChildren; content: ComponentChildren }[];
}) {
  const current = tabs.find(({ id }) => id === parameter('tab')) ?? tabs[0]!;
  return (
    <>
      <nav class="tabs" aria-label="Views">
        {tabs.map(({ id, title }) => (
          <a
            key={id}
            href={href(currentRoute().page, { name: parameter('name'), tab: id })}
            aria-current={id === current.id ? 'page' : undefined}
          >
            {title}
          </a>
        ))}
      </nav>
      <div key={current.id} class="stack">
        {current.content}
      </div>
    </>
  );
}

/** Key figures in a row of tiles. */
export function Stats({
  items,
}: {
  items: readonly {
    label: string;
    value: ComponentChildren;
    note?: ComponentChildren;
    tone?: Tone | undefined;
  }[];
}) {
  return (
    <dl class="stats">
      {items.map(({ label, value, note, tone = '' }) => (
        <div key={label} class={`card ${tone}`}>
          <dt>{label}</dt>
          <dd>
            {value}
            {note && <small>{note}</small>}
          </dd>
        </div>
      ))}
    </dl>
  );
}

/** Leaves out undefined values. */
export function Facts({ items }: { items: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(items).map(
        ([label, value]) =>
          value !== undefined && (
            <div key={label}>
              <dt>{label}</dt>
              <dd>{value}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
