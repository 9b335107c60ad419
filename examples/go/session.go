package main

import (
	"context"
	"crypto/sha256"
	"sync/atomic"
	"time"

	zkl "example.com/app/zkl/v1"
)

type Session struct {
	Ctx    context.Context // Cancelled when the session may have expired, or is closed.
	Ref    *zkl.SessionRef
	client *Client
	end    context.CancelFunc
	sent   atomic.Value // When the last confirmed heartbeat was sent.
	limit  time.Duration
}

// Alive reads the clock, because after a pause other code may run before Ctx is cancelled.
func (s *Session) Alive() bool {
	return s.Ctx.Err() == nil && time.Since(s.sent.Load().(time.Time)) < s.limit
}

func OpenSession(ctx context.Context, client *Client) (*Session, error) {
	service := zkl.NewSessionServiceClient(client)
	secret, sent := randomBytes(), time.Now()
	hash := sha256.Sum256(secret)
	opened, err := service.Open(ctx, &zkl.OpenRequest{SecretHash: hash[:]})
	if err != nil {
		return nil, err
	}
	ref := &zkl.SessionRef{SessionId: opened.SessionId, Secret: secret}
	timeout := time.Duration(opened.TimeoutMs) * time.Millisecond * 95 / 100
	ctx, end := context.WithCancel(ctx)
	s := &Session{Ctx: ctx, Ref: ref, client: client, end: end, limit: timeout}
	s.sent.Store(sent)
	expiry := time.AfterFunc(timeout-time.Since(sent), end)
	go func() {
		defer end()
		request := &zkl.KeepAliveRequest{Session: ref, History: opened.Header.History}
		for {
			time.Sleep(timeout / 5)
			sent := time.Now()
			if _, err := service.KeepAlive(ctx, request); err != nil {
				return
			}
			s.sent.Store(sent)
			expiry.Reset(timeout - time.Since(sent))
		}
	}()
	return s, nil
}

// Close ignores errors, because a session without heartbeats expires anyway.
func (s *Session) Close() {
	s.end()
	zkl.NewSessionServiceClient(s.client).Close(context.Background(), &zkl.CloseRequest{Session: s.Ref})
}
