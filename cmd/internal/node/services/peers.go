package services

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/service"
)

// peersTimeout limits the search for the other instances of one service. It covers the first rebalance of their group.
const peersTimeout = 10 * time.Second

// CheckPeers returns an error if a service would listen on loopback by default, although an instance
// on another host is in its group with a loopback address too. Neither could then reach the other.
// It ignores a cluster that does not respond, because moldau doctor reports the same condition.
func (c *Supervisor) CheckPeers(ctx context.Context, node *Login) error {
	for _, def := range c.available {
		i := slices.IndexFunc(c.all, func(one *child) bool { return one.name == def.Name })
		if i < 0 || def.GroupSetting == "" {
			continue
		}
		host := node.advertised(node.listener()).Host
		if peer := node.loopbackPeer(ctx, &def, c.all[i], host); peer != "" {
			return fmt.Errorf("service %s would listen on 127.0.0.1, where its instance on %s cannot reach it. %s", def.Name, peer, health.ReachableService(def.Name, host, def.Port))
		}
	}
	return nil
}

// loopbackPeer returns the address of another host whose instance conflicts with a child, or "".
func (s *Login) loopbackPeer(ctx context.Context, def *service.Definition, one *child, host string) string {
	own, err := ReadProperties(one.file)
	own = append(own, one.variables...)
	alone := len(s.Config.Join) == 0 && len(s.Config.Voters) == 0
	if err != nil || alone || admin.IsLoopback(host) || lastValue(own, "listeners") != "" || hasConnectionProperties(def, own) {
		return ""
	}
	broker, given, err := s.Prepare(def, one.file, one.variables...)
	if err != nil || lastValue(given, "listeners") != "" {
		return ""
	}
	settings, _, err := service.Load(def, own)
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, peersTimeout)
	defer cancel()
	set := map[string]string{}
	for _, p := range given {
		set[p.Name] = p.Value
	}
	connector, err := admin.NewConnector(admin.Config{Seeds: []string{broker}, Timeout: peersTimeout, Properties: set})
	if err != nil {
		return ""
	}
	client, err := connector.Dial(ctx)
	if err != nil {
		return ""
	}
	defer client.Close()
	return admin.LoopbackMember(ctx, client, settings.Text(def.GroupSetting), isForeignAddress)
}

// isForeignAddress reports whether an IP address belongs to another host. It is false in case of doubt.
func isForeignAddress(address string) bool {
	ip := net.ParseIP(address)
	all, err := net.InterfaceAddrs()
	return err == nil && ip != nil && !ip.IsLoopback() && !slices.ContainsFunc(all, func(a net.Addr) bool {
		own, ok := a.(*net.IPNet)
		return ok && own.IP.Equal(ip)
	})
}
