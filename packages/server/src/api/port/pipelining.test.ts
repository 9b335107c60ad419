import { afterEach, expect, it } from 'vitest';
import { closeAll, dial, open, until } from '../../testing/test-port.ts';

afterEach(closeAll);

const requests = (count: number): string =>
  Array.from({ length: count }, (_, at) => `GET /${at} HTTP/1.1\r\nhost: a\r\n\r\n`).join('');

it('answers pipelined requests in order, as often as they are sent', async () => {
  const { socket, received } = dial((await open()).port);
  const paths = (): string[] => received().match(/(?<=1\.1 \/)\d+/g) ?? [];
  const round = Array.from({ length: 30 }, (_, at) => String(at));
  for (const total of [30, 60]) {
    socket.write(requests(30));
    await until(() => paths().length === total);
  }
  expect(paths()).toEqual([...round, ...round]);
});

it('starts no request behind a running one, and closes a connection with too many', async () => {
  let started = 0;
  const { socket, closed } = dial((await open({}, () => void started++)).port);
  socket.write(requests(100));
  await until(() => closed() || started > 1);
  expect(started).toBe(1);
});
