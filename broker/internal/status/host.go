package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Host returns the broker's broken links and latencies. It omits Behind and Stalls, which need the shards.
func (s Health) Host() (h healthapi.Host) {
	if s.Running != nil || s.ControllerOnly {
		return h
	}
	p := &s.Peers
	h.CutOff = p.CutOff && p.Answered == s.Contact.Answered
	avoided := func(broker int32) bool { return !h.CutOff && slices.Contains(p.Avoided, broker) }
	h.Avoided = avoided(s.NodeID)
	for _, u := range p.Unreachable {
		link := s.link(u.Broker, u.Address, u.Since, u.Err)
		link.Avoided = avoided(u.Broker)
		h.Brokers = append(h.Brokers, link)
	}
	for _, c := range s.Silent {
		h.Controllers = append(h.Controllers, s.link(c.Node, c.Address, c.Since, c.Err))
	}
	if p.Demotion != peerhealth.NotSlow {
		h.Demotion = healthapi.Resource(p.Demotion.String())
	}
	h.Disk = p.SlowestDisk
	h.DiskMs = float64(p.Report.Latency.Disk) / float64(time.Millisecond)
	h.NetworkMs = float64(p.Report.Latency.Network) / float64(time.Millisecond)
	h.DiskFault = slices.ContainsFunc(s.dirs, func(d dirHealth) bool { return d.err != nil || d.sync > s.Stall || d.full > 0 })
	h.DiskStalled = slices.ContainsFunc(s.dirs, func(d dirHealth) bool { return d.err == nil && d.sync > s.Stall })
	return h
}

func (s Health) link(node int32, address string, since clock.Mono, err error) healthapi.Link {
	return healthapi.Link{Node: node, Address: address, ForMs: s.Now.Sub(since).Milliseconds(), Error: fmt.Sprint(err)}
}

// hostProblems calls add for each problem in Host.
func (s Health) hostProblems(add func(since clock.Mono, format string, args ...any)) {
	for _, u := range s.Peers.Unreachable {
		add(u.Since, healthapi.ProblemUnreachable+"broker %d at %s", u.Broker, u.Address)
	}
	for _, c := range s.Silent {
		add(c.Since, healthapi.ProblemUnreachable+"controller %d at %s", c.Node, c.Address)
	}
	h := s.Host()
	if h.CutOff {
		add(s.Contact.Answered, healthapi.ProblemCutOff)
	}
	if h.Avoided {
		add(s.Peers.AvoidedSince, healthapi.ProblemAvoided+" because of broken links")
	}
	switch h.Demotion {
	case healthapi.Disk:
		add(s.Peers.DemotedSince, healthapi.ProblemDemoted+" because of a slow disk")
	case healthapi.Network:
		add(s.Peers.DemotedSince, healthapi.ProblemDemoted+" because of a slow network")
	case healthapi.Unstable:
		add(s.Peers.DemotedSince, healthapi.ProblemDemoted+" because of repeated failures")
	}
}

// DemotedBehind returns the demoted brokers that are outside the ISR of a partition that this broker leads,
// and have not been caught up since a time. Without a demotion, it queries no shard.
func DemotedBehind(manager *shard.Manager, since clock.Mono) (behind []int32) {
	img := manager.Image()
	for id, b := range img.Brokers() {
		if b.Demoted() && lagsBehind(manager, img, id, since) {
			behind = append(behind, id)
		}
	}
	return behind
}

func lagsBehind(manager *shard.Manager, img *metaimage.Image, broker int32, since clock.Mono) bool {
	missing := slices.DeleteFunc(manager.Handles(), func(h *shard.Handle) bool {
		p := img.Partition(h.ID)
		return p == nil || p.InISR(broker) || !slices.Contains(p.Replicas, broker)
	})
	for _, status := range shard.Statuses(missing) {
		if status.CatchUpSince < since {
			return true
		}
	}
	return false
}
