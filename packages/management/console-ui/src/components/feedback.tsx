// States, errors and notices. An error is never shown as an empty result.

import type { ApiError } from '@tidemark/console';
import type { ComponentChildren } from 'preact';
import type { Query } from '../api.ts';

export type Tone = 'neutral' | 'info' | 'good' | 'warning' | 'bad';

export function Badge({ tone = 'neutral', children }: { tone?: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** A finding, with the buttons that act on it. */
export function Notice({
  tone,
  title,
  children,
  actions,
}: {
  tone: Tone;
  title: ComponentChildren;
  children?: ComponentChildren;
  actions?: ComponentChildren;
}) {
  return (
    <div class={`notice ${tone}`}>
      <div class="notice-text">
        <strong>{title}</strong>
        {children}
      </div>
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

const sentence = (text: string): string =>
  text.replace(/^(the|an?|this|no)\b/, (word) => word[0]!.toUpperCase() + word.slice(1));

export function ErrorNotice({
  error: { code, message, suggestion },
  title,
}: {
  error: ApiError;
  title?: string | undefined;
}) {
  const isDenied = code.endsWith('_AUTHORIZATION_FAILED');
  return (
    <div role="alert">
      <Notice
        tone={isDenied ? 'warning' : 'bad'}
        title={title ?? (isDenied ? 'You lack a permission' : 'That did not work')}
      >
        <p>
          {sentence(message)} {code && <code class="muted">{code}</code>}
        </p>
        {suggestion && <p>{suggestion}</p>}
      </Notice>
    </div>
  );
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Loaded<Data>({
  query: { data, error },
  children,
}: {
  query: Query<Data>;
  children: (data: Data) => ComponentChildren;
}) {
  return (
    <>
      {error && (
        <ErrorNotice error={error} title={data === undefined ? undefined : 'What you see is out of date'} />
      )}
      {data === undefined
        ? !error && (
            <p class="loading" aria-busy="true">
              Loading…
            </p>
          )
        : children(data)}
    </>
  );
}

/** Confirms an action, also to screen readers, and also if its button has disappeared. */
export function announce(text: string): void {
  const toast = Object.assign(document.createElement('p'), { textContent: text });
  document.querySelector('.toasts')?.append(toast);
  setTimeout(() => toast.remove(), 6_000);
}
