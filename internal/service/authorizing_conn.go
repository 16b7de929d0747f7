package service

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// filteredBytesMax is the maximum size of a response that has to be filtered for a caller.
const filteredBytesMax = 64 << 20

// authorizingConn is a broker connection that uses the service's credentials on behalf of a caller
// that the cluster cannot authenticate. If the ACLs deny a request to the caller, the request is
// not sent: it fails, or it receives a locally generated response. Entries that the caller may not
// see are removed from list responses.
//
//	caller's client ──► Write: authorize ──► broker
//	                ◄── Read: filter lists ◄──
//
// Request types that requirements does not cover are rejected.
type authorizingConn struct {
	net.Conn
	caller *Caller
	life   context.Context

	mu      sync.Mutex
	pending []pendingRequest // requests that await a response, in order

	rest []byte // unread bytes of a filtered response or of a header
	left int    // remaining bytes of a response that passes through unchanged
}

// pendingRequest is a request whose response the client has not read yet.
type pendingRequest struct {
	req      kmsg.Request  // set if the response must be filtered
	response kmsg.Response // set if the request was not sent and has a local response
	id       int32
}

// Write authorizes and sends one request. It relies on the client writing each request in a single
// call.
func (d *authorizingConn) Write(b []byte) (int, error) {
	r := kbin.Reader{Src: b}
	size, key, version, id := r.Int32(), r.Int16(), r.Int16(), r.Int32()
	if !r.Ok() || int(size) != len(b)-4 {
		return 0, errors.New("the write does not contain exactly one request")
	}
	switch kmsg.Key(key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		d.expect(pendingRequest{})
		return d.Conn.Write(b)
	}
	req := kmsg.RequestForKey(key)
	if req == nil {
		return 0, fmt.Errorf("requests with API key %d cannot be sent on behalf of a caller", key)
	}
	r.NullableString() // client ID
	req.SetVersion(version)
	if req.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := req.ReadFrom(r.Src); err != nil || !r.Ok() {
		return 0, errors.Join(errors.New("malformed request"), err)
	}
	rules, err := d.caller.rules.rules(d.life)
	if err != nil {
		return 0, err
	}
	requirements, err := d.requirements(req)
	if err != nil {
		return 0, err
	}
	authorizer := authorizer{rules, d.caller.who}
	for _, n := range requirements {
		if authorizer.allows(n) {
			continue
		}
		if p, ok := req.(*kmsg.ProduceRequest); ok { // the client would retry indefinitely after a connection error
			d.expect(pendingRequest{response: deniedProduceResponse(p, requirements, &authorizer), id: id})
			return len(b), nil
		}
		return 0, &denied{d.caller.who.Principal, n.op, n.on, n.name}
	}
	switch r := req.(type) {
	case *kmsg.MetadataRequest, *kmsg.ListGroupsRequest, *kmsg.OffsetFetchRequest,
		*kmsg.DescribeShareGroupOffsetsRequest:
		d.expect(pendingRequest{req: req})
	case *kmsg.ProduceRequest:
		if r.Acks != 0 { // acks=0 has no response
			d.expect(pendingRequest{})
		}
	default:
		d.expect(pendingRequest{})
	}
	return d.Conn.Write(b)
}

func (d *authorizingConn) expect(s pendingRequest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending = append(d.pending, s)
}

func (d *authorizingConn) Read(p []byte) (n int, err error) {
	if len(d.rest) == 0 && d.left == 0 {
		if err := d.next(); err != nil {
			return 0, err
		}
	}
	if len(d.rest) > 0 {
		n = copy(p, d.rest)
		d.rest = d.rest[n:]
		return n, nil
	}
	n, err = d.Conn.Read(p[:min(len(p), d.left)])
	d.left -= n
	return n, err
}

// next prepares the next response for reading.
func (d *authorizingConn) next() error {
	var of pendingRequest
	d.mu.Lock()
	if len(d.pending) > 0 {
		of, d.pending = d.pending[0], d.pending[1:]
	}
	d.mu.Unlock()
	header := make([]byte, 8)
	if of.response != nil {
		binary.BigEndian.PutUint32(header[4:], uint32(of.id))
		d.begin(header, of.response)
		return nil
	}
	if n, err := io.ReadFull(d.Conn, header); err != nil {
		if d.rest = header[:n]; n > 0 {
			return nil // the client's next read reports the error
		}
		return err
	}
	size := int(binary.BigEndian.Uint32(header))
	if of.req == nil || size < 4 {
		d.rest, d.left = header, max(size-4, 0)
		return nil
	}
	if size > filteredBytesMax {
		return fmt.Errorf("a response of %d bytes is too large to filter", size)
	}
	body, err := io.ReadAll(io.LimitReader(d.Conn, int64(size-4)))
	if err != nil || len(body) < size-4 {
		return errors.Join(io.ErrUnexpectedEOF, err)
	}
	resp, r := of.req.ResponseKind(), kbin.Reader{Src: body}
	if resp.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := resp.ReadFrom(r.Src); err != nil {
		return fmt.Errorf("cannot decode the response: %w", err)
	}
	rules, err := d.caller.rules.rules(d.life)
	if err != nil {
		return err
	}
	if offsets, ok := resp.(*kmsg.OffsetFetchResponse); ok {
		if err := d.filterOffsets(offsets, rules); err != nil {
			return err
		}
	}
	filter(of.req, resp, &authorizer{rules, d.caller.who})
	d.begin(header, resp)
	return nil
}

// begin encodes a response for the client to read: length, correlation ID, empty tags and body.
func (d *authorizingConn) begin(header []byte, resp kmsg.Response) {
	if resp.IsFlexible() {
		header = append(header, 0)
	}
	d.rest = resp.AppendTo(header)
	binary.BigEndian.PutUint32(d.rest, uint32(len(d.rest)-4))
}
