import { basename } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import type { Call } from './scene.ts';

/**
 * Makes the call that the process's arguments name, and prints `settled`. Nothing else keeps the
 * process alive, and nothing ends it.
 */
export async function runCall(calls: Readonly<Record<string, Call>>): Promise<void> {
  const [call = '', address = '', path = '', directory = ''] = process.argv.slice(2);
  await calls[call]!({ client: createClient(address), address, path, name: basename(path), directory });
  process.stdout.write('settled\n');
}
