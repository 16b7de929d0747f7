package broker

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/net/transport"
)

// controllerEndpoints returns the advertised endpoints of this node's controller listener.
func (b *Broker) controllerEndpoints() []quorum.Endpoint {
	var out []quorum.Endpoint
	for i, a := range b.cfg.Settings.AdvertisedControllers {
		if i == 0 && b.expected != "" {
			host, port := splitAddr(b.expected)
			out = append(out, quorum.Endpoint{Name: a.Name, Host: host, Port: port})
			continue
		}
		host, port := splitAddr(b.controllerListens[i].ln.Addr())
		if a.Host != "" {
			host = a.Host
		}
		if a.Port != 0 && !a.Default {
			port = uint16(a.Port)
		}
		for _, v := range b.cfg.Settings.Voters {
			if i == 0 && v.ID == b.cfg.Settings.NodeID { // the address that the other nodes are configured with
				host, port = v.Host, uint16(v.Port)
			}
		}
		out = append(out, quorum.Endpoint{Name: a.Name, Host: host, Port: port})
	}
	return out
}

// splitAddr splits a listener's address into host and port.
func splitAddr(addr string) (string, uint16) {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return ap.Addr().String(), ap.Port()
	}
	colon := strings.LastIndexByte(addr, ':')
	port, _ := strconv.Atoi(addr[colon+1:])
	return addr[:max(colon, 0)], uint16(port)
}

// controllerAddresses returns the possible addresses of a node's controller listener: first the
// registered address, then the configured one. One of them is stale while the node moves to a new
// address.
func (b *Broker) controllerAddresses(node int32) []string {
	var out []string
	if c := b.holder.Load().Controller(node); c != nil && len(c.EndPoints) > 0 {
		out = append(out, config.Voter{Host: c.EndPoints[0].Host, Port: int(c.EndPoints[0].Port)}.Address())
	}
	for _, v := range b.cfg.Settings.Voters {
		if v.ID == node && !slices.Contains(out, v.Address()) {
			out = append(out, v.Address())
		}
	}
	return out
}

// knownControllers returns the controllers that this node's broker may contact. They come from the
// metadata, the configuration and the local controller's view of the quorum. The local controller
// has an in-process address.
func (b *Broker) knownControllers() []uplink.Controller {
	set := b.cfg.Settings
	known := map[int32][]string{}
	if b.quorum != nil {
		known = b.quorum.Peers()
	}
	for id := range b.holder.Load().Controllers() {
		known[id] = b.controllerAddresses(id)
	}
	for _, v := range set.Voters {
		known[v.ID] = b.controllerAddresses(v.ID)
	}
	if set.IsController {
		known[set.NodeID] = b.controllerAddresses(set.NodeID)
	}
	var out []uplink.Controller
	var reached []string
	for _, id := range slices.Sorted(maps.Keys(known)) {
		c := uplink.Controller{Node: id, Addresses: known[id]}
		reached = append(reached, c.Addresses...)
		if id == set.NodeID && set.IsController {
			c.Addresses = []string{internalAddress}
		}
		if len(c.Addresses) > 0 {
			out = append(out, c)
		}
	}
	for _, address := range set.Join {
		if !slices.Contains(reached, address) {
			out = append(out, uplink.Controller{Node: uplink.UnknownNode, Addresses: []string{address}})
		}
	}
	return out
}

// configuredControllers returns the addresses of the other controllers in the configuration.
func (b *Broker) configuredControllers() []string {
	var out []string
	for _, v := range b.cfg.Settings.Voters {
		if v.ID != b.cfg.Settings.NodeID {
			out = append(out, v.Address())
		}
	}
	return append(out, b.cfg.Settings.Join...)
}

// controllerNetwork is the network through which the broker reaches controllers. It connects to the
// local controller in process.
type controllerNetwork struct {
	transport.Network
	inside transport.Network
}

// Dial connects to an address.
func (r controllerNetwork) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	if address == internalAddress {
		return r.inside.Dial(address, timeout, stop)
	}
	return r.Network.Dial(address, timeout, stop)
}
