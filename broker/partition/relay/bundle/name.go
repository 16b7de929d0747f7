package bundle

import (
	"fmt"
	"strings"
	"time"
)

// OrphanFactor is the number of lifetimes after which a broker deletes the bundles of other brokers.
const OrphanFactor = 15

// ID identifies a bundle among those of one broker. It is never reused.
type ID struct {
	CreatedMs int64 // wall time
	Number    uint64
}

// Prefix returns the prefix of all bundles of a cluster.
func Prefix(cluster string) string { return cluster + "/bundles/" }

// BrokerPrefix returns the prefix of one broker's bundles.
func BrokerPrefix(cluster string, broker int32) string {
	return fmt.Sprintf("%s%d/", Prefix(cluster), broker)
}

// Name returns the name of a broker's bundle in the store.
func (id ID) Name(cluster string, broker int32) string {
	return fmt.Sprintf("%s%d-%016x", BrokerPrefix(cluster, broker), id.CreatedMs, id.Number)
}

// ParseName is the inverse of ID.Name. It returns false for the name of any other object.
func ParseName(cluster, name string) (broker int32, id ID, ok bool) {
	_, err := fmt.Sscanf(strings.TrimPrefix(name, Prefix(cluster)), "%d/%d-%x", &broker, &id.CreatedMs, &id.Number)
	return broker, id, err == nil && id.Name(cluster, broker) == name
}

// Expiry decides which bundles a broker deletes. Brokers need not agree, because a deletion that is too
// early only causes a fallback.
type Expiry struct {
	Cluster  string
	Broker   int32
	Lifetime time.Duration
}

// Expired reports whether a broker's bundle has expired. A time in the future counts like one in the past, because
// it comes from a wrong clock.
func (e Expiry) Expired(owner int32, id ID, nowMs int64) bool {
	limitMs := e.Lifetime.Milliseconds()
	if owner != e.Broker {
		limitMs *= OrphanFactor
	}
	return max(nowMs-id.CreatedMs, id.CreatedMs-nowMs) > limitMs
}
