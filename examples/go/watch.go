package main

import (
	"context"
	"time"

	zkl "example.com/app/zkl/v1"
)

type Znodes map[string]*zkl.SnapshotNode

// Watch calls report with a zxid and the znodes at that zxid, until report returns false.
func Watch(ctx context.Context, client *Client, path string, report func(uint64, Znodes) bool) error {
	request := &zkl.WatchRequest{Path: path, Scope: zkl.WatchScope_WATCH_SCOPE_CHILDREN,
		WithSnapshot: true, WithData: true, WithStat: true, ProgressIntervalMs: 2000}
	var znodes, snapshot Znodes
	follow := func() error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		stream, err := zkl.NewWatchServiceClient(client).Watch(ctx, request)
		if err != nil {
			return err
		}
		for {
			response, err := stream.Recv()
			if err != nil {
				return err
			}
			if history := response.Header.GetHistory(); len(history) > 0 {
				request.History = history
			}
			batch := response.Batch
			if part := batch.GetSnapshot(); part != nil {
				if part.First {
					snapshot = Znodes{}
				}
				for _, node := range part.Nodes {
					snapshot[node.Path] = node
				}
				if !part.Last {
					continue
				}
				znodes = snapshot
			}
			if batch == nil || znodes == nil {
				continue
			}
			for _, event := range batch.Events {
				znodes[event.Path] = &zkl.SnapshotNode{Path: event.Path, Stat: event.Stat, Data: event.Data}
				if event.Type == zkl.ChangeType_CHANGE_TYPE_DELETED {
					delete(znodes, event.Path)
				}
			}
			request.WithSnapshot, request.FromZxid = false, &batch.Zxid
			if (len(batch.Events) > 0 || batch.Snapshot != nil) && !report(batch.Zxid, znodes) {
				return nil
			}
		}
	}
	for {
		server := client.current.Load()
		if err := follow(); err == nil || ctx.Err() != nil || !client.failOver(server, err) {
			return err
		}
	}
}
