import { CALLS } from '../calls.js';
import { runCall } from '../run-call.js';

await runCall(CALLS);
