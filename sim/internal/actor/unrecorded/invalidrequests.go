package unrecorded

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/rejections"
)

// InvalidRequester sends the invalid requests of package rejections to all nodes, whether or not they are
// responsible. No such request may ever succeed, or receive another error than the specified one,
// unless the node reports that it is unavailable.
type InvalidRequester struct {
	// InvalidRequesters divide the cases: this one sends the part with the index Part out of Parts.
	Part, Parts int
	// Every is the pause between two cases.
	Every   time.Duration
	Timeout time.Duration
}

// Run implements Actor.
func (b InvalidRequester) Run(env *actor.Env) {
	c := actor.NewClient(env, b.Timeout)
	defer c.Close()
	c.Hasty = true
	for i, addr := range env.Bootstrap { // the numbers only identify the connections
		c.Brokers = append(c.Brokers, actor.KafkaBroker{Node: int32(i), Addr: addr})
	}
	c.FindCoordinatorOf(actor.GroupKind, "g") // this creates the internal topics
	c.FindCoordinatorOf(actor.TxnKind, "x")
	lines := rejections.Lines()
	for _, i := range env.Rand.Perm(len(lines)) {
		if i%b.Parts != b.Part {
			continue
		}
		x, err := rejections.Parse(lines[i])
		if err != nil {
			env.Recorder.Fail(env.Name, err.Error())
		}
		if err != nil || env.Stopping() {
			return
		}
		b.send(c, x)
		c.Pause(b.Every)
	}
}

// send sends a case to each node that it can reach.
func (b InvalidRequester) send(c *actor.Client, x rejections.Case) {
	for node := range int32(len(c.Env.Bootstrap)) {
		l := c.Link(node)
		if l == nil {
			continue
		}
		if call := l.RoundTripUntil(x.Request, c.CallTimeout, c.Env.Stop); call.Err == nil {
			if codes := rejections.CodesOf(call.Resp); !x.Allows(codes) {
				c.Env.Recorder.Fail(c.Env.Name, fmt.Sprintf("%s responds to %s with %v, want %v", l.Addr, x, codes, x.Codes))
			}
		}
	}
}
