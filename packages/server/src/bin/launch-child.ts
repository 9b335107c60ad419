/**
 * Entry point of the child process of `createServer({ childProcess: true })`. It ties the process
 * to the application before it takes the time to load the server.
 */
import { enableCompileCache } from '../base/process/compile-cache.ts';

// A terminal, systemd and PM2 signal every process of an application. The application needs its
// server to release its locks, so it alone decides when the server stops.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR2']) process.on(signal, () => undefined);

// The application's successor needs the port and the data directory. `process.exit` would wait for
// the thread pool, which a hung disk blocks.
const die = (): boolean => process.kill(process.pid, 'SIGKILL');
process.on('disconnect', die);
if (!process.connected) die();

enableCompileCache();
const { serveParent } = await import('./child.ts');
serveParent();
