package service

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/secure"
)

// The prefixes of TLS settings that apply only to HTTP connections.
const (
	httpsPrefix    = "listeners.https." // Kafka Connect
	listenerPrefix = "listener.name."   // Confluent Schema Registry; the listener's name follows
)

// keyReloadInterval is the minimum time between two checks of the key files.
const keyReloadInterval = 10 * time.Second

// httpsSource returns the TLS settings of a listener. As in Kafka Connect, settings with httpsPrefix
// replace all unprefixed ones. As in Confluent Schema Registry, a listener's own settings override
// single values.
func (h *Host) httpsSource(listener string) secure.Source {
	given, prefix := h.Settings.given, ""
	if len(h.Settings.withPrefix(httpsPrefix)) > 0 {
		prefix = httpsPrefix
	}
	return secure.Source{Read: h.ReadFile, Get: func(name string) (string, bool) {
		if name == "ssl.client.auth" {
			return h.Settings.clientAuth(listener), true
		}
		if value, ok := given[listenerPrefix+listener+"."+name]; ok {
			return value, true
		}
		value, ok := given[prefix+name]
		return value, ok
	}}
}

// clientAuth returns none, requested or required for a listener. The most specific prefix applies,
// and the stricter of the two spellings.
func (s *Settings) clientAuth(listener string) string {
	for _, prefix := range []string{listenerPrefix + listener + ".", httpsPrefix, ""} {
		values := []string{s.given[prefix+"ssl.client.auth"], s.given[prefix+"ssl.client.authentication"]}
		switch {
		case containsFold(values, "required"), containsFold(values, "true"):
			return "required"
		case containsFold(values, "requested"):
			return "requested"
		case values[0]+values[1] != "":
			return "none"
		}
	}
	return "none"
}

// withPrefix returns the sorted names of the given settings that start with prefix.
func (s *Settings) withPrefix(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.given)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

// serverTLS returns the TLS configuration of a listener, which reloads changed key files. If callers
// authenticate with certificates, the listener requests one.
func (h *Host) serverTLS(listener string, byCertificate bool) (*tls.Config, error) {
	keeper, err := secure.Keep(h.httpsSource(listener), func(s secure.Source) (*tls.Config, error) {
		config, err := s.Server()
		if err != nil {
			return nil, err
		}
		if byCertificate && config.ClientAuth == tls.NoClientCert {
			config.ClientAuth = tls.VerifyClientCertIfGiven
		}
		if config.ClientAuth != tls.NoClientCert && config.ClientCAs == nil { // any publicly trusted certificate would pass
			return nil, errors.New("client certificates require a truststore: set ssl.truststore.location")
		}
		config.NextProtos = []string{"h2", "http/1.1"}
		return config, nil
	})
	if err != nil {
		return nil, fmt.Errorf("https: %w", err)
	}
	current := h.reloading(keeper)
	err = h.Metrics.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "moldau_certificate_not_after_seconds", Help: "Expiry time of the listener's certificate, in seconds since the Unix epoch.", ConstLabels: prometheus.Labels{"listener": listener},
	}, func() float64 {
		current() // reloads a replaced file
		return float64(keeper.NotAfter().Unix())
	}))
	if err != nil && !errors.As(err, new(prometheus.AlreadyRegisteredError)) { // listeners with one name share a certificate
		return nil, err
	}
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current(), nil }}, nil
}

// reloading returns a function that returns a keeper's configuration, after it has checked the files
// if that is due.
func (h *Host) reloading(keeper *secure.Keeper) func() *tls.Config {
	due := h.every(keyReloadInterval)
	return func() *tls.Config {
		if due() {
			if _, err := keeper.Refresh(); err != nil {
				h.Logger.Warn("cannot reload certificates; the previous ones remain in use", "error", err)
			}
		}
		return keeper.Config()
	}
}

// every returns a function that returns true at most once per interval, starting one interval from
// now.
func (h *Host) every(interval time.Duration) func() bool {
	var last atomic.Int64
	last.Store(int64(h.Clock.Mono()))
	return func() bool {
		now, before := h.Clock.Mono(), last.Load()
		return now.Sub(clock.Mono(before)) >= interval && last.CompareAndSwap(before, int64(now))
	}
}
