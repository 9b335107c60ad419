import { Measures } from '../metrics/measures.js';
import { ServerMetrics } from '../metrics/metrics.js';
import { idleMetrics } from './idle-metrics.js';
import { markdownTable } from './markdown-table.js';

/** What every metric has, so that it says nothing about one of them. */
const COMMON_LABELS = new Set(['server_id', 'cluster_id', 'le']);

/** docs/reference/metrics.md, made from what a server answers to `GET /metrics`. */
export async function metricsPage(): Promise<string> {
  const measures = new Measures();
  const metrics = new ServerMetrics(idleMetrics, measures);
  measures.operations.durations.observe(1, 'get');
  metrics.onRequestEnd('zkl.v1.ZnodeService/Get', 'OK', 1);
  const { text } = await metrics.render();
  metrics.stop();
  return [
    '# Metrics of a server',
    '',
    'Made from `packages/server/src/metrics/metrics.ts`: change that, and run `npm run reference`.',
    '',
    '`GET /metrics` on the port of a server answers in the text format of Prometheus. Every metric has',
    'the labels `server_id` and `cluster_id`. [Monitor a cluster](../operating/monitor.md) tells which',
    'ones to watch.',
    '',
    ...markdownTable(['metric', 'type', 'labels', 'meaning'], metricRows(text)),
    '',
  ].join('\n');
}

/** One row a metric, out of the lines `# HELP name text`, `# TYPE name type` and its first sample. */
function metricRows(text: string): string[][] {
  return [...text.matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)\n\S+?\{(.*?)\}/gm)].map(
    ([, name = '', help = '', type = '', sample = '']) => {
      const labels = [...sample.matchAll(/(\w+)="/g)]
        .map(([, label = '']) => label)
        .filter((label) => !COMMON_LABELS.has(label));
      return [`\`${name}\``, type, labels.map((label) => `\`${label}\``).join(', '), help];
    },
  );
}
