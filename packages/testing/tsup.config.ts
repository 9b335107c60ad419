import { defineConfig } from 'tsup';
import { library } from '../../tools/tsup.js';

export default defineConfig(
  library({
    index: 'src/index.ts',
    simulation: 'src/simulation/index.ts',
    'virtual-time': 'src/virtual-time/index.ts',
  }),
);
