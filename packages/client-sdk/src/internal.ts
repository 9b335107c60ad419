/**
 * What the adapters need of the client. Any of zkl's packages may import it, and no application.
 *
 * An adapter works with every patch of its release, so a patch release keeps each name here and its
 * behaviour. Adapters of other releases import `checkAdapter`, so every release keeps that.
 */
export { checkAdapter } from './check-adapter-version.js';
export { CLIENT_INTERCEPTOR, type ClientInterceptor } from './client-interceptor.js';
export type { ClientObserver } from './engine/shared/client-observer.js';
export { Operation, type ObservedOperation } from './engine/shared/pipeline-operation.js';
export { RECIPE_TIMEOUT_MS } from './recipes/internal/ownership/own-znode.js';
export { ON_INTERNALS, type OnInternalsOption } from './client/internals.js';
export { RELEASED_REASON } from './recipes/internal/ownership/holding.js';
export { failAs } from './recipes/internal/reword-error.js';
export { handOver, takeOver } from './recipes/internal/handover.js';
export { IGNORED_BY_HANDOVERS } from './base/call-markers/ignored-by-handovers.js';
export { errorText, loggableError, redactText } from './base/redaction/error-text.js';
export { Drain } from './engine/work/shutdown-drain.js';
export { diagnosticsOf, drainOf } from './recipes/internal/internals-of.js';
export { parseEndpoints } from './environment.js';
export { continueInBackground, derivedSignal, hasEnded, withSignal, Work } from './engine/work/run-user-function.js';
export { outsideTasks } from './engine/work/async-task-context.js';
export { jobSettingsOf } from './recipes/schedule/job-settings.js';
export { acquireOrUndo } from './recipes/internal/acquire-or-undo.js';
export { graceMsOf } from './base/options/close-options.js';
export { checkArguments, checkSetupArguments, setupProblem } from './base/options/call-arguments.js';
