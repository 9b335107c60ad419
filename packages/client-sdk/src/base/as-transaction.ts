import type { CreateCommand, CreateWithParentsCommand, TransactionCommand } from '@zkl/wire';

export type AnyCreate = CreateCommand | CreateWithParentsCommand;

/** The option with which a recipe sends a create without data as a transaction. */
export const AS_TRANSACTION: unique symbol = Symbol.for('zkl.asTransaction');

export interface AsTransaction {
  /**
   * Each branch of the result must begin with a create of the same path. An application that wraps
   * `create` may have changed the recipe's arguments. If the transaction cannot express them, this
   * returns undefined, and the create is sent as it is.
   */
  readonly [AS_TRANSACTION]?: (create: AnyCreate) => TransactionCommand | undefined;
}
