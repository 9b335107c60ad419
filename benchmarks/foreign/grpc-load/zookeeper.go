package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"time"
)

// The operations of ZooKeeper's protocol, and its reserved request ids.
const (
	zkCreate, zkExists, zkPing, zkMulti, zkAddWatch = 1, 3, 11, 14, 106
	zkEventXid, zkPingXid                           = -1, -2
)

// zkSession speaks as much of ZooKeeper's protocol as many simple clients need. ZooKeeper's own
// client would take two threads for each. Using it after its connection has closed ends the
// process.
type zkSession struct {
	socket    net.Conn
	responses chan []byte
}

// jute encodes numbers as int32, and strings with their length. Bytes are copied as they are.
func jute(values ...interface{}) (out []byte) {
	for _, value := range values {
		switch typed := value.(type) {
		case int:
			out = append(out, byte(typed>>24), byte(typed>>16), byte(typed>>8), byte(typed))
		case string:
			out = append(append(out, jute(len(typed))...), typed...)
		case []byte:
			out = append(out, typed...)
		}
	}
	return out
}

func intAt(frame []byte, at int) int { return int(int32(binary.BigEndian.Uint32(frame[at:]))) }

// openZooKeeper opens a session, and calls onEvent for each of its watch events.
func openZooKeeper(endpoint string, timeout time.Duration, onEvent func()) *zkSession {
	socket, err := net.Dial("tcp", endpoint)
	if err != nil {
		fail("%v", err)
	}
	s := &zkSession{socket, make(chan []byte, 1)}
	input := bufio.NewReader(socket)
	s.send(jute(0, 0, 0, int(timeout/time.Millisecond), 0, 0, string(make([]byte, 16))))
	if readFrame(input) == nil {
		fail("a session was refused")
	}
	go func() {
		for frame := readFrame(input); frame != nil; frame = readFrame(input) {
			if xid := intAt(frame, 0); xid == zkEventXid {
				onEvent()
			} else if xid != zkPingXid {
				s.responses <- frame
			}
		}
		socket.Close()
		close(s.responses)
	}()
	return s
}

// readFrame returns nil when the connection has ended.
func readFrame(input io.Reader) []byte {
	length := make([]byte, 4)
	if _, err := io.ReadFull(input, length); err != nil {
		return nil
	}
	frame := make([]byte, intAt(length, 0))
	if _, err := io.ReadFull(input, frame); err != nil {
		return nil
	}
	return frame
}

func (s *zkSession) send(frame []byte) {
	if _, err := s.socket.Write(jute(len(frame), frame)); err != nil {
		fail("a session was lost: %v", err)
	}
}

// call returns the body of the response. An error ends the process.
func (s *zkSession) call(op int, body []byte) []byte {
	s.send(jute(1, op, body))
	response, isOpen := <-s.responses
	if !isOpen {
		fail("a session was lost")
	}
	if code := intAt(response, 12); code != 0 {
		fail("operation %d failed with the error %d", op, code)
	}
	return response[16:]
}

func (s *zkSession) heartbeat() { s.send(jute(zkPingXid, zkPing)) }

// watch adds a persistent recursive watch. Its events have no values, so a fleet that uses it puts
// the addresses into the names.
func (s *zkSession) watch(parent string) { s.call(zkAddWatch, jute(parent, 1)) }

func (s *zkSession) own(paths []string, _ string) {
	if len(paths) == 1 {
		s.call(zkCreate, creation(paths[0], 1))
		return
	}
	var steps []byte
	for _, path := range paths {
		steps = append(steps, jute(zkCreate, []byte{0}, -1, creation(path, 1))...)
	}
	if results := s.call(zkMulti, jute(steps, -1, []byte{1}, -1)); intAt(results, 0) != zkCreate {
		fail("a multi failed")
	}
}

func (s *zkSession) makeParent(path string) { s.call(zkCreate, creation(path, 0)) }

func (s *zkSession) count(parent string) int {
	const numChildrenAt = 56
	return intAt(s.call(zkExists, jute(parent, []byte{0})), numChildrenAt)
}

// creation is the request for an empty znode that anyone may use. The flag 1 makes it ephemeral.
func creation(path string, flags int) []byte {
	return jute(path, "", 1, 31, "world", "anyone", flags)
}
