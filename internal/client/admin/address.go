package admin

import (
	"net"
	"net/url"
	"strconv"
)

// URLAddress returns the host and the port of a URL. The port is 0 if the URL has none.
func URLAddress(text string) (host string, port int, ok bool) {
	u, err := url.Parse(text)
	if err != nil {
		return "", 0, false
	}
	port, _ = strconv.Atoi(u.Port())
	return u.Hostname(), port, true
}

// AddressHost returns the host of a host:port address, or "" if the address is malformed.
func AddressHost(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// Address returns the host:port address.
func Address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
