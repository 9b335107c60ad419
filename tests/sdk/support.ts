import { isZklError, type Client, type ZklError } from '@zkl/client-sdk';
import type { Cluster } from '../support/cluster.ts';

/** The error that a call rejects with. */
export async function failure(promise: Promise<unknown>): Promise<ZklError> {
  const error: unknown = await promise.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  if (!isZklError(error)) throw new Error('Expected a ZklError', { cause: error });
  return error;
}

/** The numbers of the sequential children of a znode, ascending. */
export async function sequenceOf(client: Client, path: string): Promise<number[]> {
  const numbers: number[] = [];
  for await (const { name } of client.children(path)) numbers.push(Number(name.slice(-10)));
  return numbers;
}

/** Milliseconds on the clock that all processes of this machine share, and that never jumps. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Deletes the data of all servers and restarts them: a new cluster at the same addresses. */
export async function replaceData(cluster: Cluster): Promise<void> {
  await cluster.wipe(cluster.ids);
  await cluster.serve(cluster.ids);
}
