package admin

import (
	"context"

	"github.com/moldau/moldau/internal/client/admin/tierinfo"
)

// Storage is the state of tiered storage.
type Storage struct {
	Partitions []TieredPartition `json:"partitions"`
	Brokers    []tierinfo.Broker `json:"brokers"`
}

// TieredPartition is a tiered partition as its leader reports it.
type TieredPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	tierinfo.Replica
}

// DescribeStorage returns the tiered partitions of the named topics, or of all topics. If some
// topics or brokers fail, it returns the rest with a *PartialError.
func (c *Client) DescribeStorage(ctx context.Context, names ...string) (Storage, error) {
	details, err := c.adm.ListTopics(ctx, names...)
	if err != nil {
		return Storage{}, RequestError(err, "")
	}
	var failed PartialError
	state, err := tierinfo.Read(ctx, c.raw)
	if err != nil {
		failed.Add("log directories", err, "")
	}
	s := Storage{Partitions: []TieredPartition{}, Brokers: notNil(state.Brokers)}
	for _, t := range details.Sorted() {
		if t.Err != nil {
			failed.Add("topic "+t.Topic, t.Err, "")
		}
		for _, p := range t.Partitions.Sorted() {
			if r, ok := state.Replicas[tierinfo.Key{Topic: t.Topic, Partition: p.Partition, Broker: p.Leader}]; ok {
				s.Partitions = append(s.Partitions, TieredPartition{t.Topic, p.Partition, r})
			}
		}
	}
	return s, failed.Err()
}
