package peer

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// silence is how long the test waits to confirm that nothing arrives. Packets that are not dropped
// arrive immediately.
const silence = 300 * time.Millisecond

// While packets are dropped, the process neither sends nor receives data. The connection is not
// reset, and all data arrives afterwards.
func TestDropper(t *testing.T) {
	d, err := NewDropper(1)
	if err != nil {
		peer.LeaveOut(t, "a kernel that drops packets for this process, as few containers have", err.Error())
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	under, err := d.Under(0)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	// The process sends its standard input and prints what it receives.
	command := append(under, "bash", "-c", `exec 3<>/dev/tcp/127.0.0.1/$0; cat <&3 & cat >&3; wait`, port)
	cmd := exec.Command(command[0], command[1:]...)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(d.Heal(), in.Close(), conn.Close(), cmd.Wait(), d.Close()); err != nil {
			t.Error(err)
		}
	}()

	if err := d.Drop(0); err != nil {
		t.Fatal(err)
	}
	ways := []struct {
		name string
		from io.Writer
		to   interface {
			io.Reader
			SetReadDeadline(time.Time) error
		}
	}{{"from the process", in, conn}, {"to the process", conn, out.(*os.File)}}
	for _, way := range ways {
		if _, err := io.WriteString(way.from, way.name); err != nil {
			t.Fatal(err)
		}
		if err := way.to.SetReadDeadline(time.Now().Add(silence)); err != nil {
			t.Fatal(err)
		}
		if n, err := way.to.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%s: want silence, not %d bytes and %v", way.name, n, err)
		}
	}
	if err := d.Heal(); err != nil {
		t.Fatal(err)
	}
	for _, way := range ways {
		got := make([]byte, len(way.name))
		if err := way.to.SetReadDeadline(time.Time{}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(way.to, got); err != nil || string(got) != way.name {
			t.Errorf("%s, healed: %q, %v", way.name, got, err)
		}
	}
}
