import { badArguments, zxid } from '../../base/options/validate.js';
import type { Child } from '../../base/api/results.js';
import type { ChildrenOptions } from '../../base/api/call-options.js';
import type { Calls } from '../api/calls.js';

/**
 * Implements {@link Client.children}. Each page starts after the last name of the previous one, and
 * is at least as recent, whichever server responds. Nothing is sent until iteration starts.
 */
export async function* iterateChildren(
  calls: Pick<Calls, 'listChildren'>,
  path: string,
  options: ChildrenOptions,
): AsyncGenerator<Child, void, undefined> {
  if (typeof options !== 'object' || options === null) throw badArguments('Invalid options for children');
  let atLeast = zxid('atLeast', options.atLeast);
  let startAfter = options.startAfter;
  for (;;) {
    const page = await calls.listChildren(path, { ...options, atLeast, startAfter });
    yield* page.children;
    if (!page.more) return;
    startAfter = page.children.at(-1)?.name;
    if (page.zxid > atLeast) atLeast = page.zxid;
  }
}
