import type { Plugin } from 'esbuild';

/** Makes esbuild bundle the packages of the workspace, and leave all other packages as imports. */
export const keepDependencies: Plugin = {
  name: 'dependencies',
  setup(plugin) {
    plugin.onResolve({ filter: /^[^./#]/ }, ({ path }) =>
      path.startsWith('@tidemark/') ? undefined : { path, external: true },
    );
  },
};
