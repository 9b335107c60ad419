import { isServingLeader, type CoreCluster } from '@zkl/simulator/core';
import { CLIENT_UNITS, type Recorder } from './recorder.js';

const WRITE_EVERY_UNITS = 240;

/** In a run without random faults, clients write steadily to every server that claims to lead. */
export function startClients({ queue, servers }: CoreCluster, recorder: Recorder): void {
  let ticket = 0;
  const write = (): void => {
    for (const server of servers) {
      if (server.core === undefined || server.paused || !isServingLeader(server.core.status)) continue;
      const payload = new Uint8Array(1);
      recorder.onRequest(server.id, payload);
      queue.after(CLIENT_UNITS, () =>
        server.input({ kind: 'propose', ticket: ++ticket, count: 1, payload, timeMs: 0 }),
      );
    }
    queue.after(WRITE_EVERY_UNITS, write);
  };
  queue.after(WRITE_EVERY_UNITS / 2, write);
}
