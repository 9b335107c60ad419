import { EventMetrics } from '../../metrics/counters-and-histograms.ts';
import { ServerMetrics } from '../../metrics/metrics.ts';
import { idleMetrics } from './idle-metrics.ts';
import { markdownTable } from './markdown-table.ts';

/** Labels omitted from the table, because every metric (or every histogram) has them. */
const COMMON_LABELS = new Set(['server_id', 'cluster_id', 'le']);

/** The end of each `zkl_owner_` metric's help text, which the page states only once. */
const BUSIEST_OWNERS = / of this server's 10 busiest owners: .*/;

/** Generates docs/reference/metrics.md from the output of `GET /metrics`. */
export async function metricsPage(): Promise<string> {
  const measures = new EventMetrics();
  const metrics = new ServerMetrics(idleMetrics, measures);
  measures.operations.durations.observe(1, 'get');
  metrics.onRequestEnd('zkl.v1.ZnodeService/Get', 'OK', 1);
  const { text } = await metrics.render();
  metrics.stop();
  return [
    '# Server metrics',
    '',
    'Generated from `packages/server/src/metrics/`. To change this page, edit the source and run',
    '`npm run reference`.',
    '',
    "`GET /metrics` on a server's port returns these metrics in the Prometheus text format. Every metric",
    'has the labels `server_id` and `cluster_id`. [Monitor a cluster](../operating/monitor.md) explains',
    'which ones to watch.',
    '',
    "The `zkl_owner_` metrics cover this server's 10 busiest owners: callers, or addresses for `anyone`.",
    '',
    ...markdownTable(['metric and labels', 'type', 'meaning'], metricRows(text)),
    '',
  ].join('\n');
}

/** Builds one table row per metric from its `# HELP` and `# TYPE` lines and its first sample. */
function metricRows(text: string): string[][] {
  return [...text.matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)\n\S+?\{(.*?)\}/gm)].map(
    ([, name = '', help = '', type = '', sample = '']) => {
      const labels = [...sample.matchAll(/(\w+)="/g)]
        .map(([, label = '']) => label)
        .filter((label) => !COMMON_LABELS.has(label));
      const metric = labels.length === 0 ? name : `${name}{${labels.join(',')}}`;
      return [`\`${metric}\``, type, help.replace(BUSIEST_OWNERS, ' of an owner.')];
    },
  );
}
