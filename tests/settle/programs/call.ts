import { CALLS } from '../calls.ts';
import { runCall } from '../run-call.ts';

await runCall(CALLS);
