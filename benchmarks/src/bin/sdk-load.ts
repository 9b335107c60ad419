/**
 * The load generator on zkl's SDK. Like those of the peers (`benchmarks/foreign`), it takes
 * key=value arguments, prints one JSON object per line, and exits when its standard input ends.
 */
import { SdkClients } from '../sdk-load/clients.ts';
import { runFill } from '../sdk-load/fill.ts';
import { runDeploy, runExpiry } from '../sdk-load/fleet.ts';
import { runFlow } from '../sdk-load/steady-writer.ts';
import { runIdle } from '../sdk-load/idle.ts';
import { runLoad } from '../sdk-load/load.ts';
import { parseArguments, onInputEnd } from '../sdk-load/protocol.ts';
import { runWatch } from '../sdk-load/watch.ts';

const modes = {
  load: runLoad,
  fill: runFill,
  flow: runFlow,
  watch: runWatch,
  idle: runIdle,
  deploy: runDeploy,
  expiry: runExpiry,
};

const args = parseArguments(process.argv.slice(2));
const mode = args.text('mode', 'load');
if (!(mode in modes)) throw new Error(`unknown mode "${mode}"`);
onInputEnd(() => process.exit(0));
await modes[mode as keyof typeof modes](args, new SdkClients(args));
// Stay alive, so that the parent can read this process's CPU time.
await new Promise(() => undefined);
