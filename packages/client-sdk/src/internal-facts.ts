/**
 * The facts about a cluster in which `zkl status` and the console look for problems. It is separate
 * from `internal-tools.ts`, because the console's first script must not contain the recipes.
 *
 * Only `@zkl/cli` and `@zkl/console` may import it. They require the exact version of the client,
 * so even a patch release may change it.
 */
export { clockFindings } from './inspect/clock-skew-notes.ts';
export type { DataFacts, ServerReport } from './inspect/facts/diagnosis-types.ts';
export { readDataFacts, readOverview, REQUEST_FAILED, type FullOverview } from './inspect/read-facts.ts';
export { THRESHOLDS } from './inspect/facts/thresholds.ts';
export { servingFindings } from './inspect/overview.ts';
export { securityFindings } from './inspect/security-notes.ts';
export { errorPartsOf } from './transport/errors/error-parts.ts';
