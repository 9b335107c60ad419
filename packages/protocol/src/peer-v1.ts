export * from './gen/zkl/peer/v1/about_pb.ts';
export * from './gen/zkl/peer/v1/word_pb.ts';
export * from './gen/zkl/peer/v1/member_request_pb.ts';
