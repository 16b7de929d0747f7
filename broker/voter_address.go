package broker

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/net/transport"
)

// listenWhereExpected moves the controller listener to the address at which the other voters expect
// it, unless a listen address is configured. The voters would not find the node at any other
// address, and several voters that had moved would never find each other.
func (b *Broker) listenWhereExpected(store *raftmeta.Store) error {
	if !b.cfg.Settings.ControllerAnywhere {
		return nil
	}
	self := raftmeta.Peer{Node: b.cfg.Settings.NodeID, Directory: b.identity.Metadata}
	address, err := quorum.Expected(store, b.identity.ClusterID, self)
	if err != nil {
		return fmt.Errorf("metadata log: %w", err)
	}
	own := b.controllerEndpoints()[0]
	if address == "" || address == (config.Voter{Host: own.Host, Port: int(own.Port)}).Address() {
		if b.portTaken != nil {
			b.cfg.Events.Emit(*b.portTaken)
		}
		return nil
	}
	l := &b.controllerListens[0]
	_ = l.ln.Close() // it may hold the same port under another name, and it was never advertised
	ln, err := b.cfg.Network.Listen(address)
	if err != nil { // do not wrap err: the usual advice for an address in use does not apply here
		why := fmt.Sprintf("where the node cannot listen: %v", err)
		if errors.Is(err, transport.ErrInUse) {
			why = "which is in use by another process"
		}
		return fmt.Errorf("the other voters of the cluster expect node %d at %s, %s; "+
			"free that address, or move the node by starting it with --controller-listen and another address; "+
			"if the node was removed from the quorum, start it with --roles broker", self.Node, address, why)
	}
	l.ln, b.expected = b.listenSecured(l.Listener, ln), address
	b.controller.Serve(l.Name, l.ln, b.listenerGate, b.listenerGate)
	return nil
}
