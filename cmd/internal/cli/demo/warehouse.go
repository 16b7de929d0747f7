package demo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/net/tcp"
)

// startWarehouse starts the source of the demo's mirror, which is a second cluster of one small node in this
// process. The caller must call stop.
func startWarehouse(dir string) (address string, stop func() error, err error) {
	settings, _, err := config.Load(append(retention(),
		config.Property{Name: "log.dirs", Value: filepath.Join(dir, "warehouse")},
		config.Property{Name: "listeners", Value: "PLAINTEXT://" + anyPort + ",CONTROLLER://" + anyPort}))
	if err != nil {
		return "", nil, err
	}
	node, err := broker.New(broker.Config{
		Settings: settings, FS: osfs.New(), Network: tcp.New(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Events: event.Discard{}, Shards: 1,
	})
	if err != nil {
		return "", nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	stop = func() error {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			return fmt.Errorf("the source of the demo's mirror failed: %w", err)
		}
		return nil
	}
	select {
	case <-node.Ready():
		return node.Addr(), stop, nil
	case err := <-done:
		cancel()
		return "", nil, fmt.Errorf("start the source of the demo's mirror: %w", err)
	}
}
