package catalog

import (
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// entryPolicies is the prefix of the entries that hold each broker's Policy. The broker ID follows.
const entryPolicies = EntryPrefix + "policy/"

// Policy is the backup configuration that one broker declares, or the one that the cluster follows
// (ADR 0078). The durations are set only if it is Enabled.
type Policy struct {
	Enabled                 bool
	IntervalMs, RetentionMs int64
}

// PolicyKey returns the key of the entry that holds a broker's Policy.
func PolicyKey(broker int32) string { return entryPolicies + strconv.Itoa(int(broker)) }

// With returns the policy that keeps every restore point that p or other keeps.
func (p Policy) With(other Policy) Policy {
	switch {
	case !other.Enabled:
		return p
	case !p.Enabled:
		return other
	}
	return Policy{Enabled: true, IntervalMs: min(p.IntervalMs, other.IntervalMs), RetentionMs: max(p.RetentionMs, other.RetentionMs)}
}

// PolicyOf returns the cluster's policy, and the brokers that enable it. The declarations of
// removed brokers apply until a registered broker declares a policy.
func PolicyOf(img *metaimage.Image) (cluster Policy, enabledBy []int32) {
	registered := false
	for e := range img.Entries(entryPolicies) {
		var declared Policy
		id, err := strconv.ParseInt(strings.TrimPrefix(e.Key, entryPolicies), 10, 32)
		if err != nil || Decode(e.Value, &declared) != nil {
			continue
		}
		switch exists := img.Broker(int32(id)) != nil; {
		case exists && !registered:
			cluster, enabledBy, registered = Policy{}, nil, true
		case !exists && registered:
			continue
		}
		cluster = cluster.With(declared)
		if declared.Enabled {
			enabledBy = append(enabledBy, int32(id))
		}
	}
	return cluster, enabledBy
}
