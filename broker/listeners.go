package broker

import (
	"errors"
	"fmt"
	"math"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/net/transport"
)

const (
	// internalListener is the name of the in-process controller listener, which is trusted. The
	// names of configured listeners are in upper case, so they never equal this name.
	internalListener = "in-process"
	// internalAddress is the address of the in-process controller listener.
	internalAddress = "controller:1"
)

// listen binds all listeners first, so that an address in use is detected before anything on disk
// changes.
func (b *Broker) listen() error {
	for _, l := range b.cfg.Settings.Listeners {
		ln, err := b.cfg.Network.Listen(l.Address())
		if l.Default && errors.Is(err, transport.ErrInUse) {
			free := l
			free.Port = 0
			if ln, err = b.cfg.Network.Listen(free.Address()); err == nil {
				b.portTaken = &DefaultPortTaken{Listener: l.Name, Taken: l.Address(), Address: ln.Addr()}
			}
		}
		if err != nil {
			return fmt.Errorf("listener %s: listen on %s: %w", l.Name, l.Address(), err)
		}
		bound := boundListener{Listener: l, ln: b.listenSecured(l, ln)}
		if l.Controller {
			b.controllerListens = append(b.controllerListens, bound)
		} else {
			b.clientListens = append(b.clientListens, bound)
		}
	}
	return nil
}

// startController opens the controller listener, on the network and in process. The controller is
// attached to the listener once the node knows its cluster.
func (b *Broker) startController() error {
	cfg := b.serverConfig(controllerMemoryBytes)
	cfg.Protected, cfg.Trusted = internalListener, internalListener
	if files := b.cfg.OpenFiles; files > 0 {
		limits := server.Limits{Node: files * controllerFilesShare / filesShares, Listener: math.MaxInt32, Host: math.MaxInt32}
		cfg.Limits = func(string, string) server.Limits { return limits }
	}
	b.controller = server.New(cfg)
	inside, err := b.internal.Listen(internalAddress)
	if err != nil {
		return fmt.Errorf("in-process controller listener: %w", err)
	}
	b.controller.Serve(internalListener, inside, b.listenerGate, nil)
	for _, l := range b.controllerListens {
		b.controller.Serve(l.Name, l.ln, b.listenerGate, b.listenerGate)
	}
	return nil
}

// controllerMemoryBytes is the memory budget for controller requests. It is separate from the
// clients' budget, so brokers can reach a controller however much memory clients hold.
const controllerMemoryBytes = 16 << 20

// serverConfig returns the configuration of a server whose requests share memoryBytes.
func (b *Broker) serverConfig(memoryBytes int64) server.Config {
	set := b.cfg.Settings
	return server.Config{
		Clock: b.cfg.Clock, Events: b.cfg.Events, Budget: server.NewBudget(b.cfg.Clock, memoryBytes),
		MaxFrameBytes: set.SocketRequestMaxBytes, IdleTimeout: set.ConnectionsMaxIdle,
		Turns: max(b.cfg.Shards/2, 1), Unproven: b.logins.Wants, Life: b.life,
	}
}

// connectionLimits returns the limits of a client listener according to the applied image.
func (b *Broker) connectionLimits(listener, host string) server.Limits {
	img := b.manager.Load().Image()
	layers := b.layers(img, "")
	limits := config.ResolveConnectionLimits(layers)
	at := config.ResolveListenerLimits(layers, b.cfg.Settings.Listener(listener), listener)
	if b.cfg.OpenFiles > 0 {
		limits.Node = min(limits.Node, clientsMax(b.cfg.OpenFiles, b.logFiles()))
	}
	return server.Limits{
		Node: limits.Node, Listener: at.Connections, Host: limits.Host(host),
		NodeRate: connectionRate(limits.Rate), ListenerRate: connectionRate(at.Rate), HostRate: b.handler.AddressRate(img, host),
	}
}

// connectionRate converts a rate property for the server. As in Kafka, the maximum value means
// unlimited, and 0 still allows one connection per second.
func connectionRate(setting int) int {
	if setting == math.MaxInt32 {
		return 0
	}
	return max(setting, 1)
}

// advertised returns the endpoints that are advertised to clients.
func (b *Broker) advertised() []config.Listener {
	var out []config.Listener
	for _, a := range b.cfg.Settings.Advertised {
		for _, l := range b.clientListens {
			if l.Name != a.Name {
				continue
			}
			host, port := splitAddr(l.ln.Addr())
			if a.Host == "" {
				a.Host = host
			}
			if a.Port == 0 {
				a.Port = int(port)
			}
			out = append(out, a)
		}
	}
	return out
}
