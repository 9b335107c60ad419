import { NEST_CALLS } from '../nest-calls.js';
import { runCall } from '../run-call.js';

await runCall(NEST_CALLS);
