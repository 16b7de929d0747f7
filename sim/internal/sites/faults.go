package sites

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/internal/world"
)

// disruptor injects one fault at a time into two sites and their mirrors.
type disruptor struct {
	*Operator
	draw     *rand.Rand
	from, to *site
	mirrors  []*world.Host
	stop     chan struct{}
}

// disrupt injects faults until the returned function is called, which waits until all have ended.
func (o *Operator) disrupt(from, to *site, mirrors []*world.Host) (stop func()) {
	d, done := &disruptor{o, rand.New(rand.NewPCG(o.Rand.Uint64(), 0)), from, to, mirrors, make(chan struct{})}, make(chan struct{})
	go func() {
		defer close(done)
		for d.pause(1500 * time.Millisecond) {
			d.inject()
		}
	}()
	return func() { close(d.stop); <-done }
}

func (d *disruptor) pause(atMost time.Duration) bool {
	return d.World.Sleep(time.Duration(d.draw.Int64N(int64(atMost))), d.stop)
}

func (d *disruptor) inject() {
	host, s := d.mirrors[d.draw.IntN(len(d.mirrors))], []*site{d.from, d.to}[d.draw.IntN(2)]
	node := s.nodes[d.draw.IntN(len(s.nodes))]
	switch d.draw.IntN(7) {
	case 0:
		heal := d.cut(s, d.mirrors)
		d.pause(4 * time.Second)
		heal()
	case 1:
		d.World.Trace("inject", fmt.Sprintf("the connections of %s to %s become silent", host.Name, node.Host))
		d.World.Fabric.HalfOpen(host.Name, node.Host)
	case 2:
		d.World.Trace("inject", fmt.Sprintf("%s loses responses", node.Host))
		d.World.Fabric.LoseReplies(node.Host, 2)
	case 3:
		host.Kill()
		d.pause(2 * time.Second)
		mustStart(host.Start())
	case 4: // long enough for the other instance to take its partitions
		host.Pause()
		d.pause(12 * time.Second)
		host.Resume()
	default:
		if d.draw.IntN(2) == 0 {
			node.Kill()
		} else {
			node.PowerLoss()
		}
		d.pause(2 * time.Second)
		s.revive()
	}
}

// cut cuts the links between a site and the mirrors.
func (o *Operator) cut(s *site, mirrors []*world.Host) (heal func()) {
	each := func(what string, do func(a, b string)) {
		o.World.Trace("inject", fmt.Sprintf("the link to site %s is %s", s.name, what))
		for _, h := range mirrors {
			for _, n := range s.nodes {
				do(h.Name, n.Host)
			}
		}
	}
	each("down", o.World.Fabric.Partition)
	return func() { each("up", o.World.Fabric.Heal) }
}
