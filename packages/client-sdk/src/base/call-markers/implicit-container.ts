import { IMPLICIT_MARKER } from '@zkl/wire/internal';
import type { CreateResult } from '../api/results.ts';
import { SEND_CREATE, type AnyCreate, type Send, type SendsCreate } from './send-create.ts';

function withMarker(create: AnyCreate, send: Send): Promise<CreateResult> {
  if (create.kind !== 'create' || create.mode !== 'container' || create.data !== null) return send(create);
  return send({ kind: 'transaction', compares: [], then: [create, IMPLICIT_MARKER], else: [] });
}

/**
 * Spread into the options of a create with which a recipe adds a missing part of its path. The
 * cluster deletes that znode when it is no longer used, unless a user has written to it.
 */
export const IMPLICIT_CONTAINER = { mode: 'container', [SEND_CREATE]: withMarker } as { readonly mode: 'container' };

/** Does not compare the function, because the recipe may come from another copy of this package. */
export function isImplicitContainer(options: { readonly mode?: string | undefined }): boolean {
  return options.mode === 'container' && (options as SendsCreate)[SEND_CREATE] !== undefined;
}
