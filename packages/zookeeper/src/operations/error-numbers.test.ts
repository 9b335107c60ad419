import { ERROR_CODE_NAMES, ERROR_CODES } from '@zkl/wire';
import { expect, it } from 'vitest';
import { CONNECTION_LOSS, ERROR, MemoryHost, requests as r } from '../testing/index.ts';
import { errorNumber } from './error-numbers.ts';

const SUBSTITUTES: Readonly<Record<string, number>> = {
  VALUE_TOO_LARGE: ERROR.badArguments,
  TOO_MANY_NODES: ERROR.badArguments,
  MESSAGE_TOO_LARGE: ERROR.badArguments,
  MEMORY_FULL: ERROR.systemError,
  DISK_FULL: ERROR.systemError,
  TOO_MANY_WATCHES: ERROR.systemError,
};

it('sends an error only if clients know its number and the write certainly failed', async () => {
  const host = new MemoryHost();
  for (const code of ERROR_CODE_NAMES) {
    const number = errorNumber(code);
    if (number !== undefined || code in SUBSTITUTES) {
      expect(number, code).toBe(SUBSTITUTES[code] ?? ERROR_CODES[code].number);
      expect(Object.values(ERROR).filter(Boolean), code).toContain(number);
      expect(ERROR_CODES[code].outcome, code).toBe('rejected');
    }
    const { client, link } = await host.connect();
    link.refusal = () => code;
    expect((await client.send(r.create('/a'))).error, code).toBe(number ?? CONNECTION_LOSS);
    expect(client.isClosed, code).toBe(number === undefined);
  }
});

it('closes the connection if the outcome of a write is unknown, whatever its code', async () => {
  const host = new MemoryHost();
  const { client, link } = await host.connect();
  host.commitsAtOnce = false;
  const created = client.send(r.create('/a'));
  await host.settle();
  const details = { zxid: host.appliedZxid, retryable: true, path: undefined, leaderId: 1 };
  link.reply({ kind: 'refused', code: 'DISK_FULL', outcome: 'unknown', ...details });
  expect((await created).error).toBe(CONNECTION_LOSS);
});
