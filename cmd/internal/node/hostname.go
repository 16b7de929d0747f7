package node

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
)

// lookupTimeout limits the DNS lookup of the host's own name at startup.
const lookupTimeout = 2 * time.Second

// hostInfo provides the name and addresses of the local host. Tests replace its functions.
type hostInfo struct {
	name      func() (string, error)
	lookUp    func(ctx context.Context, host string) ([]string, error)
	addresses func() ([]net.Addr, error)
}

// SetAdvertisedHost sets the host of the advertised listeners that have none.
// It returns a warning if it cannot use the name of this host.
func SetAdvertisedHost(cfg *config.Broker) (warning string) {
	return hostInfo{os.Hostname, net.DefaultResolver.LookupHost, net.InterfaceAddrs}.advertise(cfg)
}

// advertise sets the host name in advertised listeners that have no host, as Kafka does. If the
// host cannot resolve its own name, clients probably cannot either. In that case advertise uses an
// IP address and returns a warning.
func (m hostInfo) advertise(cfg *config.Broker) (warning string) {
	host, err := m.name()
	if err != nil {
		host = "localhost"
	}
	unnamed := func(l config.Listener) bool { return l.Host == "" }
	if slices.ContainsFunc(cfg.Advertised, unnamed) || slices.ContainsFunc(cfg.AdvertisedControllers, unnamed) {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		if _, err := m.lookUp(ctx, host); err != nil {
			name := host
			host = m.address()
			warning = fmt.Sprintf("cannot resolve the host name %s, so the node advertises %s; to advertise another address, set advertised.listeners (--advertise)", name, host)
		}
	}
	cfg.SetHostname(host)
	return warning
}

// address returns a global unicast address of the host, preferring IPv4. It falls back to the
// loopback address.
func (m hostInfo) address() string {
	all, _ := m.addresses() // an error is treated as no addresses
	found := ""
	for _, a := range all {
		n, ok := a.(*net.IPNet)
		if !ok || !n.IP.IsGlobalUnicast() {
			continue
		}
		if n.IP.To4() != nil {
			return n.IP.String()
		}
		if found == "" {
			found = n.IP.String()
		}
	}
	if found == "" {
		return "127.0.0.1"
	}
	return found
}
