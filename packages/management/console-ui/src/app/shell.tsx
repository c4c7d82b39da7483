// The menu and the current page.

import type { ComponentType } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { errorOf } from '../api.ts';
import { Badge, Empty, ErrorNotice } from '../components/feedback.tsx';
import { Page } from '../components/layout.tsx';
import { href, useRoute } from '../router.ts';
import { useUser } from '../session.ts';
import { menu } from './routes.ts';

export function Shell({ onLogout }: { onLogout: (() => void) | undefined }) {
  const { principal, namespace, isReadOnly, nodeId, version } = useUser();
  const { page, parameters } = useRoute();
  const main = useRef<HTMLElement>(null);
  const nav = useRef<HTMLElement>(null);
  const current = menu.find(({ pages }) => Object.hasOwn(pages, page));
  const view = `${page} ${parameters.get('name') ?? ''}`;
  useLayoutEffect(() => {
    // In a narrow window, the menu scrolls sideways.
    nav.current!.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
    scrollTo(0, 0);
    main.current!.focus({ preventScroll: true });
  }, [view]);
  useEffect(() => {
    addEventListener('keydown', focusSearch);
    return () => removeEventListener('keydown', focusSearch);
  }, []);
  return (
    <div class="shell">
      <aside class="sidebar">
        <a class="brand" href={href('overview')}>
          <img src="icon.svg" alt="" />
          Tidemark
        </a>
        <nav ref={nav} aria-label="Main">
          {menu.map((item) => (
            <a
              key={item.title}
              href={href(Object.keys(item.pages)[0]!)}
              aria-current={item === current ? 'page' : undefined}
            >
              <svg viewBox="0 0 24 24" aria-hidden="true">
                <path d={item.icon} />
              </svg>
              {item.title}
            </a>
          ))}
        </nav>
        <footer>
          <div class="row">
            <strong>{principal === 'User:ANONYMOUS' ? 'No login' : principal.replace(/^User:/, '')}</strong>
            {namespace && <Badge tone="info">{namespace}</Badge>}
            {isReadOnly && <Badge tone="warning">read-only</Badge>}
          </div>
          <div class="row">
            <ThemeSelect />
            {onLogout && (
              <button class="small" onClick={onLogout}>
                Log out
              </button>
            )}
          </div>
          <small>
            Node {nodeId} · {version} · <a href="api/openapi.json">API</a>
          </small>
        </footer>
      </aside>
      <main ref={main} tabIndex={-1}>
        <Guarded key={view} Content={current?.pages[page] ?? NotFound} />
      </main>
      <div class="toasts" role="status" />
    </div>
  );
}

/** A bug in one page leaves the menu usable. */
function Guarded({ Content }: { Content: ComponentType }) {
  const thrown: unknown = useErrorBoundary(reportError)[0];
  return thrown === undefined ? (
    <Content />
  ) : (
    <ErrorNotice title="This page has failed" error={errorOf(thrown)} />
  );
}

const NotFound = () => (
  <Page title="Not found">
    <Empty title="There is no such page">
      <a href={href('overview')}>Go to the overview</a>
    </Empty>
  </Page>
);

function focusSearch(event: KeyboardEvent): void {
  const search = document.querySelector<HTMLElement>('input[type=search]');
  if (
    event.key !== '/' ||
    search === null ||
    (event.target as Element).closest('input, textarea, select, dialog')
  )
    return;
  event.preventDefault();
  search.focus();
}

function ThemeSelect() {
  const [theme, setTheme] = useState(localStorage.getItem('tidemark-theme') ?? 'system');
  useLayoutEffect(() => {
    document.documentElement.dataset['theme'] = theme;
    localStorage.setItem('tidemark-theme', theme);
  }, [theme]);
  return (
    <select
      class="small"
      aria-label="Theme"
      value={theme}
      onChange={(event) => setTheme(event.currentTarget.value)}
    >
      <option value="system">Auto</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  );
}
