import type { HttpRoute } from './http-handler.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';

/** Collects the server's metrics in Prometheus text format. */
export type RenderMetrics = () => Promise<{ readonly contentType: string; readonly text: string }>;

/** The route `GET /metrics` on the client port. */
export function metricsRoute(metrics: RenderMetrics): HttpRoute {
  return { path: '/metrics', serve: (request, response) => void answerMetrics(metrics, request, response) };
}

async function answerMetrics(metrics: RenderMetrics, request: HttpRequest, response: HttpResponse): Promise<void> {
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD' });
    response.end();
    return;
  }
  try {
    const { contentType, text } = await metrics();
    response.writeHead(200, { 'content-type': contentType });
    response.end(text);
  } catch {
    response.writeHead(500);
    response.end();
  }
}
