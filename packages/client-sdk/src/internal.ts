/**
 * What the adapters need of the client. Any of zkl's packages may import it, and no application.
 *
 * An adapter works with every patch of its release, so a patch release keeps each name here and its
 * behaviour. Adapters of other releases import `checkAdapter`, so every release keeps that.
 */
export { checkAdapter } from './check-adapter-version.ts';
export { CLIENT_INTERCEPTOR, type ClientInterceptor } from './client-interceptor.ts';
export type { ClientObserver } from './engine/shared/client-observer.ts';
export { Operation, type ObservedOperation } from './engine/shared/pipeline-operation.ts';
export { RECIPE_TIMEOUT_MS } from './recipes/internal/ownership/own-znode.ts';
export { ON_INTERNALS, type OnInternalsOption } from './client/internals.ts';
export { RELEASED_REASON } from './recipes/internal/ownership/holding.ts';
export { failAs } from './recipes/internal/reword-error.ts';
export { handOver, takeOver } from './recipes/internal/handover.ts';
export { IGNORED_BY_HANDOVERS } from './base/call-markers/ignored-by-handovers.ts';
export { errorText, loggableError, redactText } from './base/redaction/error-text.ts';
export { Drain } from './engine/work/shutdown-drain.ts';
export { diagnosticsOf, drainOf } from './recipes/internal/internals-of.ts';
export { parseEndpoints } from './environment.ts';
export { continueInBackground, derivedSignal, hasEnded, withSignal, Work } from './engine/work/run-user-function.ts';
export { outsideTasks } from './engine/work/async-task-context.ts';
export { jobSettingsOf } from './recipes/schedule/job-settings.ts';
export { acquireOrUndo } from './recipes/internal/acquire-or-undo.ts';
export { graceMsOf } from './base/options/close-options.ts';
export { checkArguments, checkSetupArguments, setupProblem } from './base/options/call-arguments.ts';
