// Derives the sidebar from docs/README.md. Each `##` heading is a section, and each paragraph in bold a part
// of it. A page appears where it is first linked without an anchor.
import { posix } from 'node:path';
import { INDEX, pageOf, read } from './pages.js';

const TABS = /^<!-- tabs -->$[^]*?^<!-- \/tabs -->$/gm;
const ENTRY = /^## (.+)$|^\*\*([^*]+)\*\*$|^(- |\d\. )?\[([^\]]+)\]\(([^):#]+\.md)\)|\]\(([^):#]+\.md)\)/gm;

/** Returns the sections, and the files of the repository that they list. */
export function readSidebar() {
  const sections = [];
  const listed = new Set();
  let group;
  for (const [, section, part, bullet, label, ...links] of read(INDEX).replace(TABS, '').matchAll(ENTRY)) {
    if (section !== undefined) {
      group = { text: section, collapsed: sections.length > 1, items: [] };
      sections.push(group);
    } else if (part !== undefined) {
      group = { text: part, items: [] };
      sections.at(-1).items.push(group);
    } else {
      const path = posix.join('docs', links[0] ?? links[1]);
      if (group === undefined || listed.has(path)) continue;
      listed.add(path);
      // The text of a link within a sentence is no title.
      const text = bullet === undefined ? /^# (.+)$/m.exec(read(path))[1] : label;
      group.items.push({ text: text.replaceAll('`', ''), link: `/${pageOf(path)}` });
    }
  }
  return { sections, listed };
}
