package broker

import (
	"errors"
	"fmt"
	"sync"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/net/transport"
)

// listenerGate is the handler of the controller listener, which opens before the node knows its
// cluster. At first the gate rejects connections. It then passes them to the lobby, in which the
// voters of a new cluster find each other, and finally to the controller. It implements
// server.Handler and server.Sniffer.
type listenerGate struct {
	events event.Sink
	// mistaken is called for Raft connections that were meant for another node.
	mistaken func(*raftmeta.Mistaken)
	// mayJoin reports whether a caller may act as a node of the cluster.
	mayJoin func(acl.Caller) bool
	logins  *access.Logins
	decoder access.Decoder

	mu      sync.Mutex
	handler server.Handler // nil until the controller runs
	quorum  *quorum.Quorum
	lobby   *raftmeta.Lobby
}

// setLobby routes new connections to the lobby.
func (d *listenerGate) setLobby(l *raftmeta.Lobby) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lobby = l
}

// open routes new connections and requests to the controller.
func (d *listenerGate) open(h server.Handler, q *quorum.Quorum) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.handler, d.quorum, d.lobby = h, q, nil
}

func (d *listenerGate) targets() (server.Handler, *quorum.Quorum, *raftmeta.Lobby) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.handler, d.quorum, d.lobby
}

// errGateClosed closes a connection that arrived before the controller started. The peer retries.
var errGateClosed = errors.New("the controller is not running yet")

// Serve implements server.Handler.
func (d *listenerGate) Serve(req *server.Request) (server.Body, bool, error) {
	h, _, _ := d.targets()
	if h == nil { // the other nodes of a new cluster authenticate before the controller runs
		if body, taken, err := d.logins.Gate(d.decoder, req); taken || err != nil {
			return body, false, err
		}
		return nil, false, errGateClosed
	}
	return h.Serve(req)
}

// LimitsConcurrency implements server.Handler.
func (d *listenerGate) LimitsConcurrency(int16) bool { return false }

// Gone implements server.Handler.
func (d *listenerGate) Gone(c *server.Conn) {
	if h, _, _ := d.targets(); h != nil {
		h.Gone(c)
	}
}

// Take implements server.Sniffer. It accepts Raft connections and bootstrap queries.
func (d *listenerGate) Take(tc transport.Conn, who acl.Caller, first []byte) {
	var err error
	switch _, q, lobby := d.targets(); {
	case !d.mayJoin(who):
		_ = tc.Close()
		err = fmt.Errorf("%s from %s is not authorized to act as a node of the cluster: %w", who.Principal, who.Host, kafka.ErrClusterAuthorizationFailed)
	case q != nil:
		err = q.AcceptRaft(tc, first)
	case lobby != nil:
		err = lobby.Accept(tc, first)
	default:
		_ = tc.Close() // the peer retries
	}
	if err == nil {
		return
	}
	d.events.Emit(quorum.RaftRefused{Err: err})
	if m := new(raftmeta.Mistaken); errors.As(err, &m) {
		d.mistaken(m)
	}
}
