import { defineConfig } from 'tsup';
import { bundledLibrary } from '../../tools/tsup.js';

const recipes = [
  'barrier',
  'claim',
  'counter',
  'double-barrier',
  'fencing',
  'group',
  'leader-election',
  'lock',
  'multi-lock',
  'only-one',
  'partitions',
  'persistent-ephemeral',
  'queue',
  'read-write-lock',
  'run-once',
  'semaphore',
  'service-discovery',
  'with-lock',
];

export default defineConfig(
  bundledLibrary({
    index: 'src/index.ts',
    'web/index': 'src/web/index.ts',
    'web/telemetry': 'src/web/telemetry.ts',
    'backup/index': 'src/backup/index.ts',
    'channels/index': 'src/channels/index.ts',
    'inspect/index': 'src/inspect/index.ts',
    'signals/index': 'src/signals/index.ts',
    ...Object.fromEntries(recipes.map((name) => [`recipes/${name}`, `src/recipes/${name}.ts`])),
  }),
);
