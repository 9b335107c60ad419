/**
 * Runs a pod as its manifest and the Dockerfile say, without a container engine: bubblewrap gives
 * it its host name, user, volumes and a read-only root, and the program is process 1. Limits of
 * memory, seccomp and the ownership of volumes are left out.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IContainer, IPodSpec, IVolume } from 'kubernetes-models/v1';
import type { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { BRIDGE_ADDRESS, UNSHARE, type Network } from './network.ts';
import { environmentOf, expand, filesOf, missing, type Data, type Namespace } from './pod-inputs.ts';
import { childOf, imageSettings, kill, outputOf, ROOT, start, succeeds, type Started } from './support.ts';

export const canRunPods = (): boolean =>
  succeeds(
    `command -v curl && ${UNSHARE.join(' ')} sh -c 'ip link add br0 type bridge && bwrap --unshare-user --unshare-pid --bind / / --proc /proc true'`,
  );

export interface Pod extends Started {
  readonly address: string;
  /** The command prefix that runs a program in the container. */
  readonly enter: readonly string[];
  exec(...words: string[]): Promise<string>;
  /** Runs a probe, and returns its HTTP status, or 0 if there is no response. */
  probe(kind: 'readinessProbe' | 'livenessProbe'): Promise<number>;
  /** Updates the pod's mounted Secrets, as the kubelet would. */
  refresh(): void;
  /** Runs the startup probe once, unless it has succeeded before, and returns whether it has. */
  hasStarted(): Promise<boolean>;
  /** Runs the preStop hook, and returns its output. */
  preStop(): Promise<string>;
  /** Sends SIGTERM, and resolves with the exit code. */
  stop(): Promise<number | null>;
}

export interface PodsOptions {
  readonly cleanup: Cleanup;
  readonly folder: string;
  readonly network: Network;
  /** The directory to mount at /opt/zkl. */
  readonly programs: string;
  /** Other directories for /opt/zkl, by the image that has them. */
  readonly images?: Data;
  /** Further executables for /usr/local/bin, by name. They stand for other images. */
  readonly tools?: Data;
  /** Variables for every container, unless its manifest sets them. */
  readonly variables?: Data;
  /** A fake API server for the hook and the probe. With a real one, leave this out. */
  readonly api?: PodApi;
  /** A plain host name resolves, as that of a service does in Compose. */
  readonly resolvesHostNames?: boolean;
}

/** An API server as pods reach it. */
export interface PodApi {
  /** Its Unix socket, which every network namespace can reach. */
  readonly path: string;
  /** Returns the directory that Kubernetes mounts for a service account. */
  credentialsOf(account: string): string | Promise<string>;
}

/** By default, a restore waits two minutes for sessions. */
const SHORT_SESSIONS = { ZKL_TIMING_MAX_SESSION_TIMEOUT_MS: '1000' };

const API_VARIABLES = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: '6443' };
/** Makes the API server's Unix socket a port on the loopback interface of a pod. */
const FORWARDER = `net.createServer((socket) => stream.pipeline(socket, net.connect(process.argv[1]), socket, () => {}))
  .listen(6443, '127.0.0.1', () => console.log('ready'))`;

export class Pods {
  readonly #options: PodsOptions;
  /**
   * The DNS names by address. A name resolves only while its pod runs, and each pod gets a new
   * address.
   */
  readonly #names = new Map([['127.0.0.1', 'localhost']]);

  constructor(options: PodsOptions) {
    this.#options = options;
    mkdirSync(join(options.folder, 'etc'));
    writeFileSync(join(options.folder, 'etc/nsswitch.conf'), 'hosts: files\n');
    writeFileSync(join(options.folder, 'etc/resolv.conf'), `nameserver ${BRIDGE_ADDRESS}\n`);
  }

  folderOf(namespace: Namespace, claim: string): string {
    const volume = join(this.#options.folder, 'volumes', namespace.claim(claim) ?? missing(`the claim ${claim}`));
    mkdirSync(join(volume, 'lost+found'), { recursive: true });
    return volume;
  }

  /**
   * Runs the init containers, and starts the first container. If an init container fails, the pod's
   * output and exit code are its own.
   *
   * @param name - The name of the pod, which for a Job is not its host name.
   */
  async start(namespace: Namespace, spec: IPodSpec, name = spec.hostname ?? 'pod'): Promise<Pod> {
    const { cleanup, folder, network } = this.#options;
    const container = spec.containers[0]!;
    const own = mkdtempSync(join(folder, 'pod-'));
    const mount = ({ volumeMounts = [] }: IContainer): string[] =>
      volumeMounts.flatMap(({ name, mountPath, readOnly }) => {
        const volume = spec.volumes?.find((one) => one.name === name) ?? missing(`the volume ${name}`);
        return [readOnly === true ? '--ro-bind' : '--bind', this.#fill(namespace, volume, own), mountPath];
      });
    const account = await this.#serviceAccount(spec);
    const prepare = (one: IContainer) => {
      const variables = environmentOf(one, namespace, name);
      const words = [...(one.command ?? imageSettings().entrypoint), ...(one.args ?? [])];
      return {
        sandbox: [...this.#sandbox(spec, one, variables), ...mount(one), ...account, '--remount-ro', '/'],
        command: words.map((word) => expand(word, variables)),
      };
    };
    const steps = [...(spec.initContainers ?? []), container].map(prepare);
    const { address, enter } = await network.addHost();
    const within = [...enter, ...steps.at(-1)!.sandbox];
    const host = `${spec.hostname}.${spec.subdomain}.${namespace.name}.svc`;
    if (spec.subdomain !== undefined) this.#names.set(address, `${host} ${host}.cluster.local`);
    else if (this.#options.resolvesHostNames) this.#names.set(address, name);
    this.#writeNames();

    const startNext = (): Started => {
      const { sandbox, command } = steps.shift()!;
      const started = start([...enter, ...sandbox, ...command]);
      cleanup.add(() => kill(started));
      return started;
    };
    let main = startNext();
    while (steps.length > 0 && (await main.ended) === 0) main = startNext();
    const ended = main.ended.finally(() => {
      this.#names.delete(address);
      this.#writeNames();
    });
    cleanup.add(() => kill({ ...main, ended }));
    const execWithApi = async (command: readonly string[]): Promise<string> => {
      const forwarder = await this.#forwardApi(enter);
      const started = start([...within, ...command]);
      cleanup.add(() => kill(started));
      return outputOf(started).finally(() => forwarder && kill(forwarder));
    };
    let hasStarted = container.startupProbe === undefined;
    return {
      ...main,
      address,
      ended,
      enter: within,
      refresh: () => void mount(container),
      exec: (...words) => outputOf(start([...within, ...words])),
      hasStarted: async () =>
        (hasStarted ||= await execWithApi(container.startupProbe!.exec!.command!).then(
          () => true,
          () => false,
        )),
      preStop: () => execWithApi(container.lifecycle!.preStop!.exec!.command!),
      probe: async (kind) => {
        const { path, port } = container[kind]!.httpGet!;
        const url = `http://${address}:${container.ports!.find(({ name }) => name === port)!.containerPort}${path}`;
        const curl = start([...network.enter, 'curl', '--noproxy', '*', '-m10', '-so/dev/null', '-w%{http_code}', url]);
        return curl.ended.then(() => Number(curl.stdout()));
      },
      stop: () => {
        const program = childOf(main);
        if (program !== undefined) process.kill(program, 'SIGTERM');
        const timer = setTimeout(() => main.child.kill('SIGKILL'), (spec.terminationGracePeriodSeconds ?? 30) * 1000);
        return ended.finally(() => clearTimeout(timer));
      },
    };
  }

  async #forwardApi(enter: readonly string[]): Promise<Started | undefined> {
    const { api, cleanup } = this.#options;
    if (api === undefined) return undefined;
    const forwarder = start([...enter, process.execPath, '--eval', FORWARDER, api.path]);
    cleanup.add(() => kill(forwarder));
    await until('the port of the API', () => forwarder.stdout() || undefined, 60_000);
    return forwarder;
  }

  async #serviceAccount({ serviceAccountName = 'default', automountServiceAccountToken = true }: IPodSpec) {
    const directory = automountServiceAccountToken && (await this.#options.api?.credentialsOf(serviceAccountName));
    return directory ? ['--ro-bind', directory, '/var/run/secrets/kubernetes.io/serviceaccount'] : [];
  }

  #sandbox({ hostname = 'pod', securityContext }: IPodSpec, { image = '' }: IContainer, own: Data): string[] {
    const { folder, images = {}, tools = {}, api } = this.#options;
    const programs = images[image] ?? this.#options.programs;
    const variables = {
      ...imageSettings().env,
      ...(api && API_VARIABLES),
      ...SHORT_SESSIONS,
      ...this.#options.variables,
      ...own,
    };
    return [
      ...'bwrap --unshare-user --unshare-pid --unshare-uts --as-pid-1 --die-with-parent --cap-drop ALL'.split(' '),
      ...['--hostname', hostname, '--uid', `${securityContext?.runAsUser}`, '--gid', `${securityContext?.runAsGroup}`],
      ...['/usr/bin', '/usr/lib', '/bin', '/lib', '/lib64', ROOT].flatMap((path) => ['--ro-bind-try', path, path]),
      ...['--ro-bind', process.execPath, '/usr/local/bin/node', '--ro-bind', programs, '/opt/zkl'],
      ...Object.entries(tools).flatMap(([name, path]) => ['--ro-bind', path, `/usr/local/bin/${name}`]),
      ...['--ro-bind', join(folder, 'etc'), '/etc', '--proc', '/proc', '--dev', '/dev', '--chdir', '/', '--clearenv'],
      ...Object.entries(variables).flatMap((variable) => ['--setenv', ...variable]),
    ];
  }

  #fill(namespace: Namespace, volume: IVolume, podFolder: string): string {
    const claim = volume.persistentVolumeClaim?.claimName;
    if (claim !== undefined) return this.folderOf(namespace, claim);
    const folder = join(podFolder, volume.name);
    mkdirSync(folder, { recursive: true });
    for (const [path, text] of Object.entries(filesOf(volume, namespace))) replaceFile(join(folder, path), text);
    return folder;
  }

  #writeNames(): void {
    const lines = [...this.#names].map((entry) => `${entry.join(' ')}\n`);
    replaceFile(join(this.#options.folder, 'etc/hosts'), lines.join(''));
  }
}

function replaceFile(file: string, text: string): void {
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  writeFileSync(`${file}.next`, text);
  renameSync(`${file}.next`, file);
}
