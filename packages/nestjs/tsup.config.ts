import { library } from '@zkl/dev-tools/tsup';
import { defineConfig } from 'tsup';

export default defineConfig(library());
