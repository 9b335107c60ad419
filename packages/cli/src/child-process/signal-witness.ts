import { spawn } from 'node:child_process';
import { once } from 'node:events';

/**
 * Starts an idle process that dies of a SIGTERM which is sent to all processes of a service, as
 * systemd does by default. `zkl` cannot otherwise tell that its command got that signal too.
 *
 * @param detached - As for the command, so that a signal to a group reaches both or neither.
 */
export function startSignalWitness(detached: boolean): Disposable & { wasKilled(): Promise<boolean> } {
  const script = `trap '' HUP USR1 USR2; read -r line`;
  const witness = spawn('/bin/sh', ['-c', script], { stdio: ['pipe', 'ignore', 'ignore'], detached });
  // Without /bin/sh, as on Windows, it does not start.
  const ended = once(witness, 'exit').catch(() => undefined);
  const end = (): void => void witness.stdin?.destroy();
  const wasKilled = async (): Promise<boolean> => {
    end();
    await ended;
    return witness.signalCode !== null;
  };
  return { wasKilled, [Symbol.dispose]: end };
}
