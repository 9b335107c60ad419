const IS_INTERNAL: unique symbol = Symbol.for('zkl.internalCall');

/**
 * Spread into the options of a write or a watch that a recipe makes on its own znodes. Handovers
 * wait only for those of the application, or every lock of a client would wait for all its others.
 */
export const IGNORED_BY_HANDOVERS: object = { [IS_INTERNAL]: true };

export function isInternalCall(options: object): boolean {
  return (options as { readonly [IS_INTERNAL]?: true })[IS_INTERNAL] === true;
}
