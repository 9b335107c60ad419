import { expect, it } from 'vitest';
import { temporaryFolder, zkl } from '../cli/run-zkl.ts';
import { CALLS } from './calls.ts';
import { COMMANDS, LOCAL_COMMANDS } from './commands.ts';
import { NEST_CALLS } from './nest-calls.ts';
import { testSettling } from './stage.ts';

// The backup's rows are in the ci tier.
const others = (table: object): string[] => Object.keys(table).filter((name) => !name.startsWith('backup'));
testSettling(others({ ...CALLS, ...NEST_CALLS }), others(COMMANDS));

it('each command of a local cluster finishes', async () => {
  await using folder = await temporaryFolder();
  for (const [name, ...words] of LOCAL_COMMANDS) {
    const { code, stderr } = await zkl([...name.split(' '), ...words, '--data-dir', folder.path]);
    expect(code, `${name}: ${stderr}`).toBe(0);
  }
});
