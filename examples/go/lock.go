package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	mathrand "math/rand"
	"strings"
	"sync/atomic"
	"time"

	zkl "example.com/app/zkl/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	lockTTL = 10000 * time.Millisecond
	// One Acquire waits this long. Its server keeps the queue entry alive meanwhile.
	lockWait = 2 * lockTTL
	// A server that takes this much longer to respond is given up for the next.
	responseTimeout = 2 * time.Second
	// How long a waiter retries while no server completes its call.
	outageTimeout = time.Minute
)

// ErrLockLost means that the lock ended during the work, which may have overlapped with another's.
var ErrLockLost = errors.New("lost the lock")

// Locker takes locks through LockService. It is safe for concurrent use.
type Locker struct {
	// Waiters can use up the streams of a connection, so holders have their own connections.
	waiting, holding []*grpc.ClientConn
	current          atomic.Int64
}

// NewLocker connects to all servers. With a caFile it uses TLS, and sends the token if there is one.
func NewLocker(endpoints []string, caFile, token string) (*Locker, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("there are no endpoints")
	}
	dial := func(endpoint string) (*grpc.ClientConn, error) {
		// Ignoring a chroot would lock another path than the clients that obey it.
		if strings.ContainsAny(endpoint, "/?") {
			return nil, fmt.Errorf("%q is not host:port: put a chroot in the path", endpoint)
		}
		if caFile != "" {
			return dialSecure(endpoint, caFile, token)
		}
		if token != "" {
			return nil, errors.New("a bearer token needs TLS: give a CA file")
		}
		return grpc.Dial(endpoint, grpc.WithInsecure(), grpc.WithBackoffMaxDelay(time.Second))
	}
	l := &Locker{}
	for _, conns := range []*[]*grpc.ClientConn{&l.waiting, &l.holding} {
		for _, endpoint := range endpoints {
			conn, err := dial(endpoint)
			if err != nil {
				l.Close()
				return nil, err
			}
			*conns = append(*conns, conn)
		}
	}
	return l, nil
}

// Close closes the connections.
func (l *Locker) Close() {
	for _, conn := range append(l.waiting, l.holding...) {
		conn.Close()
	}
}

// Lease is one acquisition of a lock.
type Lease struct {
	Token      uint64 // The fencing token.
	secret     string
	validUntil atomic.Pointer[time.Time]
}

// Held says whether the lock is still held. After a pause, it knows that before the context does.
func (lease *Lease) Held() bool {
	return time.Now().Before(*lease.validUntil.Load())
}

func (lease *Lease) setValid(sent time.Time, validMs uint32) {
	until := sent.Add(time.Duration(validMs) * time.Millisecond)
	lease.validUntil.Store(&until)
}

// WithLock waits for a lock, and holds it until work returns, even after ctx has ended. If the lock
// is lost, it cancels the context of work, and returns ErrLockLost.
func (l *Locker) WithLock(ctx context.Context, path string, work func(context.Context, *Lease) error) error {
	lease := &Lease{}
	defer l.release(lease)
	if err := l.acquire(ctx, path, lease); err != nil {
		return err
	}
	working, stopWork := context.WithCancel(ctx)
	defer stopWork()
	renewing, stopRenewing := context.WithCancel(context.Background())
	defer stopRenewing()
	go func() {
		err := l.keepRenewing(renewing, lease)
		lease.setValid(time.Time{}, 0)
		stopWork()
		if renewing.Err() == nil {
			log.Printf("lost the lock %q: %v", path, err)
		}
	}()
	err := work(working, lease)
	if !lease.Held() {
		return fmt.Errorf("%w %q (the work returned: %v)", ErrLockLost, path, err)
	}
	return err
}

func (l *Locker) acquire(ctx context.Context, path string, lease *Lease) error {
	id := make([]byte, 16)
	if _, err := rand.Read(id); err != nil {
		return err
	}
	request := &zkl.AcquireRequest{
		Path:      path,
		Id:        hex.EncodeToString(id),
		TtlMs:     uint32(lockTTL.Milliseconds()),
		KeepPlace: true,
	}
	for {
		reply := &zkl.AcquireResponse{}
		sent, err := l.call(ctx, time.Now().Add(lockWait+outageTimeout), "Acquire", request, reply)
		if err != nil {
			return err
		}
		lease.Token, lease.secret = reply.Token, reply.Lease
		lease.setValid(sent, reply.ValidMs)
		// A response that was delayed leaves too little time. A repeat renews the lease.
		if reply.GetAcquired() && time.Until(*lease.validUntil.Load()) > lockTTL/3 {
			return nil
		}
		// The first call did not wait, to get the lease with which a waiter can leave the queue.
		request.WaitMs = uint32(lockWait.Milliseconds())
	}
}

func (l *Locker) keepRenewing(ctx context.Context, lease *Lease) error {
	for {
		until := *lease.validUntil.Load()
		if err := pause(ctx, time.Until(until)/4); err != nil {
			return err
		}
		reply := &zkl.RenewResponse{}
		sent, err := l.call(ctx, until, "Renew", &zkl.RenewRequest{Lease: lease.secret}, reply)
		if err != nil {
			return err
		}
		lease.setValid(sent, reply.ValidMs)
	}
}

func (l *Locker) release(lease *Lease) {
	if lease.secret == "" {
		return
	}
	request, reply := &zkl.ReleaseRequest{Lease: lease.secret}, &zkl.ReleaseResponse{}
	if _, err := l.call(context.Background(), time.Now().Add(lockTTL), "Release", request, reply); err != nil {
		log.Printf("the lock may stay taken until its TTL has passed: %v", err)
	}
}

// call repeats a request on one server after the other, and returns when the last attempt was sent.
func (l *Locker) call(ctx context.Context, deadline time.Time, method string, request, reply any) (time.Time, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	conns, timeout := l.holding, responseTimeout
	if acquire, ok := request.(*zkl.AcquireRequest); ok {
		conns = l.waiting
		timeout += time.Duration(acquire.WaitMs) * time.Millisecond
	}
	backoff := 50 * time.Millisecond
	for server := l.current.Load(); ; server = (server + 1) % int64(len(conns)) {
		sent := time.Now()
		attempt, cancelAttempt := context.WithTimeout(ctx, timeout)
		err := conns[server].Invoke(attempt, "/zkl.v1.LockService/"+method, request, reply)
		cancelAttempt()
		switch status.Code(err) {
		case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted:
			log.Printf("%s failed on %s: %v", method, conns[server].Target(), err)
		default:
			l.current.Store(server)
			return sent, err
		}
		if pause(ctx, backoff+time.Duration(mathrand.Int63n(int64(backoff)))) != nil {
			return sent, fmt.Errorf("no server completed %s: %w", method, err)
		}
		if backoff < 400*time.Millisecond {
			backoff *= 2
		}
	}
}

func pause(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err()
}
