package kubernetes

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// dialTimeout is the default of franz-go, whose dialer the tests replace.
const dialTimeout = 10 * time.Second

// Network is the network from which a test's clients connect. The network of a Cluster is its node's.
type Network struct {
	namespace string // the path of the network namespace
}

func nodeNetwork(pid int) Network { return Network{fmt.Sprintf("/proc/%d/ns/net", pid)} }

// Outside returns a network that reaches only NodeIP and the load balancers in 10.90.0.0/16.
func (c *Cluster) Outside() Network {
	return Network{fmt.Sprintf("/proc/%d/root/run/netns/outside", c.pid)}
}

// Dial connects to a pod, a service or a node port. A host name must end in .svc or
// .svc.cluster.local.
func (n Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) == nil {
		resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialIn(ctx, n.namespace, network, NodeIP+":53")
		}}
		found, err := resolver.LookupIP(ctx, "ip4", strings.TrimSuffix(host, ".cluster.local")+".cluster.local.")
		if err != nil {
			// net.Dialer returns this type. franz-go fails its records after an error of another type.
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		host = found[0].String()
	}
	return dialIn(ctx, n.namespace, network, net.JoinHostPort(host, port))
}

// Dialer returns the option with which a Kafka client connects from the network. If config is not
// nil, the client uses TLS and verifies each broker's host name.
func (n Network) Dialer(config *tls.Config) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		conn, err := n.Dial(ctx, network, address)
		if err != nil || config == nil {
			return conn, err
		}
		named := config.Clone()
		named.ServerName, _, _ = net.SplitHostPort(address)
		secure := tls.Client(conn, named)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return secure, nil
	})
}

// HTTP returns an HTTP client that connects from the network. config may be nil.
func (n Network) HTTP(config *tls.Config) *http.Client {
	return &http.Client{Timeout: 3 * dialTimeout, Transport: &http.Transport{DialContext: n.Dial, TLSClientConfig: config, DisableKeepAlives: true}}
}
