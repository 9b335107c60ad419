package main

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
)

const (
	address              = "10.0.0.1:8080"
	ephemeralsPerSession = 1000
	// The peers pause for so long in these scenes that a usual timeout would end the sessions.
	longTimeout   = 40 * time.Second
	expiryTimeout = 20 * time.Second
	// Their clients send this often with a timeout of 10 s.
	heartbeatInterval = 10 * time.Second / 3
)

// session is a client with its own connection: a lease of etcd, or a session of ZooKeeper.
type session interface {
	heartbeat()
	// watch reports the changes below a path to the session's callback.
	watch(parent string)
	// own creates keys or znodes that end with the session.
	own(paths []string, value string)
	makeParent(path string)
	count(parent string) int
}

// openSession spreads the sessions over the servers by their index.
func openSession(given options, index int, timeout time.Duration, onEvent func()) session {
	endpoints := strings.Split(given.text("endpoints", ""), ",")
	if given.text("system", "etcd") == "zookeeper" {
		return openZooKeeper(endpoints[index%len(endpoints)], timeout, onEvent)
	}
	return openLease(endpoints[index%len(endpoints)], timeout, onEvent)
}

// openObserver opens a session that outlasts the measurement, and creates the parents.
func openObserver(given options, parents ...string) session {
	observer := openSession(given, 0, longTimeout, nil)
	go beat(observer, time.Second, nil)
	for _, parent := range parents {
		observer.makeParent(parent)
	}
	return observer
}

// beat sends heartbeats until `silence` is closed, and a last one then.
func beat(s session, interval time.Duration, silence <-chan struct{}) {
	for ticks := time.Tick(interval); ; {
		select {
		case <-ticks:
			s.heartbeat()
		case <-silence:
			s.heartbeat()
			return
		}
	}
}

// awaitStart reports that all is prepared, and waits for a line of standard input.
func awaitStart() time.Time {
	tell("ready", nil)
	if _, err := os.Stdin.Read(make([]byte, 256)); err != nil {
		os.Exit(0)
	}
	untilInputEnds(func() { os.Exit(0) })
	return time.Now()
}

func tellEnd(since time.Time) {
	tell("end", map[string]interface{}{"ms": float64(time.Since(since)) / 1e6})
}

// runDeploy registers `count` instances at once, and ends when each has seen all.
func runDeploy(given options) {
	openObserver(given, "/service")
	instances := make([]session, given.number("count", 1000))
	var incomplete sync.WaitGroup
	incomplete.Add(len(instances))
	parallel(32, len(instances), func(i int) {
		seen := 0
		instances[i] = openSession(given, i, longTimeout, func() {
			if seen++; seen == len(instances) {
				incomplete.Done()
			}
		})
		go beat(instances[i], heartbeatInterval, nil)
		instances[i].watch("/service")
	})
	start := awaitStart()
	for i, instance := range instances {
		go instance.own([]string{fmt.Sprintf("/service/%d-%s", i, address)}, address)
	}
	incomplete.Wait()
	tellEnd(start)
}

// runExpiry lets sessions expire that own `count` keys in all, of which one for each session is a
// lock. It reports the time from their deadline until the last lock is free.
func runExpiry(given options) {
	observer := openObserver(given, "/held", "/owned")
	sessions := (given.number("count", 200000) + ephemeralsPerSession - 1) / ephemeralsPerSession
	silence := make(chan struct{})
	parallel(4, sessions, func(i int) {
		s := openSession(given, i, expiryTimeout, nil)
		go beat(s, heartbeatInterval, silence)
		paths := []string{fmt.Sprintf("/held/%d", i)}
		for at := 1; at < ephemeralsPerSession; at++ {
			paths = append(paths, fmt.Sprintf("/owned/item-%08x", uint32(i*ephemeralsPerSession+at)*2654435761))
		}
		s.own(paths, "")
	})
	deadline := awaitStart().Add(expiryTimeout)
	if observer.count("/held") != sessions {
		fail("a session expired before the measurement")
	}
	close(silence)
	for observer.count("/held") > 0 {
		time.Sleep(20 * time.Millisecond)
	}
	tellEnd(deadline)
}
