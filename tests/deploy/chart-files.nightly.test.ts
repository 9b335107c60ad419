/** Checks the files that are made from the chart: the manifests, the package and the alerts. */
import { appendFileSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pageOf } from '@zkl/console/internal/problems';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { fileWith } from '../auth/support.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { hasHelm, helm, podsOf, render } from './render-chart.ts';
import { readSource, ROOT, run, succeeds } from './support.ts';

async function copyOfDeploy(cleanup: Cleanup): Promise<string> {
  const copy = await temporaryDirectory(cleanup);
  for (const path of ['deploy/helm', 'deploy/kubernetes', 'deploy/monitoring'])
    cpSync(join(ROOT, path), join(copy, path), { recursive: true });
  return copy;
}

async function rulesOf(values: object): Promise<unknown[]> {
  const objects: { kind: string; spec?: unknown }[] = await render(values);
  return objects.filter(({ kind }) => kind === 'PrometheusRule').map(({ spec }) => spec);
}

async function testRules(rules: unknown, test: object): Promise<string> {
  await using cleanup = new Cleanup();
  const suite = { rule_files: [await fileWith(cleanup, JSON.stringify(rules))], tests: [test] };
  return await run(['promtool', 'test', 'rules', await fileWith(cleanup, JSON.stringify(suite))]);
}

describe.skipIf(!hasHelm())('files from the chart (need helm)', () => {
  it('the output of deploy/helm/render.sh is up to date, and an edit is noticed', async () => {
    await using cleanup = new Cleanup();
    const cwd = await copyOfDeploy(cleanup);
    const check = () => run(['deploy/helm/render.sh', '--check'], { cwd });
    expect(await check()).toBe('');
    appendFileSync(join(cwd, 'deploy/kubernetes/cluster/servers.yaml'), '# edited\n');
    await expect(check()).rejects.toThrow('-# edited');
  });

  it('the release workflow packages a chart that needs no values', { tags: ['linux'] }, async () => {
    await using cleanup = new Cleanup();
    const cwd = await copyOfDeploy(cleanup);
    const { version } = JSON.parse(readSource('package.json')) as { version: string };
    const { jobs } = parse(readSource('.github/workflows/release.yml')) as {
      jobs: { chart: { steps: { run?: string }[] } };
    };
    const script = jobs.chart.steps.find((step) => step.run?.includes('helm package'))!.run!;
    const env = { ...process.env, GITHUB_REPOSITORY: 'Example/zkl', GITHUB_REF_NAME: `v${version}` };
    await run(['bash', '-ec', script], { cwd, env });
    const objects = await helm(['template', 'zkl', join(cwd, `zkl-${version}.tgz`)]);
    expect(objects).toContain(`image: ghcr.io/example/zkl:${version}\n`);
    const rules = await helm(['template', 'zkl', join(cwd, `zkl-${version}.tgz`)], { monitoring: { rules: true } });
    expect(rules).toContain(`'https://github.com/Example/zkl/blob/v${version}/${pageOf('ZklNoLeader')}`);
  });

  it.skipIf(!succeeds('command -v promtool')).each([
    { sourcesUrl: 'https://example.org/zkl', start: 'https://example.org/zkl/' },
    { sourcesUrl: 'https://example.org/zkl/', start: 'https://example.org/zkl/' },
  ])('the links start with $start for $sourcesUrl', async ({ sourcesUrl, start }) => {
    const all = await rulesOf({ monitoring: { rules: true, sourcesUrl } });
    expect(new Set(JSON.stringify(all).match(/(?<="runbook_url":").*?(?=docs\/)/g)).size).toBe(1);
    const text = readSource('deploy/monitoring/alerts.test.yaml').replaceAll('runbook_url: ', `$&${start}`);
    const [test] = (parse(text, { merge: true }) as { tests: object[] }).tests;
    expect(JSON.stringify(test)).toContain(start);
    expect(await testRules(all[0], test!)).toContain('SUCCESS');
  });

  it.skipIf(!succeeds('command -v promtool'))("the manual's commands put the links into the rules", async () => {
    await using cleanup = new Cleanup();
    const cwd = join(await copyOfDeploy(cleanup), 'deploy/monitoring');
    const [script] = /^url=.*?(?=^```)/ms.exec(readSource('docs/operating/monitor.md'))!;
    expect(await run(['sh', '-ec', script], { cwd })).toContain('SUCCESS');
    const starts = readFileSync(join(cwd, 'alerts.yaml'), 'utf8').match(/(?<=runbook_url: ').*(?=docs\/)/g);
    expect(new Set(starts)).toEqual(new Set(['https://github.com/OWNER/zkl/blob/main/']));
  });

  // The values are JSON here, so a number is what YAML makes of an unquoted word.
  it('passes restore.flags on unchanged, or refuses them before a server stops', async () => {
    const argsOf = async (flags: unknown[], from = 'volume'): Promise<string[]> =>
      podsOf(await render({ restore: { from, setAside: 'a', flags } })).flatMap(({ containers }) =>
        containers.flatMap(({ args = [] }) => args),
      );
    const flags = ['--until', '0x300000a2f', '--after-token', 281_492_156_579_847];
    expect(await argsOf(flags)).toEqual(expect.arrayContaining(flags.map(String)));
    await expect(argsOf(['--until', 0x3_0000_0a2f])).rejects.toThrow('Quote the value of --until');
    await expect(argsOf(['--after-token', 2 ** 53])).rejects.toThrow('Quote the value of --after-token');
    expect(await argsOf(['--until', 0x3_0000_0a2f], '')).not.toContain('--until');
  });

  it('the alerts are those of deploy/monitoring and of the Jobs', async () => {
    const rules = await rulesOf({ monitoring: { podMonitor: true, rules: true } });
    expect(rules).toEqual([
      parse(readSource('deploy/monitoring/alerts.yaml')),
      { groups: [expect.objectContaining({ name: 'zkl-jobs' })] },
    ]);
  });

  it.skipIf(!succeeds('command -v promtool'))('ZklCronJobFails fires while the last run has no success', async () => {
    const [rules] = await rulesOf({ monitoring: { podMonitor: true } });
    const labels = '{namespace="coordination",cronjob="zkl-backup"}';
    const alert = {
      exp_labels: { namespace: 'coordination', cronjob: 'zkl-backup', severity: 'warning' },
      exp_annotations: {
        summary: 'coordination/zkl-backup: the last run has failed',
        description: 'Read the log of the last Job of that CronJob, and fix the cause.',
        runbook_url: pageOf('ZklCronJobFails'),
      },
    };
    const test = {
      interval: '1m',
      input_series: [
        { series: `kube_cronjob_status_last_schedule_time${labels}`, values: '1+0x100 3+0x100' },
        { series: `kube_cronjob_status_last_successful_time${labels}`, values: '_x80 2+0x120' },
      ],
      alert_rule_test: [
        { alertname: 'ZklCronJobFails', eval_time: '75m', exp_alerts: [alert] },
        { alertname: 'ZklCronJobFails', eval_time: '150m', exp_alerts: [] },
        { alertname: 'ZklCronJobFails', eval_time: '180m', exp_alerts: [alert] },
      ],
    };
    expect(await testRules(rules, test)).toContain('SUCCESS');
  });
});
