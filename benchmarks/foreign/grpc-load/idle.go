package main

import "time"

// runIdle opens sessions, and keeps them alive every third of their timeout until the input ends.
func runIdle(given options) {
	timeout := time.Duration(given.number("timeout-ms", 10000)) * time.Millisecond
	parallel(64, given.number("sessions", 1000), func(i int) {
		go beat(openSession(given, i, timeout, nil), timeout/3, nil)
	})
	tell("ready", nil)
	ended := make(chan struct{})
	untilInputEnds(func() { close(ended) })
	<-ended
}
