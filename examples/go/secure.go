package main

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

type bearer string

func (token bearer) RequireTransportSecurity() bool { return true }
func (token bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	if token == "" {
		return nil, nil
	}
	return map[string]string{"authorization": "Bearer " + string(token)}, nil
}

func dialSecure(endpoint, caFile, token string) (*grpc.ClientConn, error) {
	tls, err := credentials.NewClientTLSFromFile(caFile, "")
	if err != nil {
		return nil, err
	}
	return grpc.Dial(endpoint, grpc.WithTransportCredentials(tls),
		grpc.WithPerRPCCredentials(bearer(token)), grpc.WithBackoffMaxDelay(time.Second))
}
