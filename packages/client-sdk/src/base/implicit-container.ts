import type { TransactionCommand } from '@zkl/wire';
import { IMPLICIT_MARKER } from '@zkl/wire/internal';
import { AS_TRANSACTION, type AnyCreate, type AsTransaction } from './as-transaction.js';

/** Ignores the option `parents`, because the recipe creates the missing ancestors itself. */
function withMarker(create: AnyCreate): TransactionCommand | undefined {
  if (create.mode !== 'container' || create.data !== null) return undefined;
  return { kind: 'transaction', compares: [], then: [{ ...create, kind: 'create' }, IMPLICIT_MARKER], else: [] };
}

/**
 * Spread into the options of a create with which a recipe adds a missing part of its path. The
 * cluster deletes that znode when it is no longer used, unless a user has written to it.
 */
export const IMPLICIT_CONTAINER = { mode: 'container', [AS_TRANSACTION]: withMarker } as { readonly mode: 'container' };

/** Does not compare the function, because the recipe may come from another copy of this package. */
export function isImplicitContainer(options: { readonly mode?: string | undefined }): boolean {
  return options.mode === 'container' && (options as AsTransaction)[AS_TRANSACTION] !== undefined;
}
