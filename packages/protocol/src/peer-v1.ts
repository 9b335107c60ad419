export * from './gen/zkl/peer/v1/about_pb.js';
export * from './gen/zkl/peer/v1/word_pb.js';
export * from './gen/zkl/peer/v1/member_request_pb.js';
