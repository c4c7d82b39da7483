// Checks that the links, paths and make targets in the documentation exist. Other tests run its examples.
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const INDEX = 'docs/README.md';
const FOLDERS = [
  '.ci',
  '.github',
  'clients',
  'deploy',
  'docs',
  'examples',
  'findings',
  'packages',
  'proto',
  'test',
  'tools',
];
const BUILD_OUTPUT = /(^|\/)(node_modules|dist|target|\.venv)(\/|$)/;
const CODE_BLOCK = /^ *```[^]*?^ *```$/gm;
const SOURCE_FILE = /(\.(ts|c?js|json|ya?ml|sh|proto|md)|[A-Z]\w+file|\.ci\/run)$/;

/** All files and folders below `folder`, from the root of the repository. */
function pathsIn(folder: string): string[] {
  return readdirSync(ROOT + folder, { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (!entry.isDirectory()) return [path];
    const isSource = folder === '' ? FOLDERS.includes(path) : !BUILD_OUTPUT.test(path);
    return isSource ? [path, ...pathsIn(path)] : [];
  });
}

const read = (file: string): string => readFileSync(ROOT + file, 'utf8');
const proseOf = (page: string): string => read(page).replace(CODE_BLOCK, '');
const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map((match) => match[1]!);
const codeSpansOf = (page: string): string[] => captures(proseOf(page), /`([^`]+)`/g);

/** The relative links of a page, as `path` or `path#anchor` from the root of the repository. */
function linksOf(page: string): string[] {
  return captures(proseOf(page), /\]\((?!\w+:)([^)\s]+)\)/g).map((link) =>
    link.startsWith('#') ? page + link : posix.join(posix.dirname(page), link).replace(/\/$/, ''),
  );
}

/** The anchors that GitHub derives from the headings. */
function anchorsOf(page: string): string[] {
  return captures(proseOf(page), /^#+ (.+)$/gm).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

/** Fails with all broken references, each with its file. It also fails if there is no reference to check. */
function expectNoneBroken(
  files: readonly string[],
  referencesIn: (file: string) => string[],
  isBroken: (reference: string) => boolean,
): void {
  const found = files.flatMap((file) => referencesIn(file).map((reference) => ({ file, reference })));
  expect(found, 'references to check').not.to.have.length(0);
  const broken = found
    .filter(({ reference }) => isBroken(reference))
    .map(({ file, reference }) => `${file}: ${reference}`);
  if (broken.length > 0) expect.fail(`not found:\n${broken.join('\n')}`);
}

describe('documentation', () => {
  const paths = pathsIn('');
  const pages = paths.filter((path) => path.endsWith('.md'));

  function isBroken(link: string): boolean {
    const [path = '', anchor] = link.split('#');
    return !paths.includes(path) || (anchor !== undefined && !anchorsOf(path).includes(anchor));
  }

  it('links to files and headings that exist', () => {
    expectNoneBroken(pages, linksOf, isBroken);
  });

  it('names files and folders that exist', () => {
    // A page may leave out the beginning of a path. `*` is any name, and recipes use AREA and NAME for what
    // is still to be written.
    const listing = paths.map((path) => `/${path}\n`).join('');
    const exists = (path: string): boolean => {
      const end = path.replace(/^(\.\.?\/)+|\/(AREA|NAME)\b.*|\/$/g, '').replaceAll('.', '\\.');
      return new RegExp(`/${end.replaceAll('*', '[^/\\n]*')}\\n`).test(listing);
    };
    const isPath = (text: string, page: string): boolean =>
      /^[\w.*][\w.*/-]+$/.test(text) &&
      !BUILD_OUTPUT.test(text) &&
      (FOLDERS.some((folder) => text.startsWith(`${folder}/`)) ||
        /\w\.ts$/.test(text) ||
        // In docs/, other folders are those of a running node. In clients/, they are prefixes of IDs.
        (text.endsWith('/') && !/^(docs|clients)\//.test(page)));
    expectNoneBroken(
      pages,
      (page) => codeSpansOf(page).filter((text) => isPath(text, page)),
      (path) => !exists(path),
    );
  });

  it('has the pages that comments and messages refer to', () => {
    const sources = paths.filter((path) => SOURCE_FILE.test(path));
    expectNoneBroken(
      sources,
      (file) => captures(read(file), /(?<![\w/])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g),
      isBroken,
    );
  });

  it('uses make targets that exist', () => {
    const targets = captures(read('Makefile'), /^([a-z][\w-]*):/gm);
    expectNoneBroken(
      pages,
      (page) => {
        const code = [...codeSpansOf(page), ...(read(page).match(CODE_BLOCK) ?? [])].join('\n');
        return captures(code, /(?:^|[$&`]) *make\s+([a-z][\w-]*)/gm);
      },
      (name) => !targets.includes(name),
    );
  });

  it('lists every page in the index', () => {
    const listed = [INDEX, ...linksOf(INDEX)];
    expectNoneBroken(
      [INDEX],
      () => pages.filter((page) => page.startsWith('docs/')),
      (page) => !listed.includes(page),
    );
  });

  it('has a README for every package, and links to it from the package map', () => {
    const map = 'docs/internals/architecture.md';
    const listed = linksOf(map);
    // The lock file lists every package of the workspace, however deep its folder is.
    const { packages } = JSON.parse(read('package-lock.json')) as { packages: object };
    const readmes = Object.keys(packages)
      .filter((folder) => folder.startsWith('packages/') && !BUILD_OUTPUT.test(folder))
      .map((folder) => `${folder}/README.md`);
    expectNoneBroken(
      [map],
      () => readmes,
      (readme) => isBroken(readme) || !listed.includes(readme),
    );
  });
});
