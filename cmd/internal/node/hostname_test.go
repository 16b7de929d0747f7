package node

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
)

// The node does not advertise a host name that it cannot resolve.
func TestAdvertisedHost(t *testing.T) {
	network := func(text string) net.Addr {
		ip, n, err := net.ParseCIDR(text)
		if err != nil {
			t.Fatal(err)
		}
		n.IP = ip
		return n
	}
	loop, six, four := network("127.0.0.1/8"), network("fd00::1/64"), network("192.0.2.7/24")
	for _, c := range []struct {
		listeners string
		known     bool
		addresses []net.Addr
		want      string
	}{
		{"PLAINTEXT://:9092", true, nil, "box:9092"},
		{"PLAINTEXT://:9092", false, []net.Addr{loop, six, four}, "192.0.2.7:9092"},
		{"PLAINTEXT://:9092", false, []net.Addr{loop, six}, "[fd00::1]:9092"},
		{"PLAINTEXT://:9092", false, []net.Addr{loop}, "127.0.0.1:9092"},
		{"PLAINTEXT://127.0.0.1:9092", false, nil, "127.0.0.1:9092"},
	} {
		cfg, _, err := config.Load([]config.Property{{Name: "listeners", Value: c.listeners}})
		if err != nil {
			t.Fatal(err)
		}
		m := hostInfo{
			name: func() (string, error) { return "box", nil },
			lookUp: func(context.Context, string) ([]string, error) {
				if !c.known {
					return nil, errors.New("no such host")
				}
				return []string{"192.0.2.7"}, nil
			},
			addresses: func() ([]net.Addr, error) { return c.addresses, nil },
		}
		warning := m.advertise(cfg)
		if got := cfg.Advertised[0].Address(); got != c.want {
			t.Errorf("%+v: advertised %s", c, got)
		}
		if warned := strings.Contains(warning, "cannot resolve the host name box"); warned != (!c.known && strings.HasSuffix(c.listeners, "//:9092")) {
			t.Errorf("%+v: got warning %q", c, warning)
		}
	}
}
