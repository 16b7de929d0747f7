package matrix

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// frameBytesMax limits a request or a response.
	frameBytesMax = 64 << 20
	// inFlightMax limits the requests of a connection that await their responses.
	inFlightMax = 64
)

// errResponseLost makes the proxy close a connection instead of forwarding a response.
var errResponseLost = errors.New("the response is lost")

// proxy forwards the connections of clients to the brokers, and reports each fetch to the observer of its client
// ID. It passes the responses for a producer through the tap of its client ID. It replaces the brokers' ports in
// responses, so that clients connect only to the proxy.
type proxy struct {
	t         testing.TB
	bootstrap string
	ports     map[int32]int32 // by broker ID
	observers sync.Map        // *observer by client ID
	taps      sync.Map        // *tap by client ID
	outages   atomic.Bool     // set if a broker may be down
	running   sync.WaitGroup
}

// observer receives the fetches of one consumer.
type observer struct {
	requests chan *kmsg.FetchRequest
	done     chan struct{}

	mu        sync.Mutex
	exchanges []exchange
}

// exchange is a request and, for a fetch, its response.
type exchange struct {
	request  kmsg.Request
	observer *observer // nil unless the request is an observed fetch
	response *kmsg.FetchResponse
	tap      *tap // nil unless the request comes from a tapped producer
}

// startProxy runs a proxy until the test ends. addresses has the addresses of the brokers 1, 2 and so on.
func startProxy(t testing.TB, addresses ...string) *proxy {
	t.Helper()
	p := &proxy{t: t, ports: map[int32]int32{}}
	t.Cleanup(p.running.Wait)
	var listeners []net.Listener
	for i := range addresses {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		listeners = append(listeners, listener)
		p.ports[int32(i+1)] = int32(listener.Addr().(*net.TCPAddr).Port)
	}
	p.bootstrap = listeners[0].Addr().String()
	for i, listener := range listeners {
		p.running.Go(func() { p.accept(listener, int32(i+1), addresses[i]) })
	}
	return p
}

// observe reports the fetches of a client ID until stop is called.
func (p *proxy) observe(clientID string) (o *observer, stop func()) {
	o = &observer{requests: make(chan *kmsg.FetchRequest), done: make(chan struct{})}
	p.observers.Store(clientID, o)
	return o, sync.OnceFunc(func() {
		p.observers.Delete(clientID)
		close(o.done)
	})
}

func (p *proxy) accept(listener net.Listener, id int32, address string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		broker, err := net.Dial("tcp", address)
		if err != nil {
			if !p.outages.Load() {
				p.t.Errorf("proxy: %v", err)
			}
			client.Close()
			continue
		}
		pending := make(chan exchange, inFlightMax)
		p.running.Go(func() {
			defer broker.Close()
			defer close(pending)
			p.forwardRequests(client, broker, pending)
		})
		p.running.Go(func() {
			defer client.Close()
			p.forwardResponses(id, broker, client, pending)
		})
	}
}

func (p *proxy) forwardRequests(client, broker net.Conn, pending chan<- exchange) {
	for {
		frame, err := readFrame(client)
		if err != nil {
			return
		}
		next, err := p.parseRequest(frame)
		if err != nil {
			p.t.Errorf("proxy: %v", err)
			return
		}
		if next.observer != nil {
			select {
			case next.observer.requests <- next.request.(*kmsg.FetchRequest):
			case <-next.observer.done:
			}
		}
		if next.tap != nil {
			next.tap.observeRequest(next.request)
		}
		pending <- next
		err = writeFrame(broker, frame)
		if err != nil {
			return
		}
	}
}

// parseRequest decodes the header of a request, and the body of an observed or tapped request.
func (p *proxy) parseRequest(frame []byte) (exchange, error) {
	header := kbin.Reader{Src: frame}
	request := kmsg.RequestForKey(header.Int16())
	if request == nil {
		return exchange{}, errors.New("a request has an unknown API key")
	}
	request.SetVersion(header.Int16())
	header.Int32() // the correlation ID
	clientID := header.NullableString()
	e := exchange{request: request}
	if clientID == nil {
		return e, nil
	}
	o, observed := p.observers.Load(*clientID)
	if observed && request.Key() == kmsg.Fetch.Int16() {
		e.observer = o.(*observer)
	}
	found, tapped := p.taps.Load(*clientID)
	if tapped && tappedKey(kmsg.Key(request.Key())) {
		e.tap = found.(*tap)
	}
	if e.observer == nil && e.tap == nil {
		return e, nil
	}
	if request.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	return e, request.ReadFrom(header.Src)
}

func (p *proxy) forwardResponses(id int32, broker, client net.Conn, pending <-chan exchange) {
	for {
		frame, err := readFrame(broker)
		if err != nil {
			return
		}
		frame, err = p.handleResponse(id, <-pending, frame)
		if errors.Is(err, errResponseLost) {
			return
		}
		if err != nil {
			p.t.Errorf("proxy: %v", err)
			return
		}
		err = writeFrame(client, frame)
		if err != nil {
			return
		}
	}
}

// handleResponse returns the frame for the client.
func (p *proxy) handleResponse(id int32, e exchange, frame []byte) ([]byte, error) {
	key := kmsg.Key(e.request.Key())
	if e.observer == nil && e.tap == nil && key != kmsg.Metadata && key != kmsg.FindCoordinator {
		return frame, nil
	}
	response := e.request.ResponseKind()
	body := kbin.Reader{Src: frame}
	body.Int32() // the correlation ID
	if response.IsFlexible() {
		kmsg.SkipTags(&body)
	}
	err := response.ReadFrom(body.Src)
	if err != nil {
		return nil, fmt.Errorf("decode the response to %s: %w", key.Name(), err)
	}
	if e.tap != nil && !e.tap.pass(id, e.request, response) {
		return nil, errResponseLost
	}
	switch r := response.(type) {
	case *kmsg.ProduceResponse:
		for i, b := range r.Brokers {
			r.Brokers[i].Port = p.ports[b.NodeID]
		}
	case *kmsg.FetchResponse:
		e.response = r
		e.observer.mu.Lock()
		defer e.observer.mu.Unlock()
		e.observer.exchanges = append(e.observer.exchanges, e)
		return frame, nil
	case *kmsg.MetadataResponse:
		for i, b := range r.Brokers {
			r.Brokers[i].Port = p.ports[b.NodeID]
		}
	case *kmsg.FindCoordinatorResponse:
		r.Port = p.ports[r.NodeID]
		for i, c := range r.Coordinators {
			r.Coordinators[i].Port = p.ports[c.NodeID]
		}
	}
	headerBytes := len(frame) - len(body.Src)
	return response.AppendTo(frame[:headerBytes:headerBytes]), nil
}

func readFrame(conn net.Conn) ([]byte, error) {
	var size uint32
	err := binary.Read(conn, binary.BigEndian, &size)
	if err != nil {
		return nil, err
	}
	if size > frameBytesMax {
		return nil, fmt.Errorf("a frame has %d bytes", size)
	}
	frame := make([]byte, size)
	_, err = io.ReadFull(conn, frame)
	return frame, err
}

func writeFrame(conn net.Conn, frame []byte) error {
	buffers := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame}
	_, err := buffers.WriteTo(conn)
	return err
}

// describe lists the batches of the last responses to fetches from offsets up to last.
func (o *observer) describe(last int64) string {
	const responsesMax = 3
	o.mu.Lock()
	defer o.mu.Unlock()
	var lines []string
	for _, e := range o.exchanges {
		offset, named := fetchOffset(e.request.(*kmsg.FetchRequest))
		if !named || offset > last || len(e.response.Topics) == 0 {
			continue
		}
		p := e.response.Topics[0].Partitions[0]
		line := fmt.Sprintf("\n  fetch at %d: error %d, aborted", offset, p.ErrorCode)
		for _, a := range p.AbortedTransactions {
			line += fmt.Sprintf(" p%d@%d", a.ProducerID, a.FirstOffset)
		}
		lines = append(lines, line+", batches"+describeBatches(p.RecordBatches))
	}
	return strings.Join(lines[max(0, len(lines)-responsesMax):], "")
}

// fetchOffset returns the offset of a fetch. A fetch in a session does not name an unchanged offset.
func fetchOffset(r *kmsg.FetchRequest) (offset int64, named bool) {
	if len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0 {
		return 0, false
	}
	return r.Topics[0].Partitions[0].FetchOffset, true
}

// describeBatches returns the offsets, the record count, the producer and the attributes of each batch.
func describeBatches(b []byte) string {
	const lengthEnd = 12
	var text strings.Builder
	for len(b) > 0 {
		var batch kmsg.RecordBatch
		err := batch.ReadFrom(b)
		if err != nil {
			fmt.Fprintf(&text, " and %d bytes of another", len(b))
			break
		}
		last := batch.FirstOffset + int64(batch.LastOffsetDelta)
		fmt.Fprintf(&text, " [%d-%d n%d p%d %#x]", batch.FirstOffset, last, batch.NumRecords, batch.ProducerID, batch.Attributes)
		b = b[lengthEnd+batch.Length:]
	}
	return text.String()
}
