import type { TransactionCommand, TransactionOperation } from '@zkl/wire';

export type CreateOperation = Extract<TransactionOperation, { kind: 'create' }>;

/** The option with which a recipe sends a create without data as a transaction. */
export const AS_TRANSACTION: unique symbol = Symbol.for('zkl.asTransaction');

export interface AsTransaction {
  /** Each branch of the result must begin with a create of the same path. */
  readonly [AS_TRANSACTION]?: (create: CreateOperation) => TransactionCommand;
}
