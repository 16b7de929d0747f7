package simtest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/net/transport"
)

const (
	// frameBytesMax is the maximum size of a request or a response.
	frameBytesMax = 256 << 20
	// inFlightMax is the maximum number of requests on one connection that await a response.
	inFlightMax = 256
	// emptyFetchDelay is the virtual time that an empty fetch takes if the broker responds immediately.
	emptyFetchDelay = 10 * time.Millisecond
)

// exchange is a client's request to a broker, and later its response.
type exchange struct {
	node     *node
	clientID string
	sent     time.Time    // when the client sent the request
	request  kmsg.Request // nil for the APIs that no incident inspects
	frame    []byte       // the response; nil until it arrives
}

// interceptor sees a message, and reports whether to forward it. It may block.
type interceptor func(exchange) bool

// relay forwards the messages between a client and a broker until either closes the connection.
// Incidents see every message, and can delay it or close the connection instead.
func (c *Cluster) relay(client net.Conn, upstream transport.Conn, n *node, intercept interceptor) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	inFlight := make(chan exchange, inFlightMax)
	for _, forward := range []func(){
		func() { c.forwardRequests(ctx, client, upstream, n, inFlight, intercept) },
		func() { c.forwardResponses(ctx, client, upstream, inFlight, intercept) },
	} {
		c.wg.Go(func() { // the caller is in wg too, so Close is still waiting
			defer cancel()
			forward()
		})
	}
	<-ctx.Done()
	_, _ = client.Close(), upstream.Close() // this only ends the two loops
}

func (c *Cluster) forwardRequests(
	ctx context.Context, client io.Reader, upstream io.Writer, n *node, inFlight chan<- exchange, intercept interceptor,
) {
	for {
		frame, err := readFrame(client)
		if err != nil {
			return
		}
		x := exchange{node: n, sent: time.Now()}
		x.clientID, x.request = decodeRequest(frame)
		if !intercept(x) {
			return
		}
		if produce, ok := x.request.(*kmsg.ProduceRequest); !ok || produce.Acks != 0 {
			select {
			case inFlight <- x:
			case <-ctx.Done():
				return
			}
		}
		if _, err := upstream.Write(frame); err != nil {
			return
		}
	}
}

func (c *Cluster) forwardResponses(
	ctx context.Context, client io.Writer, upstream io.Reader, inFlight <-chan exchange, intercept interceptor,
) {
	for {
		frame, err := readFrame(upstream)
		if err != nil {
			return
		}
		var x exchange
		select {
		case x = <-inFlight: // responses have the order of their requests
		case <-ctx.Done():
			return
		}
		if x.frame = frame; x.isBusyPoll() && c.sleep(emptyFetchDelay) != nil {
			return
		}
		if !intercept(x) {
			return
		}
		if _, err := client.Write(frame); err != nil {
			return
		}
	}
}

// isBusyPoll reports whether x is a fetch that returned no records and took no time, which is
// possible only in virtual time. A consumer repeats such a fetch immediately, so the virtual clock
// would never advance. kafka-go does this if its MaxWait is one second.
func (x *exchange) isBusyPoll() bool {
	if _, ok := x.request.(*kmsg.FetchRequest); !ok || time.Since(x.sent) > 0 {
		return false
	}
	response, ok := x.response().(*kmsg.FetchResponse)
	if !ok {
		return false
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if len(p.RecordBatches) > 0 {
				return false
			}
		}
	}
	return true
}

// readFrame reads a message, including its length prefix.
func readFrame(r io.Reader) ([]byte, error) {
	var frame bytes.Buffer // grows with the data, so a wrong length allocates nothing
	if _, err := io.CopyN(&frame, r, 4); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(frame.Bytes())
	if size > frameBytesMax {
		return nil, fmt.Errorf("a message of %d bytes exceeds the limit of %d", size, frameBytesMax)
	}
	_, err := io.CopyN(&frame, r, int64(size))
	return frame.Bytes(), err
}

// decodeRequest returns the client ID of a request. It also returns the request if an incident may
// inspect it. The broker rejects a malformed request, so decodeRequest reports no errors.
func decodeRequest(frame []byte) (clientID string, request kmsg.Request) {
	r := kbin.Reader{Src: frame[4:]}
	key, version, _ := r.Int16(), r.Int16(), r.Int32()
	if id := r.NullableString(); id != nil {
		clientID = *id
	}
	switch kmsg.Key(key) {
	case kmsg.Produce, kmsg.Fetch, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat:
	case kmsg.ShareFetch:
	default:
		return clientID, nil
	}
	request = kmsg.RequestForKey(key)
	if request.SetVersion(version); request.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if !r.Ok() || request.ReadFrom(r.Src) != nil {
		return clientID, nil
	}
	return clientID, request
}

// decodeResponse decodes the response to a request.
func decodeResponse(request kmsg.Request, frame []byte) (kmsg.Response, error) {
	r := kbin.Reader{Src: frame[4:]}
	r.Int32() // the correlation ID
	response := request.ResponseKind()
	if response.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := r.Complete(); err != nil {
		return nil, err
	}
	return response, response.ReadFrom(r.Src)
}

// response returns the decoded response, or nil if there is none to inspect.
func (x *exchange) response() kmsg.Response {
	if x.request == nil || x.frame == nil {
		return nil
	}
	response, err := decodeResponse(x.request, x.frame)
	if err != nil {
		return nil
	}
	return response
}
