package service_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

func TestStartFailsWithTheLastWarning(t *testing.T) {
	clock := manual.New()
	stuck := service.Definition{Name: "stuck", Run: func(ctx context.Context, h *service.Host) error {
		h.Logger.Warn("the topic is unusable")
		for ctx.Err() == nil {
			clock.Advance(time.Minute)
		}
		return ctx.Err()
	}}
	_, err := service.Start(stuck, []properties.Property{
		{Name: "bootstrap.servers", Value: "unused.invalid:9092"},
		{Name: "listeners", Value: "http://127.0.0.1:0"},
	}, service.Edges{
		Clock: clock, Entropy: sysclock.Entropy{}, Hostname: "localhost",
		Dial:   func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		Listen: func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
	}, t.Logf)
	if err == nil || !strings.Contains(err.Error(), "the topic is unusable") {
		t.Errorf("got %v", err)
	}
}
