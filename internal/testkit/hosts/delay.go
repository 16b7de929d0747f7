package hosts

import (
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	// packetBytesMax is the MTU of a TUN device.
	packetBytesMax = 1500
	// delayedPacketsMax limits the packets in flight in one direction. The device drops further packets.
	delayedPacketsMax = 1 << 15
)

// Delay adds a round-trip time to the traffic between two hosts until heal is called, which loses the packets in
// flight. A pair of hosts can have one delay at a time.
//
// Not every kernel has netem, so each host routes the packets to a TUN device, and this process forwards them.
func (n *Network) Delay(a, b *Host, roundTrip time.Duration) (heal func()) {
	n.t.Helper()
	n.rules++
	name := fmt.Sprint("delay", n.rules)
	atA := n.addTunnelEnd(name, a)
	atB := n.addTunnelEnd(name, b)
	var lines sync.WaitGroup
	lines.Go(func() { forward(atA, atB, roundTrip/2) })
	lines.Go(func() { forward(atB, atA, roundTrip/2) })
	// Closing a device removes its routes.
	heal = sync.OnceFunc(func() {
		check(n.t, atA.Close())
		check(n.t, atB.Close())
		lines.Wait()
	})
	n.t.Cleanup(heal)
	a.ip(fmt.Sprintf("route add %s/32 dev %s src %s", b.address, name, a.address))
	b.ip(fmt.Sprintf("route add %s/32 dev %s src %s", a.address, name, b.address))
	return heal
}

// addTunnelEnd gives a host a TUN device, and returns the file that carries its packets.
func (n *Network) addTunnelEnd(name string, host *Host) *os.File {
	n.t.Helper()
	device, err := openTUN(name)
	if err != nil {
		peer.LeaveOut(n.t, "delayed links", "they need /dev/net/tun: "+err.Error())
	}
	n.Clients.ip(fmt.Sprintf("link set %s netns %d", name, host.pid))
	// The filter of reverse paths rejects the packets that arrive on a device without an address.
	host.ip("address add "+host.address+"/32 dev "+name, "link set "+name+" up")
	return device
}

// forward copies packets with a delay until from is closed.
func forward(from, to *os.File, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	line := make(chan packet, delayedPacketsMax)
	go func() {
		defer close(line)
		for {
			data := make([]byte, packetBytesMax)
			size, err := from.Read(data)
			if err != nil {
				return
			}
			line <- packet{data[:size], time.Now().Add(delay)}
		}
	}()
	for p := range line {
		time.Sleep(time.Until(p.due)) // the delay is the fault
		_, _ = to.Write(p.data)       // a network may lose packets
	}
}
