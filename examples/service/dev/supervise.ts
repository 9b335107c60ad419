import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const program = join(import.meta.dirname, '../src/main.ts');

/** Keeps an instance running until `signal` is aborted, as systemd would. */
export async function supervise(
  name: string,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const child = spawn(process.execPath, [...process.execArgv, program], {
      env: {
        LOG_LEVEL: 'warn',
        FEE_CRON: '*/10 * * * * *',
        ...process.env,
        PORT: '0',
      },
      stdio: 'inherit',
    });
    console.log(`instance ${name} has pid ${child.pid}`);

    const stop = (): boolean => child.kill('SIGTERM');
    signal.addEventListener('abort', stop);
    await once(child, 'exit');
    signal.removeEventListener('abort', stop);

    const status = child.signalCode ?? child.exitCode;
    console.log(`instance ${name} exited with ${status}`);
    if (status !== 0) await sleep(1_000);
  }
}
