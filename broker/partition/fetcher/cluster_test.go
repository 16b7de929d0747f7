package fetcher

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

const (
	leaderID    = 3
	testWait    = 500 * time.Millisecond
	testTimeout = 30 * time.Second
	// longestBackoff is BackoffMax with the most jitter.
	longestBackoff = 1250 * time.Millisecond
)

// cluster is a running Fetcher with a manual clock and an in-process network. The test acts as the
// leader. A cluster must be created inside synctest.Test.
type cluster struct {
	t           *testing.T
	f           *Fetcher
	clk         *manual.Clock
	network     *memnet.Network
	brokerEpoch atomic.Int64
	accepted    chan *leaderConn

	mu     sync.Mutex
	events []event.Event
}

// newCluster returns a cluster in which the leader listens on the given hosts. Each host is also
// the name of its listener. The follower's inter-broker listener is "inner".
func newCluster(t *testing.T, hosts ...string) *cluster {
	c := &cluster{t: t, clk: manual.New(), accepted: make(chan *leaderConn, 100)}
	c.network = memnet.New(c.clk)
	c.brokerEpoch.Store(9)
	var err error
	if c.f, err = New(c.config()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.f.Close)
	for _, host := range hosts {
		c.listen(host)
	}
	c.register(hosts...)
	return c
}

func (c *cluster) config() Config {
	return Config{
		NodeID: 5, Clock: c.clk, Network: c.network, Entropy: manual.NewEntropy(1), Events: c, Listener: "inner",
		BrokerEpoch: c.brokerEpoch.Load, WaitMax: testWait, MinBytes: 1, PartitionBytes: 1 << 20, AnswerBytes: 10 << 20,
		BackoffMax: time.Second, Timeout: testTimeout,
	}
}

// Emit implements event.Sink.
func (c *cluster) Emit(ev event.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events = append(c.events, ev)
}

// takeEvents returns the events since the previous call.
func (c *cluster) takeEvents() (events []event.Event) {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	events, c.events = c.events, nil
	return events
}

func (c *cluster) listen(host string) {
	l, err := c.network.Listen(host + ":1")
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s := &leaderConn{t: c.t, Conn: conn, host: host, frames: make(chan []byte, 100)}
			go s.read()
			c.accepted <- s
		}
	}()
}

// register applies an image in which the leader has the given hosts. Without hosts, the leader is
// not registered.
func (c *cluster) register(hosts ...string) {
	records := []metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}}
	if len(hosts) > 0 {
		r := metarecord.NewRegisterBroker()
		r.BrokerID, r.IncarnationID[0] = leaderID, 1
		for _, host := range hosts {
			r.EndPoints = append(r.EndPoints, metarecord.BrokerEndpoint{Name: host, Host: host, Port: 1})
		}
		records = append(records, r)
	}
	img, _, err := metaimage.New("c").Apply(records, 0, 1)
	if err != nil {
		c.t.Fatal(err)
	}
	c.f.Apply(img)
	synctest.Wait()
}

func (c *cluster) move(list ...shard.Move) {
	c.f.Moved(leaderID, list)
	synctest.Wait()
}

// follow reports that a replica is ready to fetch from an offset.
func (c *cluster) follow(h *shard.Handle, offset int64) {
	c.move(shard.Move{Handle: h, Ready: true, Ask: askAt(offset)})
}

func (c *cluster) pass(d time.Duration) {
	c.clk.Advance(d)
	synctest.Wait()
}

// accept returns the only new connection, which must be to host.
func (c *cluster) accept(host string) *leaderConn {
	c.t.Helper()
	if synctest.Wait(); len(c.accepted) != 1 {
		c.t.Fatalf("%d new connections, want one to %s", len(c.accepted), host)
	}
	s := <-c.accepted
	if s.host != host {
		c.t.Fatalf("the follower connected to %s, want %s", s.host, host)
	}
	return s
}

// session accepts a connection and creates fetch session 77 on it.
func (c *cluster) session(host string) *leaderConn {
	c.t.Helper()
	s := c.accept(host)
	s.wantFetch("session 0/0")
	s.respond(encodeResponse())
	return s
}

// leaderConn is the leader's end of a connection.
type leaderConn struct {
	transport.Conn
	t       *testing.T
	host    string
	frames  chan []byte
	closed  atomic.Bool
	pending []int32 // correlation IDs of the fetches without a response
}

func (s *leaderConn) read() {
	defer s.closed.Store(true)
	for {
		var length [4]byte
		if _, err := io.ReadFull(s.Conn, length[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(length[:]))
		if _, err := io.ReadFull(s.Conn, frame); err != nil {
			return
		}
		s.frames <- frame
	}
}

// next returns the correlation ID and the rest of the next request after its client ID. The request
// must have the given API key.
func (s *leaderConn) next(key int16) (correlation int32, body []byte) {
	s.t.Helper()
	if synctest.Wait(); len(s.frames) == 0 {
		s.t.Fatalf("no request, want API key %d", key)
	}
	r := kafka.NewReader(<-s.frames)
	if got := r.Int16(); got != key {
		s.t.Fatalf("API key %d, want %d", got, key)
	}
	r.Int16() // version
	correlation = r.Int32()
	r.Take(int(r.Int16()))
	return correlation, r.Take(r.Len())
}

// wantFetch compares the next request with "session ID/EPOCH PARTITION@OFFSET... -FORGOTTEN...".
func (s *leaderConn) wantFetch(want string) {
	s.t.Helper()
	correlation, body := s.next(keyFetch)
	s.pending = append(s.pending, correlation)
	r := kmsg.FetchRequest{Version: fetchVersion}
	if err := r.ReadFrom(body[1:]); err != nil { // the header ends with its tagged fields
		s.t.Fatal(err)
	}
	got := fmt.Sprintf("session %d/%d", r.SessionID, r.SessionEpoch)
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			got += fmt.Sprintf(" %d@%d", p.Partition, p.FetchOffset)
		}
	}
	for _, topic := range r.ForgottenTopics {
		for _, p := range topic.Partitions {
			got += fmt.Sprintf(" -%d", p)
		}
	}
	if got != want {
		s.t.Fatalf("fetch %q, want %q", got, want)
	}
}

// wantIdle checks that the connection is open and has no unread request.
func (s *leaderConn) wantIdle() {
	s.t.Helper()
	if synctest.Wait(); len(s.frames) > 0 || s.closed.Load() {
		s.t.Fatalf("%d unexpected requests, closed: %t", len(s.frames), s.closed.Load())
	}
}

func (s *leaderConn) wantClosed() {
	s.t.Helper()
	if synctest.Wait(); !s.closed.Load() {
		s.t.Fatal("the follower keeps the connection open")
	}
}

// respond sends an encoded response with the correlation ID of the oldest pending fetch.
func (s *leaderConn) respond(body []byte) {
	s.t.Helper()
	s.write(append(binary.BigEndian.AppendUint32(nil, uint32(s.pending[0])), body[4:]...))
	s.pending = s.pending[1:]
}

func (s *leaderConn) write(body []byte) {
	s.t.Helper()
	if _, err := s.Write(slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body)); err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
}

// emptyResponse encodes a response without partitions.
func emptyResponse(code kafka.ErrorCode, session int32) []byte {
	return (&kmsg.FetchResponse{Version: fetchVersion, ErrorCode: int16(code), SessionID: session}).AppendTo([]byte{0, 0, 0, 1, 0})
}
