package causes

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// This file has the causes that are timers. Each node measures them with its own clock and settings.

// timeout returns the duration of a timer in milliseconds, according to a node's settings at some time.
type timeout func(node int32, v view) int64

func fixed(ms int64) timeout { return func(int32, view) int64 { return ms } }

// brokerSetting returns the timeout in a property of brokers.
func brokerSetting(name string, defaultMs int64) timeout {
	return func(node int32, v view) int64 {
		own, _ := v.image.Config(metaimage.Resource{Type: metaimage.ResourceBroker, Name: fmt.Sprint(node)}, name)
		shared, _ := v.image.Config(metaimage.Resource{Type: metaimage.ResourceBroker}, name)
		return firstNumber(defaultMs, own.Value, shared.Value, v.static[name])
	}
}

// groupSetting returns the timeout in a property of the failure's group, such as share.session.timeout.ms.
// The broker provides its default and its limits.
func (f *failure) groupSetting(name string, defaultMs int64) timeout {
	return func(node int32, v view) int64 {
		kind, rest, _ := strings.Cut(name, ".")
		own, _ := v.image.Config(metaimage.Resource{Type: metaimage.ResourceGroup, Name: f.group}, name)
		ms := firstNumber(brokerSetting("group."+name, defaultMs)(node, v), own.Value)
		least := brokerSetting("group."+kind+".min."+rest, 0)(node, v)
		most := brokerSetting("group."+kind+".max."+rest, math.MaxInt64)(node, v)
		return min(max(ms, least), most)
	}
}

// firstNumber returns the first of the values that is a number and is not negative.
func firstNumber(otherwise int64, values ...string) int64 {
	for _, value := range values {
		n, err := strconv.ParseInt(value, 10, 64)
		if err == nil && n >= 0 {
			return n
		}
	}
	return otherwise
}

// measuredMs returns how far a node's clock has advanced between two times. It counts from the tick that
// precedes the first time.
func (c *checker) measuredMs(node int32, from, to time.Duration) int64 {
	const million = 1_000_000
	var drift, tick time.Duration
	var ppm int64
	since := from
	for _, l := range c.events["clock"] {
		if !l.from(node) || l.At > to {
			continue
		}
		drift += max(0, l.At-since) * time.Duration(ppm) / million
		since = max(since, l.At)
		var resolution time.Duration
		_, _ = fmt.Sscanf(l.Text, "clock drift-ppm=%d resolution-ns=%d", &ppm, &resolution) // the world writes the line
		if l.At <= from {
			tick = resolution
		}
	}
	drift += (to - since) * time.Duration(ppm) / million
	return (to - from + drift + max(tick, time.Millisecond)).Milliseconds()
}

// elapsedOn reports whether a node's timer has run out between its start and the failure, under settings
// that the node had in that time.
func (f *failure) elapsedOn(node int32, start time.Duration, limit timeout) bool {
	measured := f.measuredMs(node, start, f.at)
	return f.hadView(node, f.horizonOf(node, start), f.at, func(v view) bool { return measured >= limit(node, v) })
}

// elapsed is like elapsedOn for the node of the request.
func (f *failure) elapsed(start time.Duration, limit timeout) bool {
	return f.elapsedOn(f.node, start, limit)
}

// elapsedOnCoordinator is like elapsedOn for any node that has coordinated the group since the start.
func (f *failure) elapsedOnCoordinator(start time.Duration, limit timeout) bool {
	log := f.log()
	return f.elapsed(start, limit) || slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		return r.of(log) && f.hadState(r.Node, log, start, f.at, func(s state) bool { return s.Leading }) && f.elapsedOn(r.Node, start, limit)
	})
}

// idle holds if the connection was unused for connections.max.idle.ms. The simulated network measures that
// in true time.
func idle(f *failure) bool {
	used := f.conn.Dialed
	if x := f.previous; x != nil {
		used = x.sent
	}
	limit := brokerSetting("connections.max.idle.ms", 600_000)
	return f.hadView(f.node, used, f.at, func(v view) bool { return (f.at - used).Milliseconds() >= limit(f.node, v) })
}

// searchExpired holds if the request has waited as long as a search in the object store may take.
func searchExpired(f *failure) bool {
	const hasTimeout = 10 // the first version of ListOffsets
	if ms := f.asked.number("TimeoutMillis"); f.version >= hasTimeout && ms > 0 {
		return f.elapsed(f.sent, fixed(ms))
	}
	return f.elapsed(f.sent, brokerSetting("remote.list.offsets.request.timeout.ms", 30_000))
}
