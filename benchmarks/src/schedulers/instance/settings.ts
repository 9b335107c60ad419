import { createRequire } from 'node:module';
import type { Settings } from './protocol.ts';

export const settings = JSON.parse(process.argv[2]!) as Settings;

/** Loads a package that the benchmark has installed. */
export const requireClient: (name: string) => unknown = createRequire(settings.clientsBase);
