package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sort"
	"strconv"
	"strings"
	"time"

	zkl "example.com/app/zkl/v1"
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt)
	if err := run(ctx, os.Args[1], os.Args[2]); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func workUnderLock(ctx context.Context, endpoints []string, path string) error {
	steps, err := strconv.Atoi(os.Args[3])
	if err != nil {
		return err
	}
	locker, err := NewLocker(endpoints, os.Getenv("ZKL_CA_FILE"), os.Getenv("ZKL_TOKEN"))
	if err != nil {
		return err
	}
	defer locker.Close()
	return locker.WithLock(ctx, path, func(ctx context.Context, lease *Lease) error {
		for step := 0; step < steps && ctx.Err() == nil; step++ {
			nowMs := time.Now().UnixMilli()
			if !lease.Held() {
				return ErrLockLost
			}
			fmt.Println("working with token", lease.Token, "at", nowMs)
			time.Sleep(50 * time.Millisecond)
		}
		return ctx.Err()
	})
}

func run(ctx context.Context, command, path string) error {
	endpoints := strings.Split(os.Getenv("ZKL_ENDPOINTS"), ",")
	if command == "lock" {
		return workUnderLock(ctx, endpoints, path)
	}
	client, err := Dial(endpoints)
	if err != nil {
		return err
	}
	if command == "watch" {
		return Watch(ctx, client, path, func(_ uint64, znodes Znodes) bool {
			var entries []string
			for name, node := range znodes {
				if name != path {
					entries = append(entries, name+"="+string(node.Data))
				}
			}
			sort.Strings(entries)
			fmt.Println(entries)
			return true
		})
	}
	session, err := OpenSession(ctx, client)
	if err != nil {
		return err
	}
	defer session.Close()
	own, err := zkl.NewZnodeServiceClient(client).Create(session.Ctx, &zkl.CreateRequest{
		Path: path + "/member-", Parents: true, Session: session.Ref,
		Mode: zkl.CreateMode_CREATE_MODE_EPHEMERAL_SEQUENTIAL})
	if err != nil {
		return err
	}
	fmt.Println("joined as", own.Path)
	<-session.Ctx.Done() // Do the work here, with this context.
	if ctx.Err() == nil {
		fmt.Println("lost the session")
	}
	return session.Ctx.Err()
}
