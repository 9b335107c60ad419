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

func run(ctx context.Context, command, path string) error {
	client, err := Dial(strings.Split(os.Getenv("ZKL_ENDPOINTS"), ","))
	if err != nil {
		return err
	}
	if command == "lock" {
		steps, err := strconv.Atoi(os.Args[3])
		if err != nil {
			return err
		}
		return WithLock(ctx, client.conns, path, func(token uint64, held func() bool) {
			for step := 0; step < steps; step++ {
				nowMs := time.Now().UnixMilli()
				if !held() {
					fmt.Println("lost the lock")
					return
				}
				fmt.Println("working with token", token, "at", nowMs)
				time.Sleep(50 * time.Millisecond)
			}
		})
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
