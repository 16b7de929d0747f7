package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/tenancy"
)

// noSum is the result of reportUsage for a response without a sum.
const noSum = -1

// reportUsage sends a heartbeat with the bytes that a tenant uses on a broker. It returns the bytes
// that the tenant uses on the other brokers.
func (f *fixture) reportUsage(broker int32, bytes int64) int64 {
	f.t.Helper()
	req := &kmsg.BrokerHeartbeatRequest{Version: 1, BrokerID: broker, BrokerEpoch: fixtureBrokerEpoch, WantFence: f.Image().Broker(broker).Fenced}
	req.CurrentMetadataOffset = fixtureBrokerEpoch
	metarecord.SetTenantUsage(&req.UnknownTags, tenancy.Report{"pay": {Bytes: bytes}}.Encode())
	reply := f.Handle(f.now, req).Reply.(*kmsg.BrokerHeartbeatResponse)
	encoded, ok := metarecord.TenantUsage(&reply.UnknownTags)
	if !ok {
		return noSum
	}
	sum, err := tenancy.DecodeReport(encoded)
	if err != nil {
		f.t.Fatal(err)
	}
	return sum["pay"].Bytes
}

// TestTenantUsageExchange checks that a broker receives the sum of the other unfenced brokers'
// latest reports. A new controller withholds an incomplete sum for a limited time.
func TestTenantUsageExchange(t *testing.T) {
	f := newFixture(t)
	for i, step := range []struct {
		reelected   bool
		at          time.Duration
		broker      int32
		bytes, want int64
	}{
		{broker: 1, bytes: 1, want: noSum},
		{broker: 2, bytes: 20, want: noSum},
		{broker: 3, bytes: 300, want: 21},
		{broker: 4, bytes: 4000, want: 321},
		{broker: 1, bytes: 5, want: 320}, // broker 4 is fenced
		{broker: 2, bytes: 20, want: 305},
		{reelected: true, at: time.Millisecond, broker: 1, bytes: 6, want: noSum},
		{at: usageWaitMax, broker: 2, bytes: 70, want: noSum},
		{at: usageWaitMax + time.Millisecond, broker: 2, bytes: 70, want: 6}, // broker 3 has not reported in this epoch
	} {
		f.now = at(step.at)
		if step.reelected {
			f.Resign()
			f.Activate(f.Image(), f.Image().Offset()+1, 3, f.now)
		}
		if got := f.reportUsage(step.broker, step.bytes); got != step.want {
			t.Errorf("step %d: broker %d received %d, want %d", i, step.broker, got, step.want)
		}
	}
}
