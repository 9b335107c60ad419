export { findPathProblem } from '../base/options/path.js';
export { missingClientsNotes, type ClientList, type ClientUsage } from './clients.js';
export { findDeadlocks } from './deadlocks.js';
export { escapeControls } from './escape-controls.js';
export { Inspector } from './inspector.js';
export { compareDigests, servingNotes } from './overview.js';
export type * from './overview-types.js';
export { securityNotes } from './security-notes.js';
export type * from './session-types.js';
