package workload

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// IDTaker is an actor that requests producer IDs.
type IDTaker struct {
	Every   time.Duration // mean time between requests
	Timeout time.Duration
}

// Run implements Actor.
func (a IDTaker) Run(env *actor.Env) {
	c := actor.NewClient(env, a.Timeout)
	defer c.Close()
	id, epoch := int64(history.Unknown), int16(history.Unknown)
	for !env.Stopping() {
		if taken, first, ok := takeProducerID(c, id, epoch); ok {
			id, epoch = taken, first
		}
		c.Pause(env.About(a.Every))
	}
}

// takeProducerID sends one request for a producer ID. Half of the time it includes the previous ID
// and epoch (KIP-360). hadID and hadEpoch are Unknown if there are none.
func takeProducerID(c *actor.Client, hadID int64, hadEpoch int16) (id int64, epoch int16, ok bool) {
	l := c.Link(actor.AnyNode)
	if l == nil {
		return 0, 0, false
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	c.SetVersion(req, actor.AnyVersion)
	req.TransactionTimeoutMillis = int32(c.CallTimeout.Milliseconds())
	req.ProducerID, req.ProducerEpoch = history.Unknown, history.Unknown
	if c.Env.Rand.IntN(2) == 0 {
		req.ProducerID, req.ProducerEpoch = hadID, hadEpoch
	}
	op := &history.Op{Client: c.Env.Name, Node: l.Node, Kind: history.KindInitProducerID}
	call := c.Record(l, req, op)
	if call.Err != nil {
		return 0, 0, false
	}
	resp := call.Resp.(*kmsg.InitProducerIDResponse)
	if resp.ErrorCode == 0 {
		op.Producer = &history.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	}
	c.Env.Recorder.Answered(op, resp.ErrorCode, call.At)
	return resp.ProducerID, resp.ProducerEpoch, resp.ErrorCode == 0
}
