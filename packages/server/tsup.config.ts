import { commandLine, library } from '@zkl/dev-tools/tsup';
import { defineConfig } from 'tsup';
import { CHILD, linkHelperFiles, withoutChildProgram, writeHelperFiles } from './build/helper-files.ts';

export default defineConfig([
  {
    ...library({
      plugins: [
        {
          name: 'helper files',
          renderChunk: (code, { path }) => ({ code: linkHelperFiles(code, path) }),
          buildEnd: () => writeHelperFiles('@zkl/server', `${CHILD.name}.js`),
        },
      ],
    }),
    esbuildPlugins: [withoutChildProgram],
  },
  commandLine({ 'bin/zkl-server': 'src/bin/launch.ts', [CHILD.name]: CHILD.source }),
]);
