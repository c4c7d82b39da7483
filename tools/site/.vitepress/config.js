// The configuration of VitePress. build.js starts it.
import { slug } from 'github-slugger';
import { languageTabs, likeGitHub } from '../markdown.js';
import { API_REFERENCES, INDEX, REPOSITORY } from '../pages.js';
import { readSidebar } from '../sidebar.js';

const { base, outDir, srcDir } = JSON.parse(process.env.TIDEMARK_SITE);
const { sections, listed } = readSidebar();
sections[0].items.unshift({ text: 'Your first cluster', link: '/' });
sections.find(({ text }) => text === 'Reference').items.push({ text: 'APIs', items: API_REFERENCES });

/** Source files and the READMEs of packages would push the guides out of the results. */
const isSearched = (source) => source === undefined || source === INDEX || listed.has(source);

export default {
  title: 'Tidemark',
  description: 'A partitioned, replicated log with a Raft controller and a gRPC API.',
  base,
  outDir,
  srcDir,
  tempDir: `${srcDir}/../server`,
  cacheDir: `${srcDir}/../cache`,
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  // Otherwise every page would contain the list of all pages.
  metaChunk: true,
  // The address of a local console is no broken link.
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    anchor: { slugify: (heading) => slug(heading.trim()) },
    attrs: { disable: true },
    config: (md) => md.use(languageTabs).use(likeGitHub),
  },
  // The index of the search is large, but is loaded only for a search.
  vite: { build: { chunkSizeWarningLimit: 4000, reportCompressedSize: false } },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'Start', link: '/' },
      { text: 'API', items: API_REFERENCES },
      { text: 'Changelog', link: '/CHANGELOG.md' },
      ...(REPOSITORY === undefined ? [] : [{ text: 'GitHub', link: REPOSITORY }]),
    ],
    sidebar: sections,
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: { searchOptions: { combineWith: 'AND', fuzzy: 0.1 } },
        _render(markdown, env, md) {
          const html = md.render(markdown, env);
          return isSearched(env.frontmatter.source) ? html : '';
        },
      },
    },
  },
};
