import { setTimeout as pause } from 'node:timers/promises';
import { startReplica, type ReplicaOptions } from './application.ts';

/** A message from a replica: an invoice number (a string, because it has 64 bits), or readiness. */
export type FromReplica = { readonly invoice: string } | { readonly isReady: true };

/** The process of one replica: `node replica.ts '{"id":1,"members":{...},"dataDir":"..."}'`. */
const options = JSON.parse(process.argv[2] ?? '') as ReplicaOptions;
const report = (message: FromReplica): boolean | undefined => process.send?.(message);

const replica = await startReplica(options, (number) => report({ invoice: String(number) }));
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => void replica.stop().then(() => process.exit()));
}
while (!replica.isReady()) await pause(10);
report({ isReady: true });
