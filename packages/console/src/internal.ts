// Shared by zkl's own packages. Any release may change these exports.
export { noBreakSpaceHint, yamlReason } from './syntax-hints.js';
