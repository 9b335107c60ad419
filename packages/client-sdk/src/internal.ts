/** The rules that zkl's adapters share with its recipes. This entry may change in any release. */
export { Drain } from './engine/shared/drain.js';
export { SessionHolding } from './recipes/internal/holding.js';
export { diagnosticsOf, drainOf } from './recipes/internal/lasting.js';
