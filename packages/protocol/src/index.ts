export * from './gen/zkl/v1/auth_pb.ts';
export * from './gen/zkl/v1/backup_pb.ts';
export * from './gen/zkl/v1/cluster_pb.ts';
export * from './gen/zkl/v1/common_pb.ts';
export * from './gen/zkl/v1/history_pb.ts';
export * from './gen/zkl/v1/inspect_pb.ts';
export * from './gen/zkl/v1/lock_pb.ts';
export * from './gen/zkl/v1/register_pb.ts';
export * from './gen/zkl/v1/session_pb.ts';
export * from './gen/zkl/v1/watch_pb.ts';
export * from './gen/zkl/v1/znode_pb.ts';

// Namespaces: the two versions of reflection declare the same names.
export * as grpcHealthV1 from './gen/grpc/health/v1/health_pb.ts';
export * as grpcReflectionV1 from './gen/grpc/reflection/v1/reflection_pb.ts';
export * as grpcReflectionV1alpha from './gen/grpc/reflection/v1alpha/reflection_pb.ts';
export * as peerV1 from './peer-v1.ts';
