/**
 * Runs a pod as its manifest and the Dockerfile say, without a container engine: bubblewrap gives
 * it its host name, user, volumes and a read-only root, and the program is process 1. Limits of
 * memory, seccomp and the ownership of volumes are left out.
 */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IContainer, IPodSpec, IVolume } from 'kubernetes-models/v1';
import type { Cleanup } from '../support/cleanup.js';
import { until } from '../support/until.js';
import { UNSHARE, type Network } from './network.js';
import { childOf, imageSettings, kill, outputOf, ROOT, start, succeeds, type Started } from './support.js';

export const canRunPods = (): boolean =>
  succeeds(
    `command -v curl && ${UNSHARE.join(' ')} sh -c 'ip link add br0 type bridge && bwrap --unshare-user --unshare-pid --bind / / --proc /proc true'`,
  );

type Data = Readonly<Record<string, string>>;

/** The objects of a Kubernetes namespace that pods refer to by name. */
export interface Namespace {
  readonly name: string;
  secret(name: string): Data | undefined;
  configMap(name: string): Data | undefined;
  /** Returns the id of the volume that is currently bound to a PersistentVolumeClaim. */
  claim(name: string): string | undefined;
}

export interface Pod extends Started {
  readonly address: string;
  exec(...words: string[]): Promise<string>;
  /** Runs a probe, and returns its HTTP status, or 0 if there is no response. */
  probe(kind: 'readinessProbe' | 'livenessProbe'): Promise<number>;
  /** Updates the pod's mounted Secrets, as the kubelet would. */
  refresh(): void;
  /** Runs the preStop hook, and returns its output. */
  preStop(): Promise<string>;
  /** Sends SIGTERM, and resolves with the exit code. */
  stop(): Promise<number | null>;
}

export interface PodsOptions {
  readonly cleanup: Cleanup;
  readonly folder: string;
  readonly network: Network;
  readonly namespace: Namespace;
  /** The directory to mount at /opt/zkl. */
  readonly programs: string;
  /** Without an API server, pods get neither its address nor a service account. */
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

/**
 * The only variable added to the manifests. By default, a restore waits two minutes for sessions.
 */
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
  }

  folderOf(claim: string): string {
    const { folder, namespace } = this.#options;
    const volume = join(folder, 'volumes', namespace.claim(claim) ?? missing(`the claim ${claim}`));
    mkdirSync(join(volume, 'lost+found'), { recursive: true });
    return volume;
  }

  /** @param name - The name of the pod, which for a Job is not its host name. */
  async start(spec: IPodSpec, name = spec.hostname ?? 'pod'): Promise<Pod> {
    const { cleanup, network, namespace } = this.#options;
    const container = spec.containers[0]!;
    const { address, enter } = await network.addHost();
    const mount = (): string[] =>
      (container.volumeMounts ?? []).flatMap(({ name, mountPath, readOnly }) => {
        const volume = spec.volumes?.find((one) => one.name === name) ?? missing(`the volume ${name}`);
        // A real API server adds the volume of the service account, which is mounted separately.
        if (volume.projected !== undefined) return [];
        return [readOnly === true ? '--ro-bind' : '--bind', this.#fill(volume, address), mountPath];
      });
    const within = [
      ...enter,
      ...this.#sandbox(spec, name),
      ...mount(),
      ...(await this.#serviceAccount(spec)),
      '--remount-ro',
      '/',
    ];
    if (spec.subdomain !== undefined)
      this.#names.set(address, `${spec.hostname}.${spec.subdomain}.${namespace.name}.svc`);
    else if (this.#options.resolvesHostNames) this.#names.set(address, name);
    this.#writeNames();

    const main = start([...within, ...(container.command ?? imageSettings().entrypoint), ...(container.args ?? [])]);
    const ended = main.ended.finally(() => {
      this.#names.delete(address);
      this.#writeNames();
    });
    cleanup.add(() => kill({ ...main, ended }));
    return {
      ...main,
      address,
      ended,
      refresh: mount,
      exec: (...words) => outputOf(start([...within, ...words])),
      preStop: async () => {
        const forwarder = start([...enter, process.execPath, '--eval', FORWARDER, this.#options.api!.path]);
        cleanup.add(() => kill(forwarder));
        await until('the port of the API', () => forwarder.stdout() || undefined, 60_000);
        const hook = start([...within, ...container.lifecycle!.preStop!.exec!.command!]);
        cleanup.add(() => kill(hook));
        return outputOf(hook).finally(() => kill(forwarder));
      },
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

  async #serviceAccount({ serviceAccountName = 'default', automountServiceAccountToken = true }: IPodSpec) {
    const directory = automountServiceAccountToken && (await this.#options.api?.credentialsOf(serviceAccountName));
    return directory ? ['--ro-bind', directory, '/var/run/secrets/kubernetes.io/serviceaccount'] : [];
  }

  #sandbox({ hostname = 'pod', securityContext, containers }: IPodSpec, name: string): string[] {
    const { folder, programs, namespace, api } = this.#options;
    const variables = {
      ...environmentOf(containers[0]!, namespace, name),
      ...(api && API_VARIABLES),
      ...SHORT_SESSIONS,
    };
    return [
      ...'bwrap --unshare-user --unshare-pid --unshare-uts --as-pid-1 --die-with-parent --cap-drop ALL'.split(' '),
      ...['--hostname', hostname, '--uid', `${securityContext?.runAsUser}`, '--gid', `${securityContext?.runAsGroup}`],
      ...['/usr/bin', '/usr/lib', '/bin', '/lib', '/lib64', ROOT].flatMap((path) => ['--ro-bind-try', path, path]),
      ...['--ro-bind', process.execPath, '/usr/local/bin/node', '--ro-bind', programs, '/opt/zkl'],
      ...['--ro-bind', join(folder, 'etc'), '/etc', '--proc', '/proc', '--dev', '/dev', '--chdir', '/', '--clearenv'],
      ...Object.entries(variables).flatMap((variable) => ['--setenv', ...variable]),
    ];
  }

  #fill({ persistentVolumeClaim, secret }: IVolume, address: string): string {
    if (persistentVolumeClaim !== undefined) return this.folderOf(persistentVolumeClaim.claimName);
    const { secretName = '', items } = secret!;
    const data = this.#options.namespace.secret(secretName) ?? missing(`the Secret ${secretName}`);
    const folder = join(this.#options.folder, 'volumes', `${secretName}-${address}`);
    mkdirSync(folder, { recursive: true });
    for (const { key, path } of items ?? Object.keys(data).map((name) => ({ key: name, path: name })))
      replaceFile(join(folder, path), data[key] ?? missing(`the key ${key}`));
    return folder;
  }

  #writeNames(): void {
    const lines = [...this.#names].map((entry) => `${entry.join(' ')}\n`);
    replaceFile(join(this.#options.folder, 'etc/hosts'), lines.join(''));
  }
}

function environmentOf({ envFrom = [], env = [] }: IContainer, namespace: Namespace, pod: string): Data {
  const fields: Data = { 'metadata.namespace': namespace.name, 'metadata.name': pod };
  const own: Record<string, string> = {};
  for (const { configMapRef: { name = '', optional = false } = {} } of envFrom)
    Object.assign(own, namespace.configMap(name) ?? (optional ? {} : missing(`the ConfigMap ${name}`)));
  for (const { name, value = '', valueFrom } of env) {
    const expanded = value.replaceAll(/\$\((\w+)\)/g, (all, earlier: string) => own[earlier] ?? all);
    own[name] = fields[valueFrom?.fieldRef?.fieldPath ?? ''] ?? expanded;
  }
  return { ...imageSettings().env, ...own };
}

function replaceFile(file: string, text: string): void {
  writeFileSync(`${file}.next`, text);
  renameSync(`${file}.next`, file);
}

function missing(what: string): never {
  throw new Error(`a pod needs ${what}, which is not there`);
}
