package controller

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/tenancy"
)

// usageWaitMax is how long a new controller waits for the usage reports of all brokers.
const usageWaitMax = 3 * time.Second

// exchangeUsage stores the tenant usage in a broker's heartbeat, and adds the sum of the other
// brokers' reports to the reply. A new controller omits the sum until it is complete. The brokers
// keep the previous sum until then, so a failover does not lift the limits.
func (m *Machine) exchangeUsage(t Times, s *session, req *kmsg.BrokerHeartbeatRequest, reply *kmsg.BrokerHeartbeatResponse) {
	encoded, ok := metarecord.TenantUsage(&req.UnknownTags)
	if !ok {
		return
	}
	report, err := tenancy.DecodeReport(encoded)
	if err != nil {
		return // the broker gets no sum and sends its report again
	}
	s.usage, s.usageEpoch = report, m.epoch
	sum := tenancy.Report{}
	for id, b := range m.img.Brokers() {
		other := m.sessions.of(id, b.BrokerEpoch)
		switch {
		case b.Fenced || other == s: // a fenced broker leads no partitions
		case other != nil && other.usage != nil && other.usageEpoch == m.epoch:
			sum.Add(other.usage)
		case t.Mono.Sub(m.activeSince) < usageWaitMax:
			return
		}
	}
	metarecord.SetTenantUsage(&reply.UnknownTags, sum.Encode())
}
