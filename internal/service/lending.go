package service

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/redact"
)

// A service without authentication acts for each caller with its own credentials. This file decides when
// that needs the consent of the administrator (ADR 0139).

// isLoopback reports whether only this host can reach a listener's host.
func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// admitsNetwork reports whether other hosts can use a listener without a client certificate.
func (s *Settings) admitsNetwork(a address) bool { return !isLoopback(a.host) && s.admitsAll(a) }

func (s *Settings) admitsAll(a address) bool {
	return !a.secured() || s.clientAuth(a.name) != "required"
}

// Shared reports whether the service authenticates its callers or listens beyond loopback. Its callers must
// then not be trusted with the host.
func (h *Host) Shared() bool {
	all, _ := h.Settings.addresses() // the service would not have started
	return h.method() != "NONE" || slices.ContainsFunc(all, func(a address) bool {
		return !isLoopback(a.host) || !h.Settings.admitsAll(a)
	})
}

// checkLending returns an error if the service would lend its credentials to the callers of a listener
// that admits the network.
func (h *Host) checkLending(listener string) error {
	credentials := h.credentials()
	if credentials == "" || h.method() != "NONE" {
		return nil
	}
	if h.Settings.Given("authentication.method") {
		h.Logger.Warn("any client that can connect has the permissions of this service", "listener", listener)
		return nil
	}
	return fmt.Errorf("any client that can connect to %s would act with the service's credentials (%s): "+
		"set authentication.method to BASIC, BEARER or CERTIFICATE, listen on 127.0.0.1, "+
		"or set authentication.method=NONE to accept that", listener, credentials)
}

// credentials names a setting with which the service authenticates to a cluster or to another service.
// It returns "" if there is none.
func (h *Host) credentials() string {
	if h.def.Credentials != "" {
		return h.def.Credentials
	}
	for _, name := range h.Settings.withPrefix("") {
		if h.Settings.isCredential(name) {
			return name
		}
	}
	return ""
}

// HasCredentials reports whether the settings authenticate a client to a cluster or to a service.
func (s *Settings) HasCredentials() bool {
	return slices.ContainsFunc(s.withPrefix(""), s.isCredential)
}

func (s *Settings) isCredential(name string) bool {
	value := s.given[name]
	endsWith := func(suffixes ...string) bool {
		return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
	}
	switch {
	case value == "", strings.HasPrefix(name, httpsPrefix), strings.HasPrefix(name, listenerPrefix):
		return false
	case endsWith("security.protocol"):
		return strings.HasPrefix(strings.ToUpper(value), "SASL_")
	case name == "ssl.keystore.location", name == "ssl.keystore.key": // also the certificate of an HTTPS listener
		return strings.HasSuffix(strings.ToUpper(s.client("security.protocol")), "SSL")
	case endsWith(".ssl.keystore.location", ".ssl.keystore.key"):
		return true
	case endsWith(".url") && name != "moldau.pyroscope.url": // callers cannot make the service use Pyroscope
		return redact.URL(value) != value
	}
	return endsWith("basic.auth.user.info", "bearer.auth.token", "bearer.auth.client.secret")
}
