package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/secure"
)

const (
	// reloadInterval is how often certificate files are checked for changes.
	reloadInterval = 10 * time.Second
	// The node warns about a certificate that expires within expiryWarning, and repeats the warning
	// every warningInterval.
	expiryWarning   = 30 * 24 * time.Hour
	warningInterval = 24 * time.Hour
)

// certificates holds the TLS keys of a node's listeners and of its connections to other nodes, and
// the OAuth token validators.
type certificates struct {
	server, client map[string]*secure.Keeper
	names          map[string]secure.Names
	tokens         func(listener, token string) (string, acl.Groups, time.Time, error)
}

// loadCertificates reads the keys of every listener that uses TLS.
func loadCertificates(cfg *config.Broker) (*certificates, error) {
	c := &certificates{server: map[string]*secure.Keeper{}, client: map[string]*secure.Keeper{}, names: map[string]secure.Names{}}
	source := func(listener string) secure.Source {
		return secure.Source{Get: func(name string) (string, bool) { return cfg.ListenerValue(listener, name), true }, Read: os.ReadFile}
	}
	for _, l := range cfg.Listeners {
		if !l.TLS() {
			continue
		}
		keeper, err := secure.Keep(source(l.Name), secure.Source.Server)
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", l.Name, err)
		}
		c.server[l.Name] = keeper
		if c.names[l.Name], err = secure.ParseNames(cfg.ListenerValue(l.Name, "ssl.principal.mapping.rules")); err != nil {
			return nil, fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	for _, to := range []config.Between{cfg.ToBrokers(), cfg.ToControllers()} {
		if !to.TLS || c.client[to.Listener] != nil {
			continue
		}
		keeper, err := secure.Keep(source(to.Listener), secure.Source.Client)
		if err != nil {
			return nil, fmt.Errorf("connections to listener %s: %w", to.Listener, err)
		}
		c.client[to.Listener] = keeper
	}
	var err error
	c.tokens, err = tokenCheckers(cfg)
	return c, err
}

// security returns the TLS and token callbacks for the broker.
func (c *certificates) security() *broker.Security {
	of := func(all map[string]*secure.Keeper) func(string) (*tls.Config, error) {
		return func(listener string) (*tls.Config, error) {
			if k := all[listener]; k != nil {
				return k.Config(), nil
			}
			return nil, fmt.Errorf("no keys for listener %s", listener)
		}
	}
	return &broker.Security{
		ServerTLS: of(c.server), ClientTLS: of(c.client), TokenWithGroups: c.tokens,
		UserOf: func(listener string, state *tls.ConnectionState) (string, error) {
			return c.names[listener].User(secure.DN(state.PeerCertificates[0].RawSubject))
		},
	}
}

// metrics returns a gauge with the expiry time of each listener's certificate.
func (c *certificates) metrics() (out []prometheus.Collector) {
	for name, k := range c.server { //det:ok the registry sorts them
		out = append(out, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "moldau_certificate_not_after_seconds", Help: "Expiry time of the listener's certificate, in seconds since the Unix epoch.", ConstLabels: prometheus.Labels{"listener": name},
		}, func() float64 { return float64(k.NotAfter().Unix()) }))
	}
	return out
}

// watch reloads changed certificates and warns about expiring ones until ctx is done.
func (c *certificates) watch(ctx context.Context, on clock.Clock, logger *slog.Logger) {
	warned := map[string]time.Time{}
	check := func(what string, all map[string]*secure.Keeper) {
		for name, k := range all { //det:ok listeners are independent
			changed, err := k.Refresh()
			if err != nil {
				if time.Since(warned[what+name+"!"]) > warningInterval/24 {
					warned[what+name+"!"] = time.Now()
					logger.Warn("cannot reload certificates; the previous ones remain in use", "listener", name, "error", err)
				}
				continue
			}
			if what == "client " && c.server[name] != nil {
				continue // the same files were already logged for the server side
			}
			end := k.NotAfter()
			if changed {
				logger.Info("certificates reloaded", "listener", name, "not_after", end.Format(time.DateOnly))
				delete(warned, what+name)
			}
			if left := time.Until(end); !end.IsZero() && left < expiryWarning && time.Since(warned[what+name]) > warningInterval {
				warned[what+name] = time.Now()
				logger.Warn(expiryMessage(left), "listener", name, "not_after", end.Format(time.RFC3339))
			}
		}
	}
	for {
		check("server ", c.server)
		check("client ", c.client)
		if !on.Sleep(reloadInterval, ctx.Done()) {
			return
		}
	}
}

func expiryMessage(left time.Duration) string {
	if left <= 0 {
		return "a certificate has expired; clients will reject it"
	}
	return fmt.Sprintf("a certificate expires in %d days; replace its file, and the node will reload it automatically", int(left.Hours()/24))
}
