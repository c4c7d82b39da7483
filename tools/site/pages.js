// Writes the pages of the site: docs/README.md and everything that can be reached from it by links. Markdown
// files, and the files that users copy, become pages. Links to other files lead to the repository on GitHub.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../../', import.meta.url));
export const INDEX = 'docs/README.md';

const { GITHUB_SERVER_URL = 'https://github.com', GITHUB_REPOSITORY, GITHUB_SHA = 'HEAD' } = process.env;
export const REPOSITORY = GITHUB_REPOSITORY ? `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}` : undefined;

/** With a `target`, VitePress lets the browser load a page instead of looking for it among its own. */
export const API_REFERENCES = [
  { text: 'Node', link: '/api/node/index.html', target: '_self' },
  { text: 'Python', link: '/api/python/tidemark.html', target: '_self' },
  { text: 'Go', link: '/api/go/tidemark.html' },
  { text: 'gRPC', link: '/reference/grpc-api.html' },
  { text: 'HTTP', link: '/api/http/index.html', target: '_self' },
];

const COPIED_BY_USERS = /^(deploy|docs|examples|proto|LICENSE)(\/|$)/;
const IMAGE = /\.(png|svg)$/;
/** Code comes first, so that nothing in it counts as a link. */
const CODE_OR_LINK =
  /^ *```[^]*?^ *```$|`[^`]+`|\[((?:`[^`]+`|[^[\]`])*)\]\((?!\w+:|#)([^)\s]+)\)|(?<=<img src=")([^"]+)/gm;
const LANGUAGES = { Dockerfile: 'docker', 'nginx.conf': 'nginx' };
const HIGHLIGHTED = /\.(go|html|java|js|json|proto|py|sh|sql|toml|ts|xml|ya?ml)$/;

export const read = (path) => readFileSync(ROOT + path, 'utf8');
const isFolder = (path) => statSync(ROOT + path).isDirectory();

/** Returns the Markdown file of the site for a file or folder of the repository. */
export function pageOf(path) {
  if (path === 'README.md') return 'overview.md';
  // GitHub Pages does not publish names that begin with a dot.
  const page = path.replace(/^docs\//, '').replace(/(^|\/)\./g, '$1_');
  if (isFolder(path)) return `${page}/files.md`;
  if (page.endsWith('.md')) return page.replace(/(^|\/)README\.md$/, '$1index.md');
  // VitePress cannot resolve a link to `index.html.md`.
  return `${page.replace(/\.html$/, '-html')}.md`;
}

function folderAsMarkdown(path) {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', args, { cwd: ROOT + path, encoding: 'utf8' }).split('\0');
  const items = files
    .filter((file) => file !== '' && !IMAGE.test(file) && existsSync(`${ROOT}${path}/${file}`))
    .map((file) => `- [\`${file}\`](${posix.basename(path)}/${file})`);
  return `# \`${path}/\`\n\n${items.join('\n')}\n`;
}

function sourceAsMarkdown(path) {
  const language =
    LANGUAGES[posix.basename(path)] ?? HIGHLIGHTED.exec(path.replace(/\.[mc]js$/, '.js'))?.[1] ?? 'text';
  const fence = '`'.repeat(8);
  return `# \`${path}\`\n\n${fence}${language}\n${read(path).trimEnd()}\n${fence}\n`;
}

export function writePages(folder) {
  const paths = new Set([INDEX]);

  /** Returns undefined if the target is neither on the site nor in a known repository. */
  function addressOf(link, from) {
    const [file, anchor] = link.split(/(?=#)/);
    const path = posix.join(posix.dirname(from), file).replace(/\/$/, '');
    if (!existsSync(ROOT + path)) throw new Error(`${from} links to ${path}, which does not exist`);
    const relative = (target) => `./${posix.relative(posix.dirname(pageOf(from)), target)}`;
    if (path === 'docs/reference/openapi.json') return relative('api/http/openapi.json');
    if (IMAGE.test(path)) {
      // VitePress imports an image that a page shows. The target of a link must be a public file.
      for (const to of [folder, `${folder}/public`]) cpSync(ROOT + path, `${to}/${path}`);
      return relative(path);
    }
    if (!path.endsWith('.md') && !COPIED_BY_USERS.test(path))
      return REPOSITORY && `${REPOSITORY}/blob/${GITHUB_SHA}/${path}${anchor ?? ''}`;
    paths.add(path);
    return relative(pageOf(path)) + (anchor ?? '');
  }

  const withLinks = (markdown, path) =>
    markdown.replace(CODE_OR_LINK, (match, text, link, image) => {
      if (image !== undefined) return addressOf(image, path);
      if (link === undefined) return match;
      const address = addressOf(link, path);
      return address === undefined ? text : `[${text}](${address})`;
    });

  // The loop also visits the paths that are added while it runs.
  for (const path of paths) {
    let markdown;
    if (isFolder(path)) markdown = withLinks(folderAsMarkdown(path), path);
    else markdown = path.endsWith('.md') ? withLinks(read(path), path) : sourceAsMarkdown(path);
    const page = `${folder}/${pageOf(path)}`;
    mkdirSync(posix.dirname(page), { recursive: true });
    writeFileSync(page, `---\nsource: ${path}\n---\n\n${path === INDEX ? withApiLinks(markdown) : markdown}`);
  }
}

/** These links cannot be in the file, because on GitHub their targets do not exist. */
function withApiLinks(markdown) {
  const links = API_REFERENCES.map(({ text, link }) => `- <a href=".${link}" target="_self">${text}</a>`);
  return markdown.replace('<!-- api references -->', links.join('\n'));
}
