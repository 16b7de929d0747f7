package simtest

import (
	"cmp"
	"context"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/registry"
)

const (
	// registryAddress is the registry's address unless Config.Listen is set.
	registryAddress = "registry.invalid:8081"
	// schemasTopic is the registry's default topic.
	schemasTopic = "_schemas"
)

// RegistryURL returns the URL of the Schema Registry, or "" unless Config.Registry is set. Without
// Config.Listen, an HTTP client needs [Cluster.DialContext] in its transport.
func (c *Cluster) RegistryURL() string {
	if c.registry == nil {
		return ""
	}
	return c.registry.URL
}

// startRegistry starts the registry. Its requests trigger no incident, but it sees the brokers fail.
func (c *Cluster) startRegistry() (err error) {
	edges := service.Edges{
		Clock:    simclock.New(simcore.ProcessTime{}, nil).Boot(nil),
		Entropy:  simclock.NewEntropy(nil, c.streams.Stream("entropy/registry")),
		ReadFile: os.ReadFile, Hostname: "localhost",
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			return c.dial(ctx, address, func(exchange) bool { return true })
		},
		Listen: func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
	}
	address := registryAddress
	if c.cfg.Listen == "" {
		c.registryPipes = &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
		edges.Listen = func(string) (net.Listener, error) { return c.registryPipes, nil }
	} else {
		address = portAfterBrokers(c.cfg.Listen)
	}
	host, _, _ := net.SplitHostPort(address) // listen has checked it
	c.registry, err = service.Start(registry.Service(), []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(c.Addrs(), ",")},
		{Name: "listeners", Value: "http://" + address},
		{Name: "host.name", Value: cmp.Or(c.cfg.AdvertisedHost, host)},
		{Name: "kafkastore.timeout.ms", Value: "60000"},     // a write outlasts an incident
		{Name: "kafkastore.init.timeout.ms", Value: "2000"}, // the brokers are ready, so an error is permanent
	}, edges, c.logf)
	return err
}

// portAfterBrokers returns the address that follows those of the brokers, given a valid Config.Listen.
func portAfterBrokers(listen string) string {
	host, text, _ := net.SplitHostPort(listen)
	if port, _ := strconv.Atoi(text); port != 0 {
		return net.JoinHostPort(host, strconv.Itoa(port+brokerCount))
	}
	return listen
}

// pipeListener accepts connections without sockets.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) dial(ctx context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, errClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Addr() net.Addr { return addr(registryAddress) }

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}
