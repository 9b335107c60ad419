import cluster from 'node:cluster';
import { ServerError } from '../base/errors/server-error.ts';

/**
 * Replaces the advice of an error that a second worker gets. The usual advice, another port or
 * directory, would give each worker a cluster of its own, and each of those grants the same locks.
 */
export function explainToWorker(error: unknown): unknown {
  // PM2 numbers its instances, also where they are not workers of node:cluster.
  const isWorker = cluster.isWorker || Number(process.env.NODE_APP_INSTANCE) > 0;
  if (!isWorker || !(error instanceof ServerError)) return error;
  if (error.code !== 'PORT_IN_USE' && error.code !== 'DATA_FOLDER_IN_USE') return error;
  const problem = error.message.slice(0, error.message.lastIndexOf(': '));
  const advice =
    "Workers of node:cluster or PM2 cannot share a server, and separate servers would grant the same locks. Call createServer in one process only (the primary, or PM2's instance 0), and createClient in the others";
  return new ServerError(error.code, `${problem}. ${advice}`, { cause: error.cause });
}
