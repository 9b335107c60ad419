/**
 * The simulator's command line: `npm run vopr -- --seeds 1000`, `-- --seconds 60`, `-- --level node
 * --seed 42 --trace`, `-- --planted`. It exits with code 1 if a property is violated. The name
 * comes from TigerBeetle's simulator.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { CORE_LEVEL } from '../core/simulation-level.ts';
import { NODE_LEVEL } from '../node/simulation-level.ts';
import { LevelCommand, type Flags } from '../shared/vopr-command.ts';
import { WORLD_LEVEL } from '../world/simulation-level.ts';

function wholeNumber(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0) throw new InvalidArgumentError('a whole number is expected');
  return value;
}

async function main(): Promise<void> {
  const program = new Command('vopr')
    .description('Simulates clusters with faults, in virtual time; one seed decides everything.')
    .addOption(
      new Option(
        '--level <level>',
        'core: the pure core alone; node: production nodes, stores and state machines; world: whole servers and clients; both: core and node',
      )
        .choices(['core', 'node', 'world', 'both', 'all'])
        .default('all'),
    )
    .option('--seed <n>', 'run this seed alone', wholeNumber)
    .option('--from <n>', 'the first of many seeds', wholeNumber, 1)
    .option(
      '--seeds <n>',
      'how many seeds (default 1000 of the core, 100 of nodes and of worlds; no limit with --seconds)',
      wholeNumber,
    )
    .option('--seconds <n>', 'stop after this long; with several levels, an equal share each', wholeNumber)
    .option('--servers <n>', 'always this many servers', wholeNumber)
    .addOption(
      new Option('--liveness', 'core and worlds: a healthy majority must serve while the other servers stay faulty')
        .default(false)
        .conflicts(['mixed', 'zookeeper', 'partitions']),
    )
    .option('--mixed', 'worlds: clusters of mixed releases alone, with few clients', false)
    .option('--members', 'change the members in every seed (by default, in a share of them)')
    .option('--no-members', 'never change the members')
    .option('--zookeeper', 'worlds: add ZooKeeper clients to every seed (by default, to a share of them)')
    .option('--no-zookeeper', 'worlds: never add ZooKeeper clients')
    .option('--partitions', 'worlds: add workers that share partitions to every seed (by default, to a share of them)')
    .option('--no-partitions', 'worlds: never add workers that share partitions')
    .option('--trace', 'print the trace of the seed', false)
    .option('--minimise', 'find milder settings with which the seed still fails, and print that trace', false)
    .option('--history <file>', 'write what the clients of the seed (of nodes or a world) saw, as JSON lines')
    .option('--bugs <names>', 'planted bugs to switch on, joined by +; add +assertions to keep those of the core on')
    .option('--planted', 'count how many seeds it takes to detect each planted bug, without and with assertions', false)
    .parse();
  const flags = program.opts<Flags>();
  const commands = {
    core: new LevelCommand(CORE_LEVEL, flags),
    node: new LevelCommand(NODE_LEVEL, flags),
    world: new LevelCommand(WORLD_LEVEL, flags),
  };
  const named =
    flags.level === 'all'
      ? (['core', 'node', 'world'] as const)
      : flags.level === 'both'
        ? (['core', 'node'] as const)
        : [flags.level];
  const wanted = named.filter((level) => !flags.liveness || level !== 'node');
  if (wanted.length === 0) program.error('error: --liveness needs --level core or --level world');
  if (flags.liveness && flags.members === true && wanted.includes('world'))
    program.error('error: --liveness with --members needs --level core');
  for (const level of wanted) await commands[level].run((flags.seconds ?? Infinity) / wanted.length);
}

await main();
