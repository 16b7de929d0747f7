package cert

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/net/publicsuffix"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/secure"
)

// siblingsMax is the highest number among the hosts that a name such as kafka1 implies.
const siblingsMax = 99

// ScopeFlags holds the flags that constrain a new CA.
type ScopeFlags struct{ domains, networks []string }

// Add adds the flags to a command.
func (f *ScopeFlags) Add(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.domains, "domains", nil,
		"`list` of the DNS domains to which the new CA is constrained, such as kafka.example.com")
	c.Flags().StringArrayVar(&f.networks, "networks", nil,
		"`list` of the IP networks to which the new CA is constrained, such as 10.1.0.0/16")
}

// Given reports whether one of the flags is used.
func (f *ScopeFlags) Given() bool { return len(f.domains)+len(f.networks) > 0 }

// Scope returns the scope that the flags describe.
func (f *ScopeFlags) Scope() (s secure.Scope, err error) {
	const label = `[a-z0-9]([a-z0-9-]*[a-z0-9])?`
	isDomain := regexp.MustCompile(`^(` + label + `\.)*` + label + `$`).MatchString
	isAddress := regexp.MustCompile(`(^|\.)\d+$`).MatchString
	for _, text := range clikit.SplitNames(f.domains) {
		domain := strings.Trim(strings.TrimPrefix(strings.ToLower(text), "*."), ".")
		switch {
		case !isDomain(domain) || isAddress(domain):
			return s, clikit.Usagef("invalid value %q for --domains: must be a DNS name such as example.com", text)
		case isPublicSuffix(domain):
			return s, clikit.Usagef("invalid value %q for --domains: it has the sites of other organizations", text)
		}
		s.Domains = append(s.Domains, domain)
	}
	for _, text := range clikit.SplitNames(f.networks) {
		network, err := netip.ParsePrefix(text)
		if ip, ipErr := netip.ParseAddr(text); ipErr == nil {
			network, err = ip.Unmap().Prefix(ip.Unmap().BitLen())
		}
		if err != nil || network.Bits() == 0 || network.Addr().Is4In6() {
			return s, clikit.Usagef("invalid value %q for --networks: must be a network such as 10.1.0.0/16", text)
		}
		s.Networks = append(s.Networks, network.Masked())
	}
	return s, nil
}

// isSuffix reports whether a domain has no single owner, such as com, co.uk or local.
func isSuffix(domain string) bool {
	suffix, _ := publicsuffix.PublicSuffix(domain)
	return suffix == domain
}

// isPublicSuffix is like isSuffix, but only for the domains of the public DNS.
func isPublicSuffix(domain string) bool {
	suffix, isPublic := publicsuffix.PublicSuffix(domain)
	return isPublic && suffix == domain
}

// ScopeOf returns a scope with the hosts and their likely successors, but without other organizations' hosts.
func ScopeOf(hosts []string) (s secure.Scope) {
	for _, host := range hosts {
		ip, err := netip.ParseAddr(host)
		switch {
		case !s.IsZero() && s.Permits(host):
		case err == nil:
			s.Networks = append(s.Networks, networkOf(ip))
		case isPublicSuffix(host): // a short name such as cloud
			s.Hosts = append(s.Hosts, host)
		default:
			s.Domains = append(s.Domains, domainsOf(host)...)
		}
	}
	return s
}

func networkOf(ip netip.Addr) netip.Prefix {
	bits := ip.BitLen()
	if ip.IsPrivate() || ip.IsLoopback() {
		bits /= 2
	}
	return netip.PrefixFrom(ip, bits).Masked()
}

// domainsOf returns the domain of a host. A host without a domain of its own, such as kafka1 or kafka1.local,
// implies the names with other numbers instead, because a constraint has no wildcards.
func domainsOf(host string) []string {
	_, parent, hasParent := strings.Cut(host, ".")
	if hasParent && !isSuffix(parent) && !isSuffix(host) {
		return []string{parent}
	}
	domains := []string{host}
	_, isPublic := publicsuffix.PublicSuffix(host)
	parts := regexp.MustCompile(`^([^.]*?)(\d+)(\.[^.]+)?$`).FindStringSubmatch(host)
	if parts == nil || isPublic {
		return domains
	}
	width := 1
	if strings.HasPrefix(parts[2], "0") {
		width = len(parts[2])
	}
	for number := range siblingsMax + 1 {
		sibling := fmt.Sprintf("%s%0*d%s", parts[1], width, number, parts[3])
		if sibling != host {
			domains = append(domains, sibling)
		}
	}
	return domains
}

// Describe lists a scope. It abbreviates names that differ only in their numbers.
func Describe(s secure.Scope) string {
	digits := regexp.MustCompile(`\d+`)
	all := slices.Clone(s.Hosts)
	for rest := slices.Clone(s.Domains); len(rest) > 0; {
		pattern := digits.ReplaceAllString(rest[0], "N")
		others := slices.DeleteFunc(slices.Clone(rest), func(domain string) bool {
			return digits.ReplaceAllString(domain, "N") == pattern
		})
		if len(rest)-len(others) > siblingsMax {
			all = append(all, fmt.Sprintf("%s (N up to %d)", pattern, siblingsMax))
			rest = others
			continue
		}
		all = append(all, rest[0])
		rest = rest[1:]
	}
	for _, network := range s.Networks {
		all = append(all, network.String())
	}
	return strings.Join(all, ", ")
}

// CheckScope returns an error for the first host outside a scope.
func CheckScope(s secure.Scope, hosts []string) error {
	for _, host := range hosts {
		if !s.Permits(host) {
			return fmt.Errorf("%s is outside the domains and networks of the CA, which are %s", host, Describe(s))
		}
	}
	return nil
}

// checkSubject rejects a server certificate that OpenSSL would reject. If a certificate has no DNS name, OpenSSL
// applies the CA's domains to a common name with a dot.
func checkSubject(s secure.Scope, name string, hosts []string) error {
	isName := func(host string) bool { return net.ParseIP(host) == nil }
	if len(hosts) == 0 || slices.ContainsFunc(hosts, isName) || !strings.Contains(name, ".") {
		return nil
	}
	if s.IsZero() || (isName(name) && s.Permits(name)) {
		return nil
	}
	return clikit.Usagef("invalid name %q: clients would take it for a domain outside the CA: omit the dots", name)
}
