package admin

import (
	"context"
	"net"
	"net/url"

	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// ChildService is like LocalService, for a service without a group. It returns the loopback URL of a child
// process of the first seed broker, or "" if that broker is not on this host or does not confirm one.
func (c *Client) ChildService(ctx context.Context, seeds []string, kind string) string {
	for _, seed := range seeds {
		if host, _, _ := net.SplitHostPort(seed); !IsLoopback(host) {
			return ""
		}
	}
	var node healthapi.Node
	if healthclient.Send(ctx, c.seed, healthapi.Request{Op: healthapi.OpReport}, &node) != nil {
		return ""
	}
	for _, s := range node.Services {
		u, err := url.Parse(s.URL)
		if err == nil && s.Kind == kind && s.Node != nil && *s.Node == node.ID && s.Exit == "" && IsLoopback(u.Hostname()) {
			return s.URL
		}
	}
	return ""
}
