package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const retryDelay = 50 * time.Millisecond

func folderOf(i int) string { return fmt.Sprintf("/fill-%06d", i) }

// runFlow writes at a steady rate until its input ends, and tells of every time in which no write
// was acknowledged for `gap-ms`, and, every `window-ms`, of the durations in it. A write that
// fails or takes a second is retried on the next connection, as zkl's SDK would retry it.
func runFlow(given options, p *pool) {
	given["op"] = "set"
	calls := prepareKeys(given, p)
	gapMs := float64(given.number("gap-ms", 10))
	var lock sync.Mutex
	var window []float64
	errors := 0
	last := time.Now()
	ended := make(chan struct{})
	untilInputEnds(func() { close(ended) })
	tell("ready", nil)
	go func() {
		for range time.Tick(time.Duration(given.number("window-ms", 1000)) * time.Millisecond) {
			lock.Lock()
			values, failed := window, errors
			window, errors = nil, 0
			lock.Unlock()
			fields := percentiles(values)
			fields["at"], fields["errors"] = epochMs(time.Now()), failed
			tell("window", fields)
		}
	}()
	go pace(given.number("rate", 1000), time.Now().Add(time.Hour), func(number int, due time.Time) {
		for attempt := 0; ; attempt++ {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			err := p.do(ctx, number+attempt, calls[number%len(calls)])
			cancel()
			if err == nil {
				break
			}
			lock.Lock()
			errors++
			lock.Unlock()
			time.Sleep(retryDelay)
		}
		now := time.Now()
		lock.Lock()
		defer lock.Unlock()
		if gap := float64(now.Sub(last)) / 1e6; gap >= gapMs {
			tell("gap", map[string]interface{}{"from": epochMs(last), "to": epochMs(now)})
		}
		last = now
		window = append(window, float64(now.Sub(due))/1e6)
	})
	<-ended
}
