package worker

import (
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// The limits of a sink's max.partition.fetch.bytes, unless it is set. The first is Kafka's default. The client's
	// fetchlimit.Limiter keeps the whole response within the memory budget.
	fetchBytesMin, fetchBytesMax = 1 << 20, 16 << 20
	// laneBytesMin is the lower limit for a sink with several lanes, so that one partition does not fill a response.
	laneBytesMin = 64 << 10
	// distantTime is the time from which a wait for the brokers is caused by their distance.
	distantTime = 5 * time.Millisecond
	// fetchTimeMax is the longest time that the sink should need for one fetch, because a rebalance discards the rest.
	fetchTimeMax = 2 * time.Second
)

// fetchSize adapts the size of a sink's fetches.
type fetchSize struct {
	bytes, least int32 // 0 if the user has set the size
	// backlog is the result of polled.backlog for the last poll, and returned is the time at which that poll returned.
	backlog  int
	returned clock.Mono
}

func newFetchSize(lanes int) fetchSize {
	if lanes > 1 {
		return fetchSize{bytes: laneBytesMin, least: laneBytesMin}
	}
	return fetchSize{bytes: fetchBytesMin, least: fetchBytesMin}
}

// adapt takes the start and the end of a poll, and reports whether the size has changed. The size grows while a task
// with a backlog waits for its fetches, or while they cannot fill two of its batches.
func (f *fetchSize) adapt(began, ended clock.Mono, backlog, batch, lanes int) bool {
	old, took := f.bytes, began.Sub(f.returned)
	switch {
	case f.bytes == 0 || f.backlog == 0:
	case took > fetchTimeMax:
		f.bytes = max(f.bytes/2, f.least)
	case took < fetchTimeMax/2 && (ended.Sub(began) >= distantTime || (f.backlog < 2*batch && took >= distantTime)):
		f.bytes = min(f.bytes*2, max(fetchBytesMax/int32(max(lanes, 1)), fetchBytesMin))
	}
	f.backlog, f.returned = backlog, ended
	return f.bytes != old
}
