// Package tcpclient opens the connections of connectors that speak a protocol directly over TCP or
// TLS.
package tcpclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/secure"
)

// TLS returns a client configuration. names maps Kafka's ssl.* properties to the properties of the
// connector. read reads a keystore or a truststore, and may be nil.
func TLS(c *sdk.Config, names map[string]string, read func(file string) ([]byte, error)) (*tls.Config, error) {
	if read == nil {
		read = c.Host.Files.ReadFile
	}
	config, err := secure.Source{Read: read, Get: func(setting string) (string, bool) {
		value := c.Text(names[setting])
		return value, value != ""
	}}.Client()
	if err == nil {
		return config, nil
	}
	var pairs []string
	for _, setting := range sdk.SortedKeys(names) {
		pairs = append(pairs, setting, names[setting])
	}
	return nil, errors.New(strings.NewReplacer(pairs...).Replace(err.Error()))
}

// metadata holds the addresses at which clouds hand out the credentials of a host.
var metadata = []string{"169.254.169.0/24", "169.254.170.0/24", "100.100.100.200/32", "fd00:ec2::/64", "fd20:ce::254/128"}

// CheckAddress returns an error for the address of a metadata service, unless the operator permits
// connectors to use the host's identity.
func CheckAddress(host sdk.Host, address string) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil || host.Identity {
		return err
	}
	for _, prefix := range metadata {
		if netip.MustParsePrefix(prefix).Contains(at.Addr().Unmap().WithZone("")) {
			return fmt.Errorf("%s is the address of a cloud's metadata service, which requires connector.host.identity.enable=true in the worker", at.Addr())
		}
	}
	return nil
}

// Guarded returns a dialer that applies CheckAddress after it has resolved a name. It is for drivers,
// which also connect to the addresses that a server names.
func Guarded(host sdk.Host, timeout time.Duration) *net.Dialer {
	return &net.Dialer{Timeout: timeout, Control: func(_, address string, _ syscall.RawConn) error { return CheckAddress(host, address) }}
}

// Dial connects to a server, with TLS unless config is nil. Its errors are retriable.
func Dial(ctx context.Context, address string, config *tls.Config, timeout time.Duration) (conn net.Conn, err error) {
	if dialer := (&net.Dialer{Timeout: timeout}); config == nil {
		conn, err = dialer.DialContext(ctx, "tcp", address)
	} else {
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, sdk.Retriable(fmt.Errorf("cannot connect to %s: %w", address, err))
	}
	return conn, nil
}

// Within calls f, which performs I/O, with a deadline. setDeadline is a method of the connection.
// The I/O fails after the timeout, or as soon as ctx is done.
func Within(ctx context.Context, setDeadline func(time.Time) error, timeout time.Duration, f func() error) error {
	if err := errors.Join(ctx.Err(), setDeadline(time.Now().Add(timeout))); err != nil {
		return err
	}
	interrupted := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		_ = setDeadline(time.Now()) // fails only if the connection is closed
		close(interrupted)
	})
	err := f()
	if !stop() {
		<-interrupted // the expired deadline must not affect a later call
	}
	return err
}
