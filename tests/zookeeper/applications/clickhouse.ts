// One ClickHouse server that authenticates to ZooKeeper with a digest.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Cleanup } from '../../support/cleanup.ts';
import { freePort } from '../../support/ports.ts';
import { Application, applicationDirectory, APPLICATIONS } from './application.ts';

/** With this identity, ClickHouse gives each znode that it creates a digest ACL. */
export const IDENTITY = 'clickhouse:secret';

export interface ClickHouse {
  readonly application: Application;
  /** Runs SQL over HTTP, and resolves with the result as tab-separated text. */
  sql(statement: string): Promise<string>;
}

/** Starts a server that uses ZooKeeper at these ports on loopback, and waits until it serves. */
export async function startClickHouse(cleanup: Cleanup, zookeeperPorts: readonly number[]): Promise<ClickHouse> {
  const directory = await applicationDirectory(cleanup);
  const httpPort = await freePort();
  const nodes = zookeeperPorts.map((port) => `<node><host>127.0.0.1</host><port>${port}</port></node>`);
  const config = `<yandex>
    <logger><level>information</level><console>1</console></logger>
    <path>${directory}/</path>
    <listen_host>127.0.0.1</listen_host>
    <http_port>${httpPort}</http_port>
    <!-- Replication does not start without a tcp_port. -->
    <tcp_port>${await freePort()}</tcp_port>
    <interserver_http_host>127.0.0.1</interserver_http_host>
    <interserver_http_port>${await freePort()}</interserver_http_port>
    <timezone>UTC</timezone>
    <mark_cache_size>16777216</mark_cache_size>
    <zookeeper>
      ${nodes.join('')}
      <identity>${IDENTITY}</identity>
      <session_timeout_ms>10000</session_timeout_ms>
    </zookeeper>
    <merge_tree>
      <!-- By default, a table stays read-only for up to a minute after it has lost its session. -->
      <zookeeper_session_expiration_check_period>1</zookeeper_session_expiration_check_period>
      <replicated_deduplication_window>100000</replicated_deduplication_window>
    </merge_tree>
    <profiles><default>
      <background_pool_size>4</background_pool_size>
      <background_schedule_pool_size>4</background_schedule_pool_size>
    </default></profiles>
    <users><default>
      <password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
    </default></users>
    <quotas><default/></quotas>
  </yandex>`;
  const file = join(directory, 'config.xml');
  await writeFile(file, config, { mode: 0o644 });
  const command = [`${APPLICATIONS}/usr/sbin/clickhouse-server`, `--config-file=${file}`];
  const application = new Application(cleanup, directory, command);
  const sql = async (statement: string): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${httpPort}/`, { method: 'POST', body: statement });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return text.trim();
  };
  await application.until('ClickHouse to serve', () => sql('SELECT 1'));
  return { application, sql };
}
