import { cp, rm } from 'node:fs/promises';
import { defineConfig } from 'tsup';
import { library } from '../../tools/tsup.js';

export default defineConfig({
  ...library({ index: 'src/index.ts', lean: 'src/gen/lean.ts', 'lean-inspect': 'src/gen/lean-inspect.ts' }),
  // The public API, for clients in other languages. npm packs only files inside the package.
  async onSuccess() {
    await rm('proto', { recursive: true, force: true });
    await cp('../../proto/zkl/v1', 'proto/zkl/v1', { recursive: true });
  },
});
