/** What zkl's own programs need to validate a policy. Importing it does not load the server. */
export { policyWarnings } from './security/auth/explain-policy.js';
export { parsePolicy } from './security/auth/parse-policy.js';
