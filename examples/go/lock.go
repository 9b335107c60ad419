package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"time"

	zkl "example.com/app/zkl/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// WithLock runs work under a lock. held says whether the lock is still held.
func WithLock(ctx context.Context, servers []*grpc.ClientConn, path string, work func(token uint64, held func() bool)) error {
	var server, endMs atomic.Int64
	start, id := time.Now(), make([]byte, 16)
	nowMs := func() int64 { return time.Since(start).Milliseconds() }
	call := func(ctx context.Context, method string, in, out any) (sentMs int64, err error) {
		for tries := 1; ; tries++ {
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			sentMs = nowMs()
			err = servers[int(server.Load())%len(servers)].Invoke(attempt, "/zkl.v1.LockService/"+method, in, out)
			cancel()
			c := status.Code(err)
			if tries == 100 || ctx.Err() != nil || (c != codes.Unavailable && c != codes.DeadlineExceeded && c != codes.ResourceExhausted) {
				return sentMs, err
			}
			server.Add(1)
			time.Sleep(100 * time.Millisecond)
		}
	}
	_, err := rand.Read(id)
	request := &zkl.AcquireRequest{Path: path, Id: fmt.Sprintf("%x", id), TtlMs: 10000, WaitMs: 1000, KeepPlace: true}
	lock, sentMs := &zkl.AcquireResponse{}, int64(0)
	for err == nil && endMs.Load() < nowMs()+3000 {
		sentMs, err = call(ctx, "Acquire", request, lock)
		endMs.Store(sentMs + int64(lock.ValidMs))
	}
	if lock.Lease != "" { // A waiter that gives up has a lease too.
		defer call(context.Background(), "Release", &zkl.ReleaseRequest{Lease: lock.Lease}, &zkl.ReleaseResponse{})
	}
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for err := error(nil); err == nil; { // A failure leaves ValidMs at 0, which ends the lock.
			time.Sleep(2 * time.Second)
			renewed := &zkl.RenewResponse{}
			sentMs, err = call(ctx, "Renew", &zkl.RenewRequest{Lease: lock.Lease}, renewed)
			endMs.Store(sentMs + int64(renewed.ValidMs))
		}
	}()
	work(lock.Token, func() bool { return ctx.Err() == nil && nowMs() < endMs.Load() })
	return nil
}
