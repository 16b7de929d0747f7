package workload

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/sim/rejections"
)

// Blunderer sends the invalid requests of package rejections to all nodes, whether or not they are
// responsible. No such request may ever succeed, or receive another error than the specified one,
// unless the node reports that it is unavailable.
type Blunderer struct {
	// Blunderers divide the cases: this one sends the part with the index Part out of Parts.
	Part, Parts int
	// Every is the pause between two cases.
	Every   time.Duration
	Timeout time.Duration
}

// Run implements Actor.
func (b Blunderer) Run(env *Env) {
	c := newClient(env, b.Timeout)
	defer c.close()
	c.hasty = true
	for i, addr := range env.Bootstrap { // the numbers only identify the connections
		c.brokers = append(c.brokers, kafkaBroker{node: int32(i), addr: addr})
	}
	c.findCoordinatorOf(groupKind, "g") // this creates the internal topics
	c.findCoordinatorOf(txnKind, "x")
	lines := rejections.Lines()
	for _, i := range env.Rand.Perm(len(lines)) {
		if i%b.Parts != b.Part {
			continue
		}
		x, err := rejections.Parse(lines[i])
		if err != nil {
			env.Recorder.Fail(env.Name, err.Error())
		}
		if err != nil || env.stopping() {
			return
		}
		b.send(c, x)
		c.pause(b.Every)
	}
}

// send sends a case to each node that it can reach.
func (b Blunderer) send(c *client, x rejections.Case) {
	for node := range int32(len(c.env.Bootstrap)) {
		l := c.link(node)
		if l == nil {
			continue
		}
		if call := l.roundTripUntil(x.Request, c.limit, c.env.Stop); call.err == nil {
			if codes := rejections.CodesOf(call.resp); !x.Allows(codes) {
				c.env.Recorder.Fail(c.env.Name, fmt.Sprintf("%s responds to %s with %v, want %v", l.addr, x, codes, x.Codes))
			}
		}
	}
}
