// The jobs share RUNNER_TEMP, so that only the first of them installs and builds zkl.
import { once } from 'node:events';
import { appendFileSync, chmodSync, readdirSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { blocksOf, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { installRunner, Job } from './job.ts';

interface Workflow {
  readonly jobs: Record<string, { steps: { uses?: string; with?: Record<string, string>; run?: string }[] }>;
}

const OPTIONS = { tags: 'linux', timeout: 600_000 };
const cleanup = new Cleanup();
let root: string;

beforeAll(async () => {
  const directory = await temporaryDirectory(cleanup);
  chmodSync(directory, 0o755);
  root = join(directory, "the runner's $HOME");
  installRunner(root);
}, OPTIONS.timeout);
afterAll(() => cleanup[Symbol.asyncDispose](), OPTIONS.timeout);

/** Runs the steps of a workflow's job, except GitHub's own actions other than setup-node. */
async function follow(job: Job, workflow: string, name: string): Promise<void> {
  for (const step of (parse(workflow) as Workflow).jobs[name]!.steps) {
    if (step.run !== undefined) await job.run(step.run);
    else if (step.uses!.startsWith('actions/setup-node@')) await job.setUpNode();
    else if (!step.uses!.startsWith('actions/')) {
      const { code, log } = await job.use(step.with);
      expect(code, log).toBe(0);
    }
  }
}

describe('a job', OPTIONS, () => {
  test("runs the manual's workflow without root, and its repository stays empty", async () => {
    await using job = new Job(root, { NODE_ENV: 'production', ZKL_ENDPOINTS: 'not://valid' });
    const blocks = blocksOf(await readPage('docs/testing-your-app.md'));
    const workflow = blocks.find(({ text }) => text.startsWith('# .github/workflows/integration.yml'))!.text;
    const get = `curl -fsS --json '{"path":"/config/greeting"}' "\${ZKL_ENDPOINTS%%,*}/zkl.v1.ZnodeService/Get"`;

    await follow(job, workflow.replace('make test', get), 'test');

    expect(await job.run('id -u')).not.toBe('0');
    expect(await job.run('echo "$ZKL_ENDPOINTS"')).toMatch(/^(?:127\.0\.0\.1:\d+,?){3}$/);
    expect(await job.run('zkl get /config/greeting')).toContain('hello');
    expect(readdirSync(join(root, 'workspace'))).toEqual(['.git']);
  });

  test("runs this repository's workflow, and may then change to an old Node.js", async () => {
    await using job = new Job(root);

    await follow(job, await readPage('.github/workflows/ci.yml'), 'action');
    await job.setUpNode('externals');

    expect(await job.run('zkl lock /lock -- node --version')).toContain('v24.');
    await job.run('zkl cluster kill leader && zkl cluster restart');
    const [post] = await job.finish();
    expect(post!.log).not.toContain('::warning::');
  });

  test('gets two separate clusters from one build, and may destroy one', async () => {
    await using job = new Job(root);
    await job.setUpNode();
    const first = await job.use({ size: 1, zookeeper: 'TRUE' });
    await job.run('zkl put /only-first yes');
    const second = await job.use({ size: 1 });

    expect(second.log).not.toContain('Building');
    expect(await job.run('echo "$ZKL_ENDPOINTS"')).toBe(second.outputs.endpoints);
    expect(await job.run('zkl ls /')).not.toContain('only-first');
    const ruok = 'exec 3<>"/dev/tcp/${endpoints/://}"; echo ruok >&3; cat <&3 || true';
    expect(await job.run(ruok, first.outputs)).toContain('imok');
    expect(await job.run(ruok, second.outputs)).not.toContain('imok');

    await job.run('zkl --data-dir "$directory" cluster destroy', first.outputs);
    expect(await job.run('zkl cluster status')).toContain(second.outputs.endpoints);
    expect(await job.finish()).toMatchObject([{ code: 0 }, { code: 0, log: '' }]);
  });

  test('ends by printing the logs as text, and stopping the servers', async () => {
    await using job = new Job(root);
    await job.setUpNode();
    const { outputs } = await job.use({ size: 1 });
    appendFileSync(join(outputs.directory!, 'server-1.log'), '::error::from a client\n');

    const [post] = await job.finish();

    expect(post!.log).toMatch(/^::group::server-1.log\n::stop-commands::(.+)\n\{[^]*from a client[^]*\n::\1::\n/);
    await expect(job.run('zkl cluster status')).rejects.toThrow('no server of the cluster');
  });
});

describe('the step fails with one annotation', OPTIONS, () => {
  test.for(['size', 'port-base', 'zookeeper'])('for an invalid %s, which stays text', async (name) => {
    await using job = new Job(root);
    await job.setUpNode();

    const { code, log } = await job.use({ [name]: '1 --tls $(id >"$GITHUB_WORKSPACE/ran") %0A\n::warning::x' });

    expect(code).toBe(1);
    expect(log.match(/^\s*::.*/gm)).toEqual([expect.stringMatching(`^::error::.*${name} .*%250A`)]);
    expect(readdirSync(join(root, 'workspace'))).toEqual(['.git']);
    expect(await job.run('echo "${ZKL_ENDPOINTS-unset}"')).toBe('unset');
    expect(await job.finish()).toMatchObject([{ code: 0, log: '' }]);
  });

  test.for(['no', 'an old'])('that has the step to add, in a job with %s Node.js', async (kind) => {
    await using job = new Job(root);
    if (kind === 'an old') await job.setUpNode('externals');

    const { code, log } = await job.use();

    expect(code).toBe(1);
    expect(log).toMatch(/^::error::.*%0A- uses: actions\/setup-node@v\d+%0A {2}with:%0A {4}node-version: 26\n$/);
    expect(await job.finish()).toMatchObject([{ code: 0, log: '' }]);
  });

  test('for a port that is in use', async () => {
    await using job = new Job(root);
    await job.setUpNode();
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;

    const { code, log } = await job.use({ size: 1, 'port-base': port });

    expect(code).toBe(1);
    expect(log).toMatch(new RegExp(`^::error::.*port ${port} on 127.0.0.1 is in use`, 'm'));
  });
});
