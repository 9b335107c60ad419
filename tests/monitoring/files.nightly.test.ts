import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { THRESHOLDS } from '@zkl/client-sdk/internal/facts';
import { pageOf, PROBLEMS, type ProblemName } from '@zkl/console/internal/problems';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { fileWith } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { scrape, typesOf } from './support.ts';

const folder = new URL('../../deploy/monitoring/', import.meta.url);
const read = (name: string): string => readFileSync(new URL(name, folder), 'utf8');

interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly description: string; readonly runbook_url: string };
}

const { groups } = parse(read('alerts.yaml')) as { groups: { rules: Alert[] }[] };
const alerts = groups.flatMap(({ rules }) => rules);
const { panels } = JSON.parse(read('dashboard.json')) as { panels: { targets: { expr: string }[] }[] };
const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));

function promtool(args: string[], input = ''): { status: number | null; said: string } {
  const { status, stdout, stderr } = spawnSync('promtool', args, {
    cwd: fileURLToPath(folder),
    input,
    encoding: 'utf8',
  });
  return { status, said: stdout + stderr };
}

const cleanup = new Cleanup();
let output = '';
beforeAll(async () => {
  const { baseUrl } = await startServer(cleanup, { zookeeper: { enabled: true } });
  await using client = createClient({ endpoints: [baseUrl] });
  await client.create('/a');
  output = await scrape(baseUrl);
});
afterAll(() => cleanup[Symbol.asyncDispose]());

describe('alerts and dashboard', () => {
  it('the alerts and the dashboard use only existing metrics, and take rates only of counters', () => {
    const types = typesOf(output);
    const expressions = alerts.map(({ expr }) => expr).join('\n');
    const named = [...(expressions + read('dashboard.json')).matchAll(/(rate\()?\b((?:zkl|process)_\w+)/g)];
    expect(named.length).toBeGreaterThan(alerts.length + queries.length);
    for (const [, rate, name = ''] of named) {
      const type = name.endsWith('_bucket') ? 'histogram' : rate ? 'counter' : 'gauge';
      expect(types.get(name.replace(/_bucket$/, '')), name).toBe(type);
    }
  });

  it('each dashboard panel filters by cluster', () => {
    expect(queries.filter((query) => /\b(?:zkl|process)_\w+\b(?!\{cluster_id="\$cluster")/.test(query))).toEqual([]);
  });

  it('each alert has a test in which it fires', () => {
    const names = (text: string, pattern: RegExp) => new Set([...text.matchAll(pattern)].map(([, name]) => name));
    const all = new Set(alerts.map(({ alert }) => alert));
    expect(names(read('alerts.test.yaml'), /alertname: (\w+)\s+exp_alerts/g)).toEqual(all);
  });
});

describe('alerts and the problems of `zkl status`', () => {
  const manual = read('../../docs/operating/problems.md');
  const sections = new Map([...manual.matchAll(/^### (\w+)\n\n(.*)/gm)].map(([, name, text]) => [name!, text!]));
  const alertOf = (name: string): Alert | undefined => alerts.find(({ alert }) => alert === name);

  it('each has a section in the manual, to which its alert links', () => {
    const ofChart = [...read('../helm/zkl/templates/monitoring.yaml').matchAll(/alert: (\w+)/g)].map(
      ([, name]) => name,
    );
    const all = new Set([...alerts.map(({ alert }) => alert), ...ofChart, ...Object.keys(PROBLEMS)]);
    expect(new Set(sections.keys())).toEqual(all);
    for (const { alert, annotations } of alerts) {
      expect(annotations.runbook_url).toBe(pageOf(alert));
      expect(annotations.description, alert).toMatch(/^[A-Z].*\.$/);
    }
  });

  it('every alert is a problem, unless the manual says that it needs measurements over time', () => {
    const overTime = manual.slice(manual.indexOf('## Only as alerts'));
    for (const { alert } of alerts) expect(alert in PROBLEMS, alert).toBe(!overTime.includes(`### ${alert}\n`));
  });

  it.each(Object.keys(PROBLEMS) as ProblemName[])('%s has one severity and one remedy', (name) => {
    const { severity, remedy } = PROBLEMS[name];
    const alert = alertOf(name);
    expect(sections.get(name)?.toLowerCase()).toMatch(new RegExp(`^${severity}`));
    expect(sections.get(name)?.includes('no alert')).toBe(alert === undefined);
    if (alert === undefined) return;
    expect(alert.labels.severity).toBe(severity);
    expect(alert.annotations.description).toBe(`${remedy} \`zkl status\` shows the details.`);
  });

  it.each([
    ['ZklDiskFillsUp', '<', THRESHOLDS.diskFreeShareMin],
    ['ZklInodesRunOut', '<', THRESHOLDS.freeInodesMin],
    ['ZklLeaderChanges', '>', THRESHOLDS.leaderChangesMax],
    ['ZklMemoryFillsUp', '>', THRESHOLDS.dataShareMax],
    ['ZklFollowerLags', '>', THRESHOLDS.lagBytesMax],
    ['ZklClockSkew', '>', THRESHOLDS.clockSkewMsMax / 1_000],
    ['ZklCertificateEnds', '<', THRESHOLDS.certificateLeftMsMin / 1_000],
  ])('%s has one threshold', (name, operator, threshold) => {
    const [, found, product = ''] = /([<>]) (?!0\))([\d.]+(?: \* \d+)*)/.exec(alertOf(name)?.expr ?? '') ?? [];
    expect([found, product.split('*').reduce((all, factor) => all * Number(factor), 1)]).toEqual([operator, threshold]);
  });
});

describe.skipIf(promtool(['--version']).status !== 0)('promtool, where it is installed', () => {
  it.each(['check config prometheus.yaml', 'check rules alerts.yaml', 'test rules alerts.test.yaml'])(
    '`promtool %s` passes',
    (words) => {
      const { status, said } = promtool(words.split(' '));
      expect(status, said).toBe(0);
    },
  );

  it('promtool accepts each query of the dashboard', async () => {
    const rules = queries.map((query, at) => ({
      record: `query${at}`,
      expr: query.replaceAll('$__rate_interval', '1m'),
    }));
    const file = await fileWith(cleanup, JSON.stringify({ groups: [{ name: 'dashboard', rules }] }));
    expect(promtool(['check', 'rules', file]).said).toContain(`SUCCESS: ${queries.length} rules found`);
  });

  it("promtool accepts a server's metrics", () => {
    for (const kind of ['applied', 'committed']) {
      const valueOf = (name: string): number => Number(new RegExp(`^${name}\\{.*\\} (.*)`, 'm').exec(output)?.[1]);
      expect(valueOf(`zkl_${kind}_position`)).toBeGreaterThan(0);
    }
    const remarks = promtool(['check', 'metrics'], output).said.split('\n');
    expect(remarks.filter((line) => line !== '')).toEqual([]);
  });
});
