package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"math"
	"sync"
	"sync/atomic"
	"time"

	zkl "example.com/app/zkl/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// All events of one write are one message, which can exceed gRPC's default limit of 4 MiB.
var anySize = grpc.MaxCallRecvMsgSize(math.MaxInt32)

type Client struct {
	conns     []*grpc.ClientConn
	current   atomic.Int64
	writing   sync.Mutex
	id        *zkl.WriteId
	idExpires time.Time
}

func Dial(endpoints []string) (*Client, error) {
	c := &Client{}
	for _, each := range endpoints {
		conn, err := grpc.Dial(each, grpc.WithInsecure(), grpc.WithBackoffMaxDelay(time.Second))
		if err != nil {
			return nil, err
		}
		c.conns = append(c.conns, conn)
	}
	return c, nil
}

// Invoke retries for 30 s. If it then fails, a write may still have been applied.
func (c *Client) Invoke(ctx context.Context, method string, in, out any, _ ...grpc.CallOption) error {
	request := in.(proto.Message).ProtoReflect()
	field := request.Descriptor().Fields().ByName("write_id")
	if field == nil {
		return c.retry(ctx, method, in, out)
	}
	c.writing.Lock() // One write at a time, so that each can acknowledge the previous one.
	defer c.writing.Unlock()
	if time.Now().After(c.idExpires) {
		c.id = &zkl.WriteId{ClientId: hex.EncodeToString(randomBytes())}
	}
	c.id.AnsweredThrough = c.id.RequestId
	c.id.RequestId++
	request.Set(field, protoreflect.ValueOfMessage(c.id.ProtoReflect()))
	c.idExpires = time.Time{} // After a failure, the cluster may not know this client id.
	err := c.retry(ctx, method, in, out)
	if err == nil {
		c.idExpires = time.Now().Add(time.Minute)
	}
	return err
}

func (c *Client) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.conns[c.current.Load()].NewStream(ctx, desc, method, anySize)
}

func (c *Client) retry(ctx context.Context, method string, in, out any) error {
	for deadline := time.Now().Add(30 * time.Second); ; {
		server := c.current.Load()
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := c.conns[server].Invoke(attempt, method, in, out, anySize)
		cancel()
		if err == nil || ctx.Err() != nil || !c.failOver(server, err) || time.Now().After(deadline) {
			return err
		}
	}
}

// failOver selects the next server and returns true, if the call should be retried.
func (c *Client) failOver(server int64, err error) bool {
	details := status.Convert(err).Details()
	if len(details) == 0 && status.Code(err) == codes.ResourceExhausted {
		return false // The message would be too large on every server.
	}
	for _, each := range details {
		// OTHER_HISTORY means that the cluster's data were replaced.
		if d, ok := each.(*zkl.ErrorDetail); ok && (!d.Retryable || d.Code == "OTHER_HISTORY") {
			return false
		}
	}
	c.current.Store((server + 1) % int64(len(c.conns)))
	time.Sleep(100 * time.Millisecond)
	return true
}

func randomBytes() []byte {
	bytes := make([]byte, 16)
	if _, err := rand.Read(bytes); err != nil {
		panic(err)
	}
	return bytes
}
