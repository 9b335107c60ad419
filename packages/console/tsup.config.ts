import { library } from '@zkl/dev-tools/tsup';
import { defineConfig } from 'tsup';
import { prebuildConsole, PREBUILT_FILE, prebuiltConsole } from './src/build/prebuild.ts';

export default defineConfig({
  ...library(),
  esbuildPlugins: [prebuiltConsole(`./${PREBUILT_FILE}`)],
  onSuccess: () => prebuildConsole('dist'),
});
