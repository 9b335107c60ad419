/** The exports that the Node.js entry and the browser entries have in common. */
export type { ErrorOutcome, KnownErrorCode, ZklErrorCode } from './api/error-code.js';
export {
  AbortedError,
  BadArgumentsError,
  BadVersionError,
  ConnectionLossError,
  NodeExistsError,
  NoNodeError,
  NoQuorumError,
  NotEmptyError,
  TimeoutError,
  ZklError,
  isZklError,
} from './api/zkl-error.js';
export type { ZklErrorInit } from './api/zkl-error.js';
export type { CallOptions, ReadOptions, VersionOptions } from './api/call-options.js';
export type { ClientOptions } from './api/client-options.js';
export type { Credentials, Grant, Identity, SecurityStatus } from './api/credentials.js';
export { bytesCodec, jsonCodec, textCodec, type Codec, type StandardSchema } from './typed-znode/codec.js';
export { TypedNode, type TypedValue, type UpdateOptions, type UpdateResult } from './typed-znode/typed-node.js';
export type { TypedEvent } from './typed-znode/typed-watch.js';
export type { HistoryChange } from './cluster/histories.js';
export type { Session, SessionOptions, SessionState } from './api/session.js';
export type {
  Condition,
  Relation,
  StepResult,
  Transaction,
  TransactionCreateOptions,
  TransactionResult,
  TransactionSteps,
} from './api/transaction.js';
export type { Mirror, MirrorChange, MirrorNode, MirrorOptions } from './api/mirror.js';
export type {
  ChangeEvent,
  ReadyOptions,
  ResetEvent,
  SnapshotNode,
  Watch,
  WatchEvent,
  WatchOptions,
  WatchStep,
} from './api/watch.js';
export type { CreateModeOptions } from './api/call-options.js';
export type { MultiReadAnswer, MultiReadItem, MultiReadResult } from './api/multi-read.js';
export type { Calls } from './api/calls.js';
export type {
  ChildrenOptions,
  ConditionalWriteOptions,
  ConnectOptions,
  CreateOptions,
  DataInput,
  ReadCallOptions,
  StatusOptions,
} from './api/call-options.js';
export type { Client, ClientState, ClusterApi, RegisterApi } from './api/client.js';
export type {
  ClusterLevel,
  ClusterLimits,
  ClusterMembers,
  DigestPoint,
  LevelMember,
  LevelPlan,
  Member,
  MemberHealth,
  PeerStatus,
  ServerInfo,
  ServerRole,
  ServerStatus,
  ServerStatusReport,
} from './api/cluster-results.js';
export type { GetOptions, HistoryOptions, ZnodeHistory, ZnodeVersion } from './api/history.js';
export type {
  Child,
  ChildrenPage,
  CountResult,
  CreateResult,
  DeleteRecursiveResult,
  GetResult,
  PutResult,
  Quota,
  QuotaResult,
  ReadResult,
  RegisterGuessResult,
  RegisterReadResult,
  RegisterWriteResult,
  SetResult,
  Stat,
  WriteResult,
} from './api/results.js';
