import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { svelte } from '@sveltejs/vite-plugin-svelte';
import { defineConfig, type Plugin } from 'vite';
import { kindsIn } from './src/api/kinds.ts';

const OUT = 'dist/site';

/** Takes the kinds of objects and their schemas from the OpenAPI document. So a new kind needs no code here. */
function kinds(): Plugin {
  const found = kindsIn(readFileSync('../../docs/reference/openapi.json', 'utf8'));
  const modules: Record<string, unknown> = {
    'virtual:kinds': found.map((it) => it.kind),
    'virtual:schemas': Object.fromEntries(found.map((it) => [it.kind.plural, it.schema])),
  };
  return {
    name: 'kinds',
    resolveId: (id) => (id in modules ? id : undefined),
    load: (id) => (id in modules ? `export default ${JSON.stringify(modules[id])}` : undefined),
  };
}

/** The binary carries each asset compressed. One more asset has the licences of the packages in them. */
function forTheBinary(): Plugin {
  return {
    name: 'for-the-binary',
    apply: 'build',
    generateBundle() {
      const folders = [...this.getModuleIds()].flatMap(
        (id) => /^[^\0].*node_modules\/(@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? [],
      );
      const texts = [...new Set(folders)].sort().map((folder) => {
        const files = readdirSync(folder).filter((it) => /^licen[cs]e/i.test(it));
        const name = folder.split('node_modules/').pop() ?? folder;
        return [`== ${name}`, ...files.map((it) => readFileSync(join(folder, it), 'utf8'))].join('\n\n');
      });
      this.emitFile({ type: 'asset', fileName: 'assets/licences.txt', source: texts.join('\n\n') });
    },
    writeBundle({ dir = OUT }, bundle) {
      for (const name of Object.keys(bundle).filter((it) => it.startsWith('assets/'))) {
        writeFileSync(join(dir, `${name}.gz`), gzipSync(readFileSync(join(dir, name)), { level: 9 }));
      }
    },
  };
}

export default defineConfig({
  plugins: [svelte(), kinds(), forTheBinary()],
  // The Content-Security-Policy allows nothing inline.
  build: {
    outDir: OUT,
    // The browsers that the manual names. For older ones, `light-dark()` would be rewritten.
    target: ['chrome123', 'edge123', 'firefox124', 'safari17.5'],
    assetsInlineLimit: 0,
    modulePreload: false,
    cssCodeSplit: false,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 600,
    rolldownOptions: { checks: { bundlerTimings: false } },
  },
});
