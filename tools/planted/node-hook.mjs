import { Buffer } from 'node:buffer';
import { plant } from './plant.mjs';

/**
 * A module load hook that injects the planted bugs into TypeScript sources before they are
 * compiled.
 *
 * @type {import('node:module').LoadHook}
 */
export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  if (loaded.source === undefined || loaded.source === null) return loaded;
  const source = plant(url.replace(/[?#].*$/, ''), Buffer.from(/** @type {Uint8Array} */ (loaded.source)).toString());
  return source === undefined ? loaded : { ...loaded, source };
}
