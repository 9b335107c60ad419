const IS_INTERNAL: unique symbol = Symbol.for('zkl.internalCall');

/**
 * Spread into the options of a write or a watch that a recipe makes on its own znodes. Handovers
 * wait only for those of the application, or every lock of a client would wait for all its others.
 */
export const INTERNAL_CALL: object = { [IS_INTERNAL]: true };

export function isInternalCall(options: object): boolean {
  return (options as { readonly [IS_INTERNAL]?: true })[IS_INTERNAL] === true;
}

/** Spread into the options of a step that handovers wait for, or it would end their wait. */
export const RECIPE_STEP: object = { [IS_INTERNAL]: false };

/** Whether a call is neither internal nor a recipe's step. */
export function isApplicationCall(options: object): boolean {
  return (options as { readonly [IS_INTERNAL]?: boolean })[IS_INTERNAL] === undefined;
}
