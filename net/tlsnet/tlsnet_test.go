package tlsnet

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// measuredConn records the largest write, which a stalled peer would make the sender hold.
type measuredConn struct {
	transport.Conn
	largest int
}

func (c *measuredConn) Write(p []byte) (int, error) {
	c.largest = max(c.largest, len(p))
	return c.Conn.Write(p)
}

func TestChunksShrinkWhenTheirMemoryIsInUse(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	data := make([]byte, 3*chunkBytes+7)
	_, _ = rand.Read(data) // never fails
	file, err := memfs.New().Create("f")
	if err == nil {
		_, err = file.WriteAt(data, 0)
	}
	network := memnet.New(sysclock.New())
	listener, listenErr := network.Listen("node:1")
	if errors.Join(err, listenErr) != nil {
		t.Fatal(err, listenErr)
	}
	defer listener.Close()
	layer := New(2 * chunkBytes)
	send := func() (largest int) {
		received := make(chan []byte)
		go func() {
			dialed, _ := network.Dial("node:1", 0, nil)
			client := New(0).Client(dialed, &tls.Config{InsecureSkipVerify: true})
			_, _ = client.Handshake(time.Minute) // the server reports a failure
			got, _ := io.ReadAll(client)         // the sender closes the connection without an alert
			received <- got
		}()
		accepted, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		raw := &measuredConn{Conn: accepted}
		server := layer.Server(raw, &tls.Config{Certificates: certified.TLS.Certificates})
		_, err = server.Handshake(time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		_, writeErr := server.Write(data)
		_, fileErr := server.SendFile(file, 1, int64(len(data)))
		_ = server.Close()
		if got := <-received; !bytes.Equal(got, append(bytes.Clone(data), data[1:]...)) {
			t.Errorf("got %d bytes: %v", len(got), writeErr)
		}
		if !errors.Is(fileErr, transport.ErrShortFile) {
			t.Errorf("a short file: %v", fileErr)
		}
		return raw.largest
	}
	stalled := layer.chunkFor(chunkBytes)
	if largest := send(); largest > 2*smallChunkBytes {
		t.Errorf("without memory, a write had %d bytes", largest)
	}
	layer.sent(stalled)
	for range 2 {
		if largest := send(); largest < chunkBytes {
			t.Errorf("with memory, the largest write had %d bytes", largest)
		}
	}
}

// sink discards writes once the handshake is complete.
type sink struct {
	transport.Conn
	discards bool
	writes   int
}

func (s *sink) Write(p []byte) (int, error) {
	if !s.discards {
		return s.Conn.Write(p)
	}
	s.writes++
	return len(p), nil
}

func TestAWriteIsOneCallAndKeepsNoMemory(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	network := memnet.New(sysclock.New())
	listener, err := network.Listen("node:1")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		dialed, _ := network.Dial("node:1", 0, nil)
		client := New(0).Client(dialed, &tls.Config{InsecureSkipVerify: true})
		_, _ = client.Handshake(time.Minute) // the server reports a failure
	}()
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	raw := &sink{Conn: accepted}
	config := &tls.Config{Certificates: certified.TLS.Certificates, DynamicRecordSizingDisabled: true}
	server := New(1<<20).Server(raw, config)
	defer server.Close()
	if _, err := server.Handshake(time.Minute); err != nil {
		t.Fatal(err)
	}
	raw.discards = true
	for _, size := range []int{100, recordBytes, recordBytes + 1, chunkBytes} {
		raw.writes = 0
		if _, err := server.Write(make([]byte, size)); err != nil || raw.writes != 1 || server.raw.gathered != nil {
			t.Errorf("%d bytes: %d calls, %d bytes kept, %v", size, raw.writes, cap(server.raw.gathered), err)
		}
	}
}
