package broker_test

import (
	"context"
	"fmt"
	"log"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/tcp"
)

// This example runs a node on a free port, and stops it. A program would use osfs.New to keep its data,
// and a test would use package brokertest.
func Example() {
	settings, _, err := config.Load([]config.Property{
		{Name: "log.dirs", Value: "data"},
		{Name: "listeners", Value: "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"},
	})
	if err != nil {
		log.Fatal(err)
	}
	node, err := broker.New(broker.Config{
		Settings: settings,
		FS:       memfs.New(),
		Network:  tcp.New(),
		Clock:    sysclock.New(),
		Entropy:  sysclock.Entropy{},
		Events:   event.Discard{},
		Shards:   1,
	})
	if err != nil {
		log.Fatal(err)
	}

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	select {
	case <-node.Ready():
		fmt.Println("ready") // clients can connect to node.Addr()
	case err := <-done:
		log.Fatal(err)
	}

	stop()
	fmt.Println("stopped:", <-done)
	// Output:
	// ready
	// stopped: <nil>
}
