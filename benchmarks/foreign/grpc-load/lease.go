package main

import (
	"context"
	"time"

	"google.golang.org/grpc"
)

// txnOpsMax is etcd's default limit on the operations of one transaction.
const txnOpsMax = 128

const keepAliveAttemptsMax = 20
const keepAliveRetryDelay = 200 * time.Millisecond

// leaseSession is a lease of etcd, with a connection of its own and a keep-alive stream.
type leaseSession struct {
	*pool
	id        uint64
	keepAlive grpc.ClientStream
	onEvent   func()
}

func openLease(endpoint string, timeout time.Duration, onEvent func()) *leaseSession {
	s := &leaseSession{pool: &pool{connections: []*grpc.ClientConn{dialOne(endpoint)}}, onEvent: onEvent}
	s.id = numberIn(s.must("/etcdserverpb.Lease/LeaseGrant", flag(nil, 1, uint64(timeout/time.Second))), 2)
	s.keepAlive = s.stream("/etcdserverpb.Lease/LeaseKeepAlive")
	return s
}

func (s *leaseSession) stream(method string) grpc.ClientStream {
	stream, err := s.connections[0].NewStream(context.Background(), bothWays, method)
	if err != nil {
		fail("%v", err)
	}
	return stream
}

// heartbeat opens another stream if the server has ended this one, as etcd's client does.
func (s *leaseSession) heartbeat() {
	request, response := flag(nil, 1, s.id), []byte(nil)
	for attempt := 1; ; attempt++ {
		// A failure of the send is reported by the receive.
		_ = s.keepAlive.SendMsg(&request)
		err := s.keepAlive.RecvMsg(&response)
		if err == nil {
			break
		}
		if attempt == keepAliveAttemptsMax {
			fail("a lease cannot be renewed: %v", err)
		}
		time.Sleep(keepAliveRetryDelay)
		s.keepAlive = s.stream("/etcdserverpb.Lease/LeaseKeepAlive")
	}
	if numberIn(response, 3) == 0 {
		fail("a lease was lost")
	}
}

func (s *leaseSession) watch(parent string) {
	stream := s.stream("/etcdserverpb.Watch/Watch")
	request, response := field(nil, 1, prefixOf(parent)), []byte(nil)
	// The first response confirms the watch.
	if stream.SendMsg(&request) != nil || stream.RecvMsg(&response) != nil {
		fail("a watch was refused")
	}
	go func() {
		for stream.RecvMsg(&response) == nil {
			fields(response, func(number int, _ uint64, _ []byte) {
				if number == 11 {
					s.onEvent()
				}
			})
		}
		fail("a watch has ended")
	}()
}

// own repeats a write that fails, so that an election is measured instead of ending the process.
func (s *leaseSession) own(keys []string, value string) {
	put := func(key string) []byte { return flag(etcd{}.set(key, []byte(value)).body, 3, s.id) }
	if len(keys) == 1 {
		s.insist(call{"/etcdserverpb.KV/Put", put(keys[0])})
		return
	}
	var txn []byte
	for i, key := range keys {
		txn = field(txn, 2, field(nil, 2, put(key)))
		if (i+1)%txnOpsMax == 0 || i+1 == len(keys) {
			s.insist(call{"/etcdserverpb.KV/Txn", txn})
			txn = nil
		}
	}
}

func (s *leaseSession) makeParent(string) {}

// count reads locally, which also works during an election.
func (s *leaseSession) count(parent string) int {
	const serializable, countOnly = 7, 9
	return int(numberIn(s.must("/etcdserverpb.KV/Range", flag(flag(prefixOf(parent), serializable, 1), countOnly, 1)), 4))
}

// prefixOf is the key and the range end of the keys below a path.
func prefixOf(parent string) []byte {
	return field(field(nil, 1, []byte(parent+"/")), 2, []byte(parent+"0"))
}

// numberIn returns a varint field of a protobuf message, or 0 if it is absent.
func numberIn(message []byte, wanted int) (found uint64) {
	fields(message, func(number int, value uint64, _ []byte) {
		if number == wanted {
			found = value
		}
	})
	return found
}
