import { commandLine, library } from '@zkl/dev-tools/tsup';
import { defineConfig } from 'tsup';

export default defineConfig([library(), commandLine({ 'bin/zkl-server': 'src/bin/launch.ts' })]);
