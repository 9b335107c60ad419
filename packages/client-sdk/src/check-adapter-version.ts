import manifest from '../package.json' with { type: 'json' };
import { badArguments } from './base/options/validate.ts';
import { checkRelease } from './recipes/internal/internals-of.ts';

/**
 * Refuses a partial update when an adapter is created. The peer dependency is not enough, because
 * package managers may only warn. Adapters of other releases call this, so keep its signature.
 *
 * @param adapter - The adapter's package.json.
 * @param client - The application's client, which may be from another copy of this package.
 * @throws {@link BadArgumentsError} if the adapter or the client is from another release.
 */
export function checkAdapter(adapter: { readonly name: string; readonly version: string }, client?: object): void {
  if (releaseOf(adapter.version) !== releaseOf(manifest.version)) {
    throw badArguments(
      `${adapter.name} ${adapter.version} does not work with ${manifest.name} ${manifest.version}`,
      'Install the same version of all @zkl packages',
    );
  }
  if (client !== undefined) checkRelease(client);
}

function releaseOf(version: string): string {
  return version.split('.', 2).join('.');
}
