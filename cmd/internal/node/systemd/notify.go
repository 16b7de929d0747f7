package systemd

import (
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

const (
	socketVariable = "NOTIFY_SOCKET"
	// sendTimeout limits the wait for a service manager that does not read its socket.
	sendTimeout = 5 * time.Second
	// The time between two readiness checks grows from pollMin to pollMax, because a check reads all partitions.
	pollMin = 50 * time.Millisecond
	pollMax = time.Second
	// statusBytesMax keeps a message below systemd's limit of 4,096 bytes.
	statusBytesMax = 1000
)

// Notifier sends the messages of sd_notify(3). It is safe for concurrent use. The methods of a nil
// Notifier do nothing.
type Notifier struct {
	socket string
	logger *slog.Logger

	mu       sync.Mutex
	last     string // the last message that was sent
	failed   bool   // a failure has been logged
	stopping bool
}

// NewNotifier returns nil unless a service manager expects notifications. It removes the variable that
// names the socket, so that child processes do not inherit it.
func NewNotifier(logger *slog.Logger) *Notifier {
	socket := os.Getenv(socketVariable)
	if socket == "" {
		return nil
	}
	_ = os.Unsetenv(socketVariable) // the name is valid
	return &Notifier{socket: socket, logger: logger}
}

// Progress is the state of a starting node.
type Progress struct {
	// Pending is the reason why the node has not caught up, or nil.
	Pending error
	// Forming is set while a node without a cluster waits for the other controllers.
	Forming bool
}

// FollowStart reports the node's progress until the node has caught up, or until stop is closed.
//
// A node that is forming its cluster counts as started. Otherwise "systemctl start" would block on the
// first host, and a script would never start the other hosts.
func (n *Notifier) FollowStart(c clock.Clock, stop <-chan struct{}, progress func() Progress) {
	for pause := pollMin; n != nil; pause = retry.Between(pollMin, pollMax).Next(pause) {
		switch p := progress(); {
		case p.Pending == nil:
			if n.send("READY=1\n", "running") {
				return
			}
		case p.Forming:
			n.send("READY=1\n", p.Pending.Error())
		default:
			n.send("", p.Pending.Error())
		}
		if !c.Sleep(pause, stop) {
			return
		}
	}
}

// Stopping reports that the node is shutting down. No other message follows.
func (n *Notifier) Stopping() {
	if n != nil {
		n.send(stoppingField, "stopping")
	}
}

const stoppingField = "STOPPING=1\n"

// send sends a message unless it repeats the last one. It returns false if the caller must try again.
func (n *Notifier) send(fields, status string) bool {
	status = strings.Join(strings.Fields(status), " ") // a line break would start another field
	message := fields + "STATUS=" + strings.ToValidUTF8(status[:min(len(status), statusBytesMax)], "")
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopping || message == n.last {
		return true
	}
	n.stopping = fields == stoppingField
	err := n.write(message)
	if err == nil {
		n.last = message
	} else if !n.failed {
		n.failed = true
		n.logger.Warn("cannot notify the service manager", "socket", n.socket, "error", err)
	}
	return err == nil
}

func (n *Notifier) write(message string) error {
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: n.socket}) // a leading @ selects the abstract namespace
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(sendTimeout)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(message))
	return err
}
