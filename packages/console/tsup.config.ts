import { defineConfig } from 'tsup';
import { prebuildConsole, PREBUILT_FILE, prebuiltConsole } from '../../tools/console/prebuild.js';
import { library } from '../../tools/tsup.js';

export default defineConfig({
  ...library({ index: 'src/index.ts', syntax: 'src/syntax.ts' }),
  esbuildPlugins: [prebuiltConsole(`./${PREBUILT_FILE}`)],
  onSuccess: () => prebuildConsole('dist'),
});
