package service

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Remote is another cluster that a service connects to; see Definition.Remotes.
type Remote struct {
	// Brokers lists the bootstrap brokers as host:port.
	Brokers []string

	host     *Host
	security security
}

// Remote returns the cluster whose settings start with prefix.
func (h *Host) Remote(prefix string) (r *Remote, err error) {
	own := h.Settings.under(prefix)
	r = &Remote{host: h}
	bootstrap, err := own.bootstrap()
	if err == nil {
		r.Brokers, err = brokers(bootstrap)
	}
	if err == nil {
		r.security, err = newSecurity(own, h.ReadFile)
	}
	if err != nil {
		return nil, fmt.Errorf("settings %s*: %w", prefix, err)
	}
	return r, nil
}

// Client is like Host.Client for the remote cluster.
func (r *Remote) Client(opts ...kgo.Opt) (*kgo.Client, error) {
	as := []kgo.Opt{kgo.SeedBrokers(r.Brokers...), kgo.Dialer(r.security.dialer(r.host.Dial))}
	return r.host.client(append(as, r.security.own...), opts)
}

// under returns the settings that start with prefix, without that prefix.
func (s *Settings) under(prefix string) *Settings {
	own := &Settings{table: s.table, given: map[string]string{}}
	for name, value := range s.given { //det:ok a copy
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			own.given[rest] = value
		}
	}
	return own
}
