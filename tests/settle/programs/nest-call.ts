import { NEST_CALLS } from '../nest-calls.ts';
import { runCall } from '../run-call.ts';

await runCall(NEST_CALLS);
