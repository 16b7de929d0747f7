package status

import (
	"strings"

	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/coordinator/share/leader"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/txn"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/telemetry"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/api"
	"github.com/moldau/moldau/clock"
)

// Topics adds the traffic of the topics.
func Topics(s *observe.Snapshot, stats *api.Stats, image func() *metaimage.Image) {
	s.BytesRejected, s.FailedProduce, s.FailedFetch = stats.BytesRejected.Load(), stats.FailedProduce.Load(), stats.FailedFetch.Load()
	stats.Topics(image, func(name string, t *api.TopicStats) { s.Topics = append(s.Topics, topicStats(name, t)) })
	s.OtherTopics = topicStats("", stats.Others())
}

func topicStats(name string, t *api.TopicStats) observe.Topic {
	return observe.Topic{
		Name: name, MessagesIn: t.MessagesIn.Load(), BytesIn: t.BytesIn.Load(), BytesOut: t.BytesOut.Load(),
		ProduceRequests: t.ProduceRequests.Load(), Fetches: t.Fetches.Load(),
	}
}

// ShareStalls returns the ordered share partitions that admit no new records.
func ShareStalls(service *leader.Service) (stalls []observe.ShareStall) {
	for _, s := range service.Stalls() {
		stalls = append(stalls, observe.ShareStall(s))
	}
	return stalls
}

// Shares returns the metrics of share partitions.
func Shares(st leader.Stats) observe.Shares {
	return observe.Shares{
		Waiting:  st.Waiting,
		Sessions: st.Sessions, Partitions: st.Partitions, Locked: st.Locked, Delayed: st.Delayed, Archiving: st.Archiving,
		Acquired: st.Acquired, Accepted: st.Accepted, Released: st.Released, Rejected: st.Rejected, Renewed: st.Renewed,
		Expired: st.Expired, Exhausted: st.Exhausted, DeadLettered: st.DeadLettered,
	}
}

// Groups sums the statistics of this broker's coordinators.
func Groups(s *observe.Snapshot, manager *shard.Manager) {
	for _, c := range manager.Census() {
		switch {
		case c.What == group.CensusOffsets:
			s.GroupOffsets = c.N
		case c.What == state.CensusPartitions, strings.HasPrefix(c.What, txn.CensusPrefix):
		case strings.Contains(c.What, "/"):
			typ, state, _ := strings.Cut(c.What, "/")
			s.GroupsByType = append(s.GroupsByType, observe.TypedGroupCount{Type: typ, State: state, Count: c.N})
		default:
			s.GroupsByState = append(s.GroupsByState, observe.GroupCount{State: c.What, Count: c.N})
		}
	}
}

// Tenants adds the tenants' usage and limits.
func Tenants(s *observe.Snapshot, tenants *access.Tenants, img *metaimage.Image) {
	for _, t := range tenants.At(img).All() {
		var local tenancy.Local
		var total tenancy.Usage
		tenants.WithMeter(func(m *tenancy.Meter) { local, total = m.Local(t.Name), m.Total(t.Name) })
		_, partitions := tenancy.Count(img, t)
		s.Tenants = append(s.Tenants, observe.Tenant{
			Name: t.Name, Bytes: total.Bytes, MaxBytes: t.MaxBytes, Partitions: int64(partitions), MaxPartitions: t.MaxPartitions,
			Connections: total.Connections, MaxConnections: t.MaxConnections,
			Produced: local.Produced, Consumed: local.Consumed,
			ProduceThrottled: local.ProduceThrottled, ConsumeThrottled: local.ConsumeThrottled,
			RejectedBatches: local.Rejected.Batches, RejectedConnections: local.Rejected.Connections,
		})
	}
}

// Clients adds the metrics that clients have pushed.
func Clients(t *observe.ClientTelemetry, withStore func(func(*telemetry.Store)), now clock.Mono) {
	var all []telemetry.Metrics
	withStore(func(s *telemetry.Store) {
		all, t.Pushes, t.Rejected, t.Dropped = s.All(now), s.Pushes, s.Rejected, s.Dropped
	})
	for _, m := range all {
		instance := m.Client.Instance.String()
		for _, p := range m.Points {
			labels := []string{telemetry.LabelMetric, p.Name, telemetry.LabelClientID, m.Client.ID, telemetry.LabelInstance, instance, telemetry.LabelPrincipal, m.Client.Principal}
			for _, a := range p.Attributes {
				labels = append(labels, a.Key, a.Value)
			}
			t.Metrics = append(t.Metrics, observe.ClientMetric{Labels: labels, Value: p.Value, Counter: p.Counter})
		}
	}
}
