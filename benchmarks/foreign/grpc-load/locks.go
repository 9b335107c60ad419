package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// runLocks reads one line of arguments for each round, and reports how many locks it acquired and
// released. `callers` share `locks` locks for `ms` milliseconds.
func runLocks(p *pool) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		round := parse(strings.Fields(lines.Text()))
		cycles := make([]func(), round.number("callers", 1))
		for i := range cycles {
			cycles[i] = p.lockCycle([]byte(keyOf(i%round.number("locks", 1))), round.text("lease", "new"))
		}
		var count int64
		var callers sync.WaitGroup
		start, length := time.Now(), time.Duration(round.number("ms", 1000))*time.Millisecond
		for _, cycle := range cycles {
			callers.Add(1)
			go func(cycle func()) {
				defer callers.Done()
				for time.Since(start) < length {
					cycle()
					atomic.AddInt64(&count, 1)
				}
			}(cycle)
		}
		callers.Wait()
		tell("round", map[string]interface{}{"count": count, "seconds": time.Since(start).Seconds()})
	}
	os.Exit(0)
}

// lockCycle returns a function that acquires a lock and releases it.
func (p *pool) lockCycle(name []byte, lease string) func() {
	if _, isZkl := p.dialect.(zkl); isZkl {
		return func() {
			id := fmt.Sprintf("request-%024d", atomic.AddUint64(&p.next, 1))
			request := flag(flag(field(field(nil, 1, name), 2, []byte(id)), 3, 60000), 4, 60000)
			held := p.must("/zkl.v1.LockService/Acquire", request)
			p.must("/zkl.v1.LockService/Release", field(nil, 1, bytesIn(held, 4)))
		}
	}
	grant := func() uint64 {
		id := atomic.AddUint64(&p.next, 1)
		p.must("/etcdserverpb.Lease/LeaseGrant", flag(flag(nil, 1, 3600), 2, id))
		return id
	}
	lock := func(id uint64) []byte { return p.must("/v3lockpb.Lock/Lock", flag(field(nil, 1, name), 2, id)) }
	if lease == "kept" {
		id := grant()
		return func() { p.must("/v3lockpb.Lock/Unlock", field(nil, 1, bytesIn(lock(id), 2))) }
	}
	// Revoking the lease also unlocks, which saves etcd a call.
	return func() {
		id := grant()
		lock(id)
		p.must("/etcdserverpb.Lease/LeaseRevoke", flag(nil, 1, id))
	}
}

func (p *pool) must(method string, body []byte) (answer []byte) {
	if err := p.connections[0].Invoke(context.Background(), method, &body, &answer); err != nil {
		fail("%s: %v", method, err)
	}
	return answer
}

// bytesIn returns a length-delimited field of a protobuf message.
func bytesIn(message []byte, wanted protowire.Number) []byte {
	for {
		number, _, length := protowire.ConsumeField(message)
		if length < 0 {
			fail("the response has no field %d", wanted)
		}
		if number == wanted {
			value, _ := protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			return value
		}
		message = message[length:]
	}
}
