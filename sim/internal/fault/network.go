package fault

import (
	"time"

	"github.com/moldau/moldau/net/simnet"
)

// holdMax is the maximum duration of a network or disk fault.
const holdMax = 5 * time.Second

func networkFaults() []Fault {
	// between returns a fault that temporarily changes the link between the node and a peer.
	between := func(change func(s *Site, l *simnet.Link)) func(*Site) {
		return func(s *Site) {
			peer := s.Peer()
			var fare simnet.Link
			change(s, &fare)
			undo := s.Both(s.Node.Host, peer, func(l *simnet.Link) { add(l, fare) })
			defer undo()
			s.holdNetwork(peer)
		}
	}
	// on returns a fault that temporarily changes the state of the network.
	on := func(begin, end func(s *Site, peer string)) func(*Site) {
		return func(s *Site) {
			peer := s.Peer()
			begin(s, peer)
			defer end(s, peer)
			s.holdNetwork(peer)
		}
	}
	// once returns an instantaneous fault.
	once := func(inject func(s *Site, peer string)) func(*Site) {
		return func(s *Site) {
			peer := s.Peer()
			s.aim(peer)
			s.Trace("%s %s", s.Node.Host, peer)
			inject(s, peer)
		}
	}
	return []Fault{
		{
			Name: "net-delay", Weight: 50, Every: 8 * time.Second, Marks: []string{"net.delay"},
			About: "Delay and jitter of up to 200 ms reorder traffic across connections. Only latency is affected.",
			Strike: between(func(s *Site, l *simnet.Link) {
				l.Delay, l.Jitter = s.Between(0, 100*time.Millisecond), s.Between(time.Millisecond, 200*time.Millisecond)
			}),
		},
		{
			Name: "net-spikes", Weight: 30, Every: 12 * time.Second, Marks: []string{"net.spike"},
			About: "Occasional writes take up to two seconds longer. Only latency is affected.",
			Strike: between(func(s *Site, l *simnet.Link) {
				l.SpikeShare, l.SpikeMax = 0.02+0.1*s.Rand.Float64(), s.Between(100*time.Millisecond, 2*time.Second)
			}),
		},
		{
			Name: "net-slow", Weight: 30, Every: 12 * time.Second, Marks: []string{"net.throttle", "net.slowdrain"},
			About: "A link carries a few kilobytes per second and has small buffers. Memory use stays bounded, and other connections continue.",
			Strike: between(func(s *Site, l *simnet.Link) {
				l.BytesPerSecond, l.WindowBytes = 2000<<s.Rand.IntN(7), 1024<<s.Rand.IntN(5)
			}),
		},
		{
			Name: "net-fragments", Weight: 40, Every: 8 * time.Second, Marks: []string{"net.fragment"},
			About:  "Reads return only part of the available data. Requests and responses still arrive complete.",
			Strike: between(func(s *Site, l *simnet.Link) { l.FragmentShare = 0.2 + 0.8*s.Rand.Float64() }),
		},
		{
			Name: "net-resets", Weight: 40, Every: 10 * time.Second, Marks: []string{"caught.net-resets"},
			About:  "Connections are reset in the middle of a frame, after a partial write. No batch is partially appended.",
			Strike: by("net.reset", between(func(s *Site, l *simnet.Link) { l.ResetShare = 0.005 + 0.05*s.Rand.Float64() })),
		},
		{
			Name: "net-lost-replies", Weight: 50, Every: 8 * time.Second, Marks: []string{"net.losereply"},
			About:  "Requests are applied, but their responses are lost. A retried idempotent batch must not be appended twice.",
			Strike: between(func(s *Site, l *simnet.Link) { l.LoseReplyShare = 0.02 + 0.2*s.Rand.Float64() }),
		},
		{
			Name: "net-refused", Weight: 20, Every: 15 * time.Second, Marks: []string{"net.refused"},
			About: "New connections to the node temporarily fail with connection refused, and one peer's connections are reset. Both sides recover afterwards.",
			Strike: on(func(s *Site, peer string) {
				s.World.Fabric.Refuse(s.Node.Host, true)
				s.World.Fabric.Reset(s.Node.Host, peer)
			},
				func(s *Site, _ string) { s.World.Fabric.Refuse(s.Node.Host, false) }),
		},
		{
			Name: "net-backlog", Weight: 20, Every: 15 * time.Second, Marks: []string{"net.backlog"},
			About: "The backlog of the node's listeners is temporarily full, and one peer's connections are reset. Both sides recover afterwards.",
			Strike: on(func(s *Site, peer string) {
				s.World.Fabric.SetBacklog(s.Node.Host, 0)
				s.World.Fabric.Reset(s.Node.Host, peer)
			}, func(s *Site, _ string) { s.World.Fabric.SetBacklog(s.Node.Host, backlogUsual) }),
		},
		{
			Name: "net-reset", Weight: 40, Every: 8 * time.Second, Marks: []string{"caught.net-reset"},
			About:  "All connections between the node and a peer are reset. Both sides reconnect, and a retried idempotent batch is not appended twice.",
			Strike: by("net.reset", once(func(s *Site, peer string) { s.World.Fabric.Reset(s.Node.Host, peer) })),
		},
		{
			Name: "net-half-open", Weight: 30, Every: 15 * time.Second, Marks: []string{"net.halfopen"},
			About:  "Connections between the node and a peer silently drop all traffic, and neither side is notified. Neither side waits indefinitely.",
			Strike: once(func(s *Site, peer string) { s.World.Fabric.HalfOpen(s.Node.Host, peer) }),
		},
		{
			Name: "net-partition", Weight: 40, Every: 12 * time.Second, Marks: []string{"net.partition"},
			About: "The node and a peer are temporarily partitioned. The replicas converge on one log, which has all records acknowledged with acks=all.",
			Strike: on(func(s *Site, peer string) { s.World.Fabric.Partition(s.Node.Host, peer) },
				func(s *Site, peer string) { s.World.Fabric.Heal(s.Node.Host, peer) }),
		},
		{
			Name: "net-one-way", Weight: 30, Every: 12 * time.Second, Marks: []string{"net.oneway"},
			About: "Traffic between the node and a peer is dropped in one direction. The guarantees are those of net-partition.",
			Strike: on(func(s *Site, peer string) {
				if s.Rand.IntN(2) == 0 {
					s.World.Fabric.PartitionOneWay(s.Node.Host, peer)
				} else {
					s.World.Fabric.PartitionOneWay(peer, s.Node.Host)
				}
			}, func(s *Site, peer string) { s.World.Fabric.Heal(s.Node.Host, peer) }),
		},
		{
			Name: "net-isolated", Weight: 20, Every: 15 * time.Second, Marks: []string{"net.isolate"},
			About: "The node is temporarily isolated from all hosts. The guarantees are those of net-partition, and committed metadata is never replaced.",
			Strike: on(func(s *Site, _ string) { s.World.Fabric.Isolate(s.Node.Host) },
				func(s *Site, _ string) { s.World.Fabric.Rejoin(s.Node.Host) }),
		},
		{
			Name: "net-clog", Weight: 20, Every: 15 * time.Second, Marks: []string{"caught.net-clog"},
			About: "Traffic to and from a peer is held and delivered later. An idempotent batch that was retried in that time is not appended twice.",
			Strike: by("net.clog", on(func(s *Site, peer string) { s.World.Fabric.Clog(peer) },
				func(s *Site, peer string) { s.World.Fabric.Unclog(peer) })),
		},
		{
			Name: "net-swizzle", Weight: 20, Every: 20 * time.Second, Marks: []string{"caught.net-swizzle"},
			About: "Hosts are clogged one by one and unclogged in a different order. The guarantees are those of net-partition.",
			Strike: by("net.clog", func(s *Site) {
				hosts := append([]string(nil), s.Clients...)
				for _, n := range s.World.Nodes() {
					hosts = append(hosts, n.Host)
				}
				s.Trace("")
				s.World.Fabric.Play(simnet.Swizzle(s.Rand, hosts, time.Second), s.Stop)
			}),
		},
	}
}

// backlogUsual is the size of a listener's backlog in the absence of faults.
const backlogUsual = 128

// holdNetwork waits for the duration of a network fault.
func (s *Site) holdNetwork(peer string) {
	d := s.Between(10*time.Millisecond, holdMax)
	s.Trace("%s %s for %v", s.Node.Host, peer, d)
	s.Hold(d)
}

// add adds the effects of a fault to a link.
func add(l *simnet.Link, fault simnet.Link) {
	l.Delay += fault.Delay
	l.Jitter += fault.Jitter
	l.SpikeMax = max(l.SpikeMax, fault.SpikeMax)
	for _, share := range [...]struct{ to, of *float64 }{
		{&l.SpikeShare, &fault.SpikeShare}, {&l.FragmentShare, &fault.FragmentShare}, {&l.ResetShare, &fault.ResetShare},
		{&l.LoseReplyShare, &fault.LoseReplyShare}, {&l.RefuseShare, &fault.RefuseShare},
	} {
		*share.to = max(*share.to, *share.of)
	}
	if fault.BytesPerSecond > 0 && (l.BytesPerSecond == 0 || fault.BytesPerSecond < l.BytesPerSecond) {
		l.BytesPerSecond = fault.BytesPerSecond
	}
	if fault.WindowBytes > 0 && (l.WindowBytes == 0 || fault.WindowBytes < l.WindowBytes) {
		l.WindowBytes = fault.WindowBytes
	}
}
