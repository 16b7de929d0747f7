package quorum

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/base/middle"
)

// TestFirstHeartbeatsAfterAStart runs a controller and one broker whose clocks are a year ahead. No
// broker with a correct clock may receive the wrong time, not even the first brokers, whose
// heartbeats arrive before the controller has read the metadata.
func TestFirstHeartbeatsAfterAStart(t *testing.T) {
	l, clk := brokersLive(t, 2, 3, 4, 5)
	const year = 365 * 24 * time.Hour
	right := clk.Wall()
	clk.JumpWall(year)
	l.tick()
	watches := map[int32]*middle.Watch{}
	beat := func(id int32, wall int64) {
		watches[id] = middle.NewWatch(time.Minute)
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.BrokerID, req.BrokerEpoch = id, 1
		metarecord.SetWallClock(req, wall)
		l.receive(request{req: req, reply: func(resp kmsg.Response) {
			clocks, _ := metarecord.MiddleClocks(resp.(*kmsg.BrokerHeartbeatResponse))
			watches[id].Hear(clocks, clk.Mono())
			if got, _ := watches[id].Time(wall, clk.Mono()); got != wall && wall == right {
				t.Errorf("broker %d is to go by a time that is %d ms off", id, got-right)
			}
		}})
		l.work()
	}
	l.electing = true
	beat(2, right+year.Milliseconds())
	beat(3, right)
	l.cfg.Holder.Publish(l.machine.Image())
	l.electing = false
	l.work()
	beat(4, right)
	beat(5, right)
	if _, astray := watches[5].Time(right, clk.Mono()); astray {
		t.Error("a correct clock counts as skewed after all brokers have reported")
	}
}
