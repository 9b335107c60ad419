import type { CreateCommand, CreateWithParentsCommand, TransactionCommand } from '@zkl/wire';
import type { CreateResult } from '../api/results.ts';

export type AnyCreate = CreateCommand | CreateWithParentsCommand;

/** Each branch of a transaction must begin with a create of the call's path. */
export type Send = (command: AnyCreate | TransactionCommand) => Promise<CreateResult>;

/** The option with which a recipe chooses the command that is sent for its create. */
export const SEND_CREATE: unique symbol = Symbol.for('zkl.sendCreate');

export interface SendsCreate {
  /** An application that wraps `create` may have changed any of the recipe's arguments. */
  readonly [SEND_CREATE]?: (create: AnyCreate, send: Send) => Promise<CreateResult>;
}
