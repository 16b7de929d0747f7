package raftmeta

import (
	"strings"

	"github.com/moldau/moldau/net/transport"
)

// sourceSeparator joins the address that a claimant advertises and the one from which its claim came. The search
// for a copy dials the second. A certificate or a Kerberos principal usually names only the first.
const sourceSeparator = " at "

// dialed returns the address to connect to.
func dialed(address string) string {
	if _, source, found := strings.Cut(address, sourceSeparator); found {
		return source
	}
	return address
}

// networkTo returns the network that expects the right identity at an address.
func (s *streamLayer) networkTo(address string) transport.Network {
	advertised, _, found := strings.Cut(address, sourceSeparator)
	if verifying, ok := s.cfg.Network.(transport.Verifying); ok && found {
		return verifying.Expecting(advertised)
	}
	return s.cfg.Network
}
