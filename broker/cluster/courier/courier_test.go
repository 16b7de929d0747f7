package courier

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// peer is a network with one broker, which responds to each request immediately.
type peer struct {
	transport.Network
	clock  *manual.Clock
	dials  atomic.Int32
	silent atomic.Int32 // this many of the first connections drop everything
}

func (p *peer) Dial(string, time.Duration, <-chan struct{}) (transport.Conn, error) {
	return &peerConn{peer: p, number: p.dials.Add(1)}, nil
}

type peerConn struct {
	transport.Conn
	peer      *peer
	number    int32
	limit     time.Duration
	responses bytes.Buffer
}

func (c *peerConn) SetWriteTimeout(time.Duration) error  { return nil }
func (c *peerConn) SetReadTimeout(d time.Duration) error { c.limit = d; return nil }
func (c *peerConn) Close() error                         { return nil }

// Write accepts one complete version 0 request.
func (c *peerConn) Write(frame []byte) (int, error) {
	key, correlation := int16(binary.BigEndian.Uint16(frame[4:])), frame[8:12]
	response := kmsg.ResponseForKey(key).AppendTo(bytes.Clone(correlation))
	c.responses.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...))
	return len(frame), nil
}

func (c *peerConn) Read(b []byte) (int, error) {
	if c.number <= c.peer.silent.Load() {
		c.peer.clock.Advance(c.limit)
		return 0, transport.ErrTimeout
	}
	return c.responses.Read(b)
}

// imageOf returns the metadata of a cluster that has broker 2.
func imageOf(t *testing.T, fenced bool) *metaimage.Image {
	b := metarecord.NewRegisterBroker()
	b.BrokerID, b.Fenced, b.EndPoints = 2, fenced, []metarecord.BrokerEndpoint{{Name: "IN", Host: "two", Port: 9092}}
	image, _, err := metaimage.New("cluster").Apply([]metarecord.Record{b}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// An idle connection that the network has dropped delays a request by one second, but the request
// still succeeds. A working connection is reused.
func TestSilentConnection(t *testing.T) {
	image := imageOf(t, false)
	p := &peer{clock: manual.New()}
	c := New(Config{NodeID: 1, Network: p, Clock: p.clock, Listener: "IN", Timeout: 30 * time.Second, Image: func() *metaimage.Image { return image }})
	defer c.Close()
	sendAfterAPause := func(wantDials int32, wantTime time.Duration) {
		t.Helper()
		p.clock.Advance(idleTrusted + 1)
		began, done := p.clock.Mono(), make(chan kmsg.Response, 1)
		c.Send(2, kmsg.NewPtrWriteTxnMarkersRequest(), func(resp kmsg.Response) { done <- resp })
		resp := <-done
		if took := p.clock.Mono().Sub(began); resp == nil || took != wantTime || p.dials.Load() != wantDials {
			t.Fatalf("response %v after %s and %d connections, want one after %s and %d", resp, took, p.dials.Load(), wantTime, wantDials)
		}
	}
	sendAfterAPause(1, 0)
	sendAfterAPause(1, 0)
	p.silent.Store(1)
	sendAfterAPause(2, dialTimeout)
}

// A request to a broker that never responds fails as soon as that broker is fenced.
func TestFencedBrokerEndsItsRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, serving := memnet.New(sysclock.New()), imageOf(t, false)
		silent, err := network.Listen("two:9092")
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		c := New(Config{NodeID: 1, Network: network, Listener: "IN", Timeout: time.Hour, Image: func() *metaimage.Image { return serving }})
		defer c.Close()
		c.Apply(serving)
		done := make(chan kmsg.Response, 1)
		c.Send(2, kmsg.NewPtrWriteTxnMarkersRequest(), func(resp kmsg.Response) { done <- resp })
		conn, err := silent.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		for _, fenced := range []bool{false, true} {
			synctest.Wait()
			c.Apply(imageOf(t, fenced))
			if synctest.Wait(); (len(done) == 1) != fenced {
				t.Fatalf("fenced=%t: %d requests have ended", fenced, len(done))
			}
		}

		// A paused broker still accepts connections.
		<-done
		serving = imageOf(t, true)
		c.Send(2, kmsg.NewPtrWriteTxnMarkersRequest(), func(resp kmsg.Response) { done <- resp })
		synctest.Wait()
		if len(done) == 0 {
			t.Error("a later request waits for the fenced broker")
		}
	})
}

func TestBrokerIsSilentWhileAResponseIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, image, now := memnet.New(sysclock.New()), imageOf(t, false), manual.New()
		listener, err := network.Listen("two:9092")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		c := New(Config{NodeID: 1, Network: network, Clock: now, Listener: "IN", Timeout: time.Hour, Image: func() *metaimage.Image { return image }})
		defer c.Close()
		want := func(when string, brokers ...int32) {
			t.Helper()
			synctest.Wait()
			got := c.Silent()
			if !slices.Equal(got, brokers) {
				t.Errorf("%s: the silent brokers are %v, want %v", when, got, brokers)
			}
		}
		for range 2 {
			c.Send(2, kmsg.NewPtrAddPartitionsToTxnRequest(), func(kmsg.Response) {})
		}
		want("after the requests")
		now.Advance(overdueAfter + 1)
		want("after a second", 2)
		c.Abort(2)
		want("after the requests have ended")
	})
}
