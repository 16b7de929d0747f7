package broker

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
)

// hiddenRetries is how often checkVisible repeats its check. A broker needs a moment to delete the
// replicas of a deleted topic, and to learn of a new topic.
const hiddenRetries = 15

// checkVisible returns an error if the given brokers may have replicas of topics that the metadata
// omits because the user may not describe them. A plan would leave those replicas behind. An offline
// broker cannot list its replicas, so any such topic on another broker counts.
func checkVisible(ctx context.Context, client *admin.Client, c balance.Cluster, ids []int32) error {
	offline := slices.ContainsFunc(c.Brokers, func(b balance.Broker) bool { return b.Offline && slices.Contains(ids, b.ID) })
	var asked []int32
	for _, b := range c.Brokers {
		if !b.Offline && (offline || slices.Contains(ids, b.ID)) {
			asked = append(asked, b.ID)
		}
	}
	for retries := 0; ; retries++ {
		if err := findHidden(ctx, client, asked); err == nil || retries == hiddenRetries || !pause(ctx) {
			return err
		}
	}
}

// findHidden returns an error if one of the brokers stores a replica that the metadata does not show.
func findHidden(ctx context.Context, client *admin.Client, brokers []int32) error {
	var dirs []admin.LogDir
	for _, id := range brokers {
		more, err := client.DescribeLogDirs(ctx, id, nil)
		if err != nil {
			return err
		}
		dirs = append(dirs, more...)
	}
	_, partitions, err := client.Placement(ctx)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		for _, r := range dir.Replicas {
			if _, visible := partitions[r.Key()]; !visible {
				return fmt.Errorf("broker %d stores replicas that the metadata does not show: check that this user may describe all topics", dir.Broker)
			}
		}
	}
	return nil
}
