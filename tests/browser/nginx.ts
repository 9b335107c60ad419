import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { findProgram } from './browser.ts';

export const nginxPath = findProgram('nginx');

/**
 * Starts nginx with its default settings and these `location` blocks, and resolves with its URL.
 */
export async function startNginx(cleanup: Cleanup, locations: string): Promise<string> {
  const port = await freePort();
  await startNginxWith(cleanup, port, `server { listen 127.0.0.1:${port}; ${locations} }`);
  return `http://127.0.0.1:${port}`;
}

/** Debian builds `stream` as a separate module, which `.ci/install-programs` provides. */
function loadStreamModule(): string {
  const isBuiltIn = /--with-stream\s/.test(spawnSync(nginxPath!, ['-V'], { encoding: 'utf8' }).stderr);
  return isBuiltIn ? '' : 'load_module /usr/lib/nginx/modules/ngx_stream_module.so;';
}

/**
 * Starts nginx with a `stream` block, or with other directives in its `http` block, and waits until
 * it listens on `port`.
 */
export async function startNginxWith(cleanup: Cleanup, port: number, directives: string): Promise<void> {
  const folder = await temporaryDirectory(cleanup);
  // If root starts nginx, its workers run as another user, and buffer large bodies here.
  await chmod(folder, 0o755);
  await mkdir(join(folder, 'logs'));
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const isStream = directives.startsWith('stream {');
  const config = `
    ${isStream ? loadStreamModule() : ''}
    daemon off; pid nginx.pid; error_log stderr; worker_processes 1;
    events {}
    ${isStream ? directives : `http { access_log off; ${temporary.join(' ')} ${directives} }`}`;
  await writeFile(join(folder, 'nginx.conf'), config);
  const nginx = spawn(nginxPath!, ['-p', folder, '-c', 'nginx.conf'], { stdio: 'ignore' });
  const exited = once(nginx, 'exit');
  cleanup.add(async () => {
    nginx.kill();
    await exited;
  });
  await until('nginx', () => {
    if (nginx.exitCode !== null) throw new Error(`nginx does not start with this configuration:${config}`);
    const socket = connect(port, '127.0.0.1');
    return once(socket, 'connect')
      .then(
        () => true,
        () => false,
      )
      .finally(() => socket.destroy());
  });
}
