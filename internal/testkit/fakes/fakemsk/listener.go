package fakemsk

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Serve authenticates the clients of a listener on 127.0.0.1 until the test ends, and relays their requests
// to a broker without authentication. A session ends with its key. Serve does not support acks=0.
func (a *Account) Serve(t testing.TB, l net.Listener, broker string) {
	var running sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { a.relay(t.Context(), client, broker) })
		}
	})
}

func (a *Account) relay(ctx context.Context, client net.Conn, address string) {
	defer client.Close()
	broker, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer broker.Close()
	defer context.AfterFunc(ctx, func() { _, _ = client.Close(), broker.Close() })()
	s := session{account: a}
	for frame := readFrame(client); len(frame) >= 12; frame = readFrame(client) {
		var response []byte
		switch key := kmsg.Key(binary.BigEndian.Uint16(frame[4:])); {
		case key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate:
			response = s.respond(frame)
		case key == kmsg.ApiVersions || time.Now().Before(s.expires):
			_, _ = broker.Write(frame) // the read then fails too
			response = readFrame(broker)
		}
		if _, err := client.Write(response); err != nil || response == nil {
			return
		}
	}
}

// readFrame returns a frame with its length, or nil.
func readFrame(r io.Reader) []byte {
	size := make([]byte, 4)
	if _, err := io.ReadFull(r, size); err != nil {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(r, int64(binary.BigEndian.Uint32(size))))
	if err != nil {
		return nil
	}
	return append(size, body...)
}

type session struct {
	account   *Account
	mechanism string
	expires   time.Time
}

// respond handles a SASL request. It returns nil for a malformed one.
func (s *session) respond(frame []byte) []byte {
	r := kbin.Reader{Src: frame[4:]}
	req := kmsg.RequestForKey(r.Int16())
	req.SetVersion(r.Int16())
	out := kbin.AppendInt32(make([]byte, 4), r.Int32())
	r.NullableString()
	if req.IsFlexible() {
		kmsg.SkipTags(&r)
		out = append(out, 0)
	}
	if req.ReadFrom(r.Src) != nil {
		return nil
	}
	resp := req.ResponseKind()
	switch req := req.(type) {
	case *kmsg.SASLHandshakeRequest:
		s.mechanism = req.Mechanism
	case *kmsg.SASLAuthenticateRequest:
		s.authenticate(req.SASLAuthBytes, resp.(*kmsg.SASLAuthenticateResponse))
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out
}

func (s *session) authenticate(message []byte, resp *kmsg.SASLAuthenticateResponse) {
	_, expires, err := s.account.Verify(s.mechanism, "127.0.0.1", message)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new("Access denied: "+err.Error())
		return
	}
	s.expires, resp.SessionLifetimeMillis = expires, max(time.Until(expires).Milliseconds(), 1)
	if s.mechanism == "AWS_MSK_IAM" {
		resp.SASLAuthBytes = []byte(`{"version":"2020_10_22","request-id":"1"}`)
	}
}
