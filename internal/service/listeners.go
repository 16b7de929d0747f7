package service

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/redact"
)

// address is one entry of the listeners setting. The name of an unnamed listener is its scheme.
type address struct {
	name, scheme, host, port string
}

func (a address) String() string { return a.name + "://" + a.host + ":" + a.port }

func (a address) secured() bool { return a.scheme == "https" }

// addresses returns the configured listeners. The listener to advertise comes first.
func (s *Settings) addresses() (all []address, err error) {
	schemes := map[string]string{"http": "http", "https": "https"}
	for _, entry := range s.List("listener.protocol.map") {
		name, scheme, _ := strings.Cut(strings.ToLower(entry), ":")
		name, scheme = strings.TrimSpace(name), strings.TrimSpace(scheme)
		if scheme != "http" && scheme != "https" || cmp.Or(schemes[name], scheme) != scheme {
			return nil, fmt.Errorf("invalid value %q for setting listener.protocol.map: must be name:http or name:https, once for each name", entry)
		}
		schemes[name] = scheme
	}
	for _, text := range s.List("listeners") {
		u, err := url.Parse(text)
		if err != nil || schemes[u.Scheme] == "" || u.Path != "" && u.Path != "/" || u.Port() == "" || u.User != nil {
			return nil, fmt.Errorf("invalid value %q for setting listeners: must be http://host:port or https://host:port", redact.URL(text))
		}
		all = append(all, address{u.Scheme, schemes[u.Scheme], u.Hostname(), u.Port()})
	}
	if len(all) > listenersMax {
		return nil, fmt.Errorf("setting listeners has more than %d addresses", listenersMax)
	}
	setting, want := s.advertisedListener()
	if i := slices.IndexFunc(all, func(a address) bool { return a.name == want || a.scheme == want }); i > 0 {
		all[0], all[i] = all[i], all[0]
	} else if i < 0 && want != "" && want != "http" {
		return nil, fmt.Errorf("setting %s selects %s, but listeners has no such listener", setting, want)
	}
	return all, nil
}

// advertisedListener returns the name or scheme of the listener that other instances must use, and
// the setting that selects it. Both are empty if no setting does.
func (s *Settings) advertisedListener() (setting, listener string) {
	for _, name := range []string{"inter.instance.listener.name", "inter.instance.protocol", "schema.registry.inter.instance.protocol", "rest.advertised.listener"} {
		if _, defined := s.table[name]; defined && s.given[name] != "" {
			return name, strings.ToLower(s.given[name])
		}
	}
	return "", ""
}

// checkListeners returns an error if a TLS setting has no listener that could enforce it.
func (f *httpServer) checkListeners(all []address) error {
	s := f.host.Settings
	plain := len(all) == 0 || slices.ContainsFunc(all, func(a address) bool { return !a.secured() })
	if f.callers.byCertificate() && plain {
		return errors.New("authentication.method=CERTIFICATE requires HTTPS: set listeners=https://host:port")
	}
	for _, setting := range s.withPrefix(listenerPrefix) {
		name, _, _ := strings.Cut(strings.TrimPrefix(setting, listenerPrefix), ".")
		if _, known := s.securitySetting(setting); known && !slices.ContainsFunc(all, func(a address) bool { return a.name == name && a.secured() }) {
			return fmt.Errorf("setting %s cannot be enforced: listeners has no HTTPS listener named %s", setting, name)
		}
	}
	if i := slices.IndexFunc(all, s.admitsNetwork); i >= 0 {
		if err := f.host.checkLending(all[i].String()); err != nil {
			return err
		}
	}
	switch required := s.clientAuth("https") == "required"; {
	case required && !slices.ContainsFunc(all, address.secured):
		return errors.New("client certificates (ssl.client.auth, ssl.client.authentication) require HTTPS: set listeners=https://host:port")
	case required && plain:
		f.host.Logger.Warn("client certificates are required only on the HTTPS listeners; remove the HTTP listener to require them of all callers")
	}
	return nil
}
