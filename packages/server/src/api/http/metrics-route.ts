import type { HttpRequest, HttpResponse } from './http-types.ts';

/** Collects the server's metrics in Prometheus text format. */
export type RenderMetrics = () => Promise<{ readonly contentType: string; readonly text: string }>;

/** Serves `GET /metrics` on the client port. */
export async function serveMetrics(render: RenderMetrics, request: HttpRequest, response: HttpResponse): Promise<void> {
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD' });
    response.end();
    return;
  }
  try {
    const { contentType, text } = await render();
    response.writeHead(200, { 'content-type': contentType });
    response.end(text);
  } catch {
    response.writeHead(500);
    response.end();
  }
}
