// Shared by zkl's own packages. Any release may change these exports.
export { mistakeHint, yamlReason } from './syntax-hints.js';
