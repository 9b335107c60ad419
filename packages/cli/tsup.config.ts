import { commandLine, library } from '@zkl/dev-tools/tsup';
import { defineConfig } from 'tsup';

export default defineConfig([
  commandLine({ 'bin/zkl': 'src/bin/launch.ts' }),
  // It finds the server's program by its own place on disk, in CommonJS too.
  { ...library(), shims: true },
]);
