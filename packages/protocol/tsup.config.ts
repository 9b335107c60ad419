import { cp, rm } from 'node:fs/promises';
import { library } from '@zkl/dev-tools/tsup';
import { defineConfig } from 'tsup';

export default defineConfig({
  ...library(),
  // The public API, for clients in other languages. npm packs only files inside the package.
  async onSuccess() {
    await rm('proto', { recursive: true, force: true });
    await cp('../../proto/zkl/v1', 'proto/zkl/v1', { recursive: true });
  },
});
