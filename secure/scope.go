package secure

import (
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Scope holds the hosts that a CA may certify, as the name constraints of RFC 5280. The zero value permits all hosts.
type Scope struct {
	// Domains are DNS names in lower case. Each one includes its subdomains.
	Domains []string
	// Hosts are DNS names in lower case, without their subdomains.
	Hosts    []string
	Networks []netip.Prefix
}

// noDomain is the permitted domain of a scope without domains, because an empty list would permit all of them.
// RFC 6761 reserves the name.
const noDomain = "invalid"

// IsZero reports whether the scope permits all hosts.
func (s Scope) IsZero() bool { return len(s.Domains)+len(s.Hosts)+len(s.Networks) == 0 }

// Permits reports whether a host name or an IP address is within the scope.
func (s Scope) Permits(host string) bool {
	if s.IsZero() {
		return true
	}
	ip, err := netip.ParseAddr(host)
	if err == nil {
		return slices.ContainsFunc(s.Networks, func(n netip.Prefix) bool { return n.Contains(ip.Unmap()) })
	}
	if slices.Contains(s.Hosts, strings.ToLower(host)) {
		return true
	}
	dotted := "." + strings.ToLower(host)
	return slices.ContainsFunc(s.Domains, func(domain string) bool { return strings.HasSuffix(dotted, "."+domain) })
}

// constrain adds the scope to the template of a CA certificate.
func (s Scope) constrain(t *x509.Certificate) {
	if s.IsZero() {
		return
	}
	// Name constraints do not apply to signed code or e-mail, so the CA may serve only TLS.
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	t.PermittedDNSDomainsCritical = true
	t.PermittedDNSDomains = slices.Concat(s.Domains, s.Hosts)
	for _, host := range s.Hosts {
		t.ExcludedDNSDomains = append(t.ExcludedDNSDomains, "."+host) // only its subdomains
	}
	if len(t.PermittedDNSDomains) == 0 {
		t.PermittedDNSDomains = []string{noDomain}
	}
	for _, n := range s.Networks {
		t.PermittedIPRanges = append(t.PermittedIPRanges, ipNet(n))
	}
	if len(s.Networks) == 0 {
		t.ExcludedIPRanges = []*net.IPNet{
			ipNet(netip.PrefixFrom(netip.IPv4Unspecified(), 0)), ipNet(netip.PrefixFrom(netip.IPv6Unspecified(), 0)),
		}
	}
}

func ipNet(n netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: n.Masked().Addr().AsSlice(), Mask: net.CIDRMask(n.Bits(), n.Addr().BitLen())}
}

// Scope returns the scope of a CA from Scope.NewAuthority. Another CA can have constraints that a Scope cannot express.
func (a *Authority) Scope() (s Scope) {
	for _, domain := range a.certificate.PermittedDNSDomains {
		switch {
		case slices.Contains(a.certificate.ExcludedDNSDomains, "."+domain):
			s.Hosts = append(s.Hosts, domain)
		case domain != noDomain:
			s.Domains = append(s.Domains, domain)
		}
	}
	for _, n := range a.certificate.PermittedIPRanges {
		ip, _ := netip.AddrFromSlice(n.IP) // the parser has checked the length
		bits, _ := n.Mask.Size()
		s.Networks = append(s.Networks, netip.PrefixFrom(ip, bits))
	}
	return s
}
