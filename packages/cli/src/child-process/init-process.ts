import { existsSync } from 'node:fs';

/** Shells drop variables with names such as `log.level`, so these pass through the init as JSON. */
const ODD_VARIABLES = '_ZKL_ODD_VARIABLES';

/**
 * Runs its arguments, forwards signals, and exits with their code. `wait` also reaps
 * orphans. A terminal sends Ctrl-C to both processes, and a forwarded one would count as a second.
 * A background command would get /dev/null as its input, unless that is redirected.
 */
const INIT = `exec 3<&0
"$@" <&3 3<&- &
child=$!
for name in HUP INT QUIT TERM USR1 USR2; do trap "signalled=1; kill -s $name $child 2>/dev/null" $name; done
[ -t 0 ] && trap signalled=1 INT QUIT
while signalled=; wait $child; code=$?; [ "$signalled" ]; do :; done
exit $code`;

/**
 * Process 1 of a container inherits every process whose parent has exited. Node.js waits only for
 * its own children, so these would stay as zombies until no process id is left. As process 1, this
 * function therefore replaces the process with a shell that starts `zkl` again, and does not
 * return.
 *
 * @returns A warning if it is process 1 and cannot do that.
 */
export function ensureInitProcess(): string | undefined {
  const { env, execPath, execArgv, argv } = process;
  if (process.pid !== 1) {
    Object.assign(env, JSON.parse(env[ODD_VARIABLES] ?? '{}'));
    delete env[ODD_VARIABLES];
    return undefined;
  }
  // Bun has no `execve`.
  if (process.execve === undefined || !existsSync('/bin/sh'))
    return 'zkl is process 1, and needs Node.js and /bin/sh to reap what a command leaves behind. To avoid zombies, start it with an init, such as `docker run --init` or tini';
  const odd = Object.entries(env).filter(([name]) => !/^[a-z_]\w*$/i.test(name));
  return process.execve('/bin/sh', ['sh', '-c', INIT, 'zkl', execPath, ...execArgv, ...argv.slice(1)], {
    ...env,
    [ODD_VARIABLES]: JSON.stringify(Object.fromEntries(odd)),
  });
}
