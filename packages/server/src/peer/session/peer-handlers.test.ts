import { expect, it } from 'vitest';
import { PeerHandlers } from './peer-handlers.ts';

it('gives each control message to the handler of its kind, and drops one without a handler', () => {
  const handlers = new PeerHandlers();
  const received: unknown[] = [];
  handlers.on('levelPrepared', (from, level) => received.push(['prepared', from, level]));
  handlers.on('prepareLevel', (from, level) => received.push(['prepare', from, level]));
  handlers.dispatchControl(2, { case: 'prepareLevel', value: 1 });
  handlers.dispatchControl(2, { case: 'keepCandidate', value: new Uint8Array(16) });
  handlers.dispatchControl(3, { case: 'levelPrepared', value: 2 });
  expect(received).toEqual([
    ['prepare', 2, 1],
    ['prepared', 3, 2],
  ]);
});

it('rejects a second handler for a kind instead of replacing the first', () => {
  const handlers = new PeerHandlers();
  handlers.on('forward', () => undefined);
  expect(() => handlers.on('forward', () => undefined)).toThrow('"forward" already has a handler');
});
