package tcp

import (
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/net/transport/transporttest"
)

// portable is a Network that reads and writes as on systems other than Linux.
type portable struct{ *Network }

type portableListener struct{ transport.Listener }

func withoutStream(c transport.Conn, err error) (transport.Conn, error) {
	if socket, ok := c.(*conn); ok {
		socket.stream = socket.tcp
	}
	return c, err
}

func (n portable) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	return withoutStream(n.Network.Dial(address, timeout, stop))
}

func (n portable) Listen(address string) (transport.Listener, error) {
	l, err := n.Network.Listen(address)
	if err != nil {
		return nil, err
	}
	return portableListener{l}, nil
}

func (l portableListener) Accept() (transport.Conn, error) { return withoutStream(l.Listener.Accept()) }

func TestContractOfThePortableCalls(t *testing.T) {
	transporttest.Run(t, transporttest.Config{
		New:     func(*testing.T) transport.Network { return portable{New()} },
		Address: "127.0.0.1:0",
		Files:   func(*testing.T) (vfs.FS, string) { return memfs.New(), "/" },
	})
}

func connected(t *testing.T) (client, server *conn) {
	t.Helper()
	n := New()
	l, err := n.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := n.Dial(l.Addr(), time.Minute, nil)
	if err != nil {
		t.Fatal(err)
	}
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(a.Close(), b.Close()) })
	return a.(*conn), b.(*conn)
}

func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	client, server := connected(t)
	if err := errors.Join(server.tcp.SetLinger(0), server.Close()); err != nil {
		t.Fatal(err)
	}
	prefix := " tcp " + client.LocalAddr() + "->" + client.RemoteAddr() + ": "
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) || err.Error() != "read"+prefix+"read: connection reset by peer" {
		t.Errorf("a read after a reset: %v", err)
	}
	if _, err := client.Write([]byte("a")); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("a write after a reset: %v", err)
	}
	_ = client.Close()
	if _, err := client.Write([]byte("a")); !errors.Is(err, transport.ErrClosed) || !strings.HasPrefix(err.Error(), "write"+prefix) {
		t.Errorf("a write after Close: %v", err)
	}
}

func TestLargeWriteWaitsForRoom(t *testing.T) {
	const size = 32 << 20 // more than the sockets' buffers
	client, server := connected(t)
	go func() {
		if n, err := client.Write(make([]byte, size)); n != size || err != nil {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
		_ = client.Close()
	}()
	if n, err := io.Copy(io.Discard, server); n != size || err != nil {
		t.Errorf("read %d bytes: %v", n, err)
	}
}
