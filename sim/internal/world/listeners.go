package world

import "github.com/moldau/moldau/net/transport"

// network is the network of a process. It traces when the process stops accepting clients.
type network struct {
	transport.Network
	node    *Node
	process *process
}

// Listen implements transport.Network.
func (n network) Listen(address string) (transport.Listener, error) {
	l, err := n.Network.Listen(address)
	if err != nil || address != n.node.Address() {
		return l, err
	}
	return clientListener{l, n}, nil
}

type clientListener struct {
	transport.Listener
	network network
}

// Close implements transport.Listener.
func (l clientListener) Close() error {
	if n := l.network; n.process.fence.Alive() {
		n.node.world.Trace(n.node.Host, "client-listener-closed")
	}
	return l.Listener.Close()
}
