import type { DescService } from '@bufbuild/protobuf';
import { Code, type ConnectRouter } from '@connectrpc/connect';
import { grpcReflectionV1, grpcReflectionV1alpha } from '@zkl/protocol';
import { DescriptorIndex } from './descriptor-index.ts';

/**
 * The part of a Connect router that reflection needs. It is declared here so that applications that
 * embed a server need neither Connect's types nor the DOM types that those depend on.
 */
export interface ServiceRouter {
  service(service: DescService, implementation: never, options?: never): unknown;
}

/** The request of gRPC reflection, which is the same in v1 and v1alpha. */
type AnyRequest = grpcReflectionV1.ServerReflectionRequest | grpcReflectionV1alpha.ServerReflectionRequest;

/** The response of gRPC reflection, which is the same in v1 and v1alpha. */
type MessageResponse =
  | { case: 'fileDescriptorResponse'; value: { fileDescriptorProto: Uint8Array[] } }
  | { case: 'allExtensionNumbersResponse'; value: { baseTypeName: string; extensionNumber: number[] } }
  | { case: 'listServicesResponse'; value: { service: { name: string }[] } }
  | { case: 'errorResponse'; value: { errorCode: number; errorMessage: string } };

/**
 * Adds gRPC server reflection (v1 and v1alpha) to any Connect router, so that tools such as grpcurl
 * can call the server without its `.proto` files. It depends on nothing else in zkl.
 *
 * @param given - A `ConnectRouter`.
 * @param services - The services to describe. The reflection services themselves are added.
 * @param options - Passed to the router.
 */
export function addReflection(given: ServiceRouter, services: readonly DescService[], options: object = {}): void {
  const router = given as ConnectRouter;
  const index = new DescriptorIndex([
    ...services,
    grpcReflectionV1.ServerReflection,
    grpcReflectionV1alpha.ServerReflection,
  ]);
  const serverReflectionInfo = async function* <Request extends AnyRequest>(requests: AsyncIterable<Request>) {
    for await (const request of requests) {
      const messageResponse = answer(index, request.messageRequest);
      yield { validHost: request.host, originalRequest: request, messageResponse };
    }
  };
  router.service(grpcReflectionV1.ServerReflection, { serverReflectionInfo }, options);
  router.service(grpcReflectionV1alpha.ServerReflection, { serverReflectionInfo }, options);
}

function answer(index: DescriptorIndex, request: AnyRequest['messageRequest']): MessageResponse {
  switch (request.case) {
    case 'fileByFilename':
      return files(index.fileByName(request.value));
    case 'fileContainingSymbol':
      return files(index.fileBySymbol(request.value));
    case 'fileContainingExtension':
      return files(index.fileByExtension(request.value.containingType, request.value.extensionNumber));
    case 'allExtensionNumbersOfType': {
      const numbers = index.extensionNumbers(request.value);
      if (numbers === undefined) return failed(Code.NotFound, 'there is no such type');
      return {
        case: 'allExtensionNumbersResponse',
        value: { baseTypeName: request.value, extensionNumber: [...numbers] },
      };
    }
    case 'listServices':
      return { case: 'listServicesResponse', value: { service: index.serviceNames.map((name) => ({ name })) } };
    case undefined:
      return failed(Code.InvalidArgument, 'the reflection request has no message_request');
  }
}

function files(fileDescriptorProto: Uint8Array[] | undefined): MessageResponse {
  if (fileDescriptorProto === undefined) return failed(Code.NotFound, 'there is no such file or symbol');
  return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
}

function failed(errorCode: Code, errorMessage: string): MessageResponse {
  return { case: 'errorResponse', value: { errorCode, errorMessage } };
}
