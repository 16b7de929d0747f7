package hosts

import (
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// socketTimeout ends a test that would hang.
const socketTimeout = time.Minute

// socketOn calls open on a thread in the host's network namespace, in which the socket then stays.
func socketOn[T io.Closer](host *Host, open func() (T, error)) (socket T, err error) {
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", host.pid))
	if err != nil {
		return socket, err
	}
	defer namespace.Close()
	own, err := os.Open("/proc/self/ns/net")
	if err != nil {
		return socket, err
	}
	defer own.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	check(host.t, unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET))
	socket, err = open()
	check(host.t, unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
	if err == nil {
		host.t.Cleanup(func() { socket.Close() })
	}
	return socket, err
}

func dial(from *Host, protocol, address string, timeout time.Duration) (net.Conn, error) {
	return socketOn(from, func() (net.Conn, error) { return net.DialTimeout(protocol, address, timeout) })
}

// flow carries datagrams from one host to a port of another.
type flow struct {
	t                *testing.T
	sender, receiver net.Conn
}

func newFlow(from, to *Host, port int) flow {
	t := from.t
	address := &net.UDPAddr{IP: net.ParseIP(to.address), Port: port}
	receiver, err := socketOn(to, func() (*net.UDPConn, error) { return net.ListenUDP("udp", address) })
	check(t, err)
	sender, err := dial(from, "udp", address.String(), socketTimeout)
	check(t, err)
	f := flow{t, sender, receiver}
	f.received() // the first datagram waits for ARP
	return f
}

func (f flow) send(count, size int) {
	for range count {
		_, err := f.sender.Write(make([]byte, size))
		check(f.t, err)
	}
}

// received counts the datagrams that have arrived. It sends an empty one after them, so the flow must have healed.
func (f flow) received() int {
	f.send(1, 0)
	check(f.t, f.receiver.SetDeadline(time.Now().Add(socketTimeout)))
	for count := 0; ; count++ {
		size, err := f.receiver.Read(make([]byte, 1))
		check(f.t, err)
		if size == 0 {
			return count
		}
	}
}

func TestDrop(t *testing.T) {
	t.Parallel()
	Run(t, func(network *Network) {
		a := network.AddHost()
		b := network.AddHost()
		dropByDirectionAndPort(t, network, a, b)
		dropNewConnections(t, network, a, b)
		dropByRate(t, network, a, b)
		dropByLength(t, network, a, b)
		countByDirection(t, network, network.AddHost(), network.AddHost())
	})
}

func dropByLength(t *testing.T, network *Network, a, b *Host) {
	f := newFlow(a, b, 30)
	heal := network.Drop(Traffic{From: a, To: b, LongerThan: 1000})
	f.send(2, 900)
	f.send(3, 1100)
	got := f.received()
	heal()
	if got != 2 {
		t.Errorf("%d datagrams have arrived, want the two short ones", got)
	}
}

// A busy machine can only lengthen a round trip, so the test has no upper limit.
func TestDelay(t *testing.T) {
	const roundTrip = 200 * time.Millisecond
	t.Parallel()
	Run(t, func(network *Network) {
		a := network.AddHost()
		b := network.AddHost()
		flows := []flow{newFlow(a, b, 1), newFlow(b, a, 1)}
		heal := network.Delay(a, b, roundTrip)
		for i, f := range flows {
			began := time.Now()
			f.send(3, 1400)
			got := f.received()
			if got != 3 || time.Since(began) < roundTrip/2 {
				t.Errorf("flow %d has delivered %d datagrams in %v", i, got, time.Since(began))
			}
		}
		heal()
		for _, f := range flows {
			f.received() // the direct route works again
		}
	})
}

func countByDirection(t *testing.T, network *Network, a, b *Host) {
	const headers = 28 // of IP and UDP
	client := network.AddClientAddress()
	forward := newFlow(a, b, 20)
	toClient := newFlow(a, client, 21)
	counters := []func() int64{network.Count(a, b), network.Count(b, a), network.Count(a, client), network.Count(a, network.Clients)}
	forward.send(2, 100)
	toClient.send(1, 500)
	for _, f := range []flow{forward, toClient} {
		_, err := f.receiver.Read(make([]byte, 500))
		check(t, err)
	}
	_, err := forward.receiver.Read(make([]byte, 500))
	check(t, err)
	for i, want := range []int64{2 * (100 + headers), 0, 500 + headers, 0} {
		got := counters[i]()
		if got != want {
			t.Errorf("counter %d has %d bytes, want %d", i, got, want)
		}
	}
}

func dropByDirectionAndPort(t *testing.T, network *Network, a, b *Host) {
	flows := map[string]flow{
		"a>b:1": newFlow(a, b, 1),
		"a>b:2": newFlow(a, b, 2),
		"b>a:1": newFlow(b, a, 1),
		"b>b:3": newFlow(b, b, 3),
		"c>b:4": newFlow(network.Clients, b, 4),
		"b>c:1": newFlow(b, network.Clients, 1),
	}
	healedFirst := Traffic{To: a}
	for _, c := range []struct {
		traffic Traffic
		dropped []string
	}{
		{Traffic{To: b}, []string{"a>b:1", "a>b:2", "c>b:4"}},
		{Traffic{From: a, To: b}, []string{"a>b:1", "a>b:2"}},
		{Traffic{From: a, To: b, Percent: 100}, []string{"a>b:1", "a>b:2"}},
		{Traffic{From: b, To: a}, []string{"b>a:1"}},
		{Traffic{To: b, Port: 1}, []string{"a>b:1"}},
		{Traffic{From: a, To: b, Port: 4}, nil},
		{Traffic{From: network.Clients, To: b}, []string{"c>b:4"}},
		{Traffic{From: b, To: network.Clients}, []string{"b>c:1"}},
	} {
		healOther := network.Drop(healedFirst)
		heal := network.Drop(c.traffic)
		healOther()
		for _, f := range flows {
			f.send(1, 1)
		}
		heal()
		for name, f := range flows {
			dropped := f.received() == 0
			if dropped != slices.Contains(c.dropped, name) {
				t.Errorf("with %q on %s, %s was dropped: %t", c.traffic.match(), c.traffic.To.address, name, dropped)
			}
		}
	}
}

func dropNewConnections(t *testing.T, network *Network, a, b *Host) {
	listen := func(host *Host) net.Listener {
		listener, err := socketOn(host, func() (net.Listener, error) { return net.Listen("tcp", host.address+":1") })
		check(t, err)
		return listener
	}
	connect := func(from *Host, to net.Listener) net.Conn {
		conn, err := dial(from, "tcp", to.Addr().String(), socketTimeout)
		check(t, err)
		return conn
	}
	onA := listen(a)
	onB := listen(b)
	established := connect(a, onB)
	accepted, err := onB.Accept()
	check(t, err)
	defer accepted.Close()

	heal := network.Drop(Traffic{From: a, To: b, NewConnections: true})
	_, err = dial(a, "tcp", onB.Addr().String(), 100*time.Millisecond)
	if !os.IsTimeout(err) {
		t.Errorf("a new connection must time out: %v", err)
	}
	connect(b, onA)
	connect(network.Clients, onB)
	_, err = established.Write([]byte{1})
	check(t, err)
	check(t, accepted.SetDeadline(time.Now().Add(socketTimeout)))
	_, err = accepted.Read(make([]byte, 1))
	check(t, err)
	heal()
	connect(a, onB)
}

func dropByRate(t *testing.T, network *Network, a, b *Host) {
	// Each burst fits in the receiver's buffer.
	f := newFlow(a, b, 5)
	heal := network.Drop(Traffic{From: a, To: b, Percent: 25})
	f.send(200, 1)
	heal()
	count := f.received()
	// The mean is 150, and the limits are more than six standard deviations away.
	if count < 105 || count > 188 {
		t.Errorf("%d of 200 datagrams arrived with a loss of 25%%", count)
	}

	// With its headers, a datagram has 100 bytes. The burst passes ten, and each further second passes ten more.
	heal = network.Drop(Traffic{From: a, To: b, AboveBytesPerSecond: 1000})
	began := time.Now()
	f.send(200, 72)
	heal()
	most := 10 + int(10*time.Since(began).Seconds())
	count = f.received()
	if count < 10 || count > most {
		t.Errorf("%d of 200 datagrams arrived, want 10 to %d", count, most)
	}

	f.send(200, 72)
	count = f.received()
	if count != 200 {
		t.Errorf("%d of 200 datagrams arrived after healing", count)
	}
}
