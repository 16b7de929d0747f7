package admin

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin/tierinfo"
)

// TopicSize is the storage that a topic uses. Records that are in both tiers count in both.
type TopicSize struct {
	LocalBytes  int64 `json:"localBytes"`  // on the disks of all reporting brokers; -1 if none has reported
	RemoteBytes int64 `json:"remoteBytes"` // in the object store, which has one copy for all replicas
}

// Sizes holds the sizes that the brokers report.
type Sizes struct {
	Dirs     kadm.DescribedAllLogDirs
	Tiers    tierinfo.State
	replicas map[tierinfo.Key]int64
}

// ReadSizes asks all brokers. If some fail, it returns an error and the sizes on the others. raw is the
// client behind adm. If it is nil, the result omits tiered storage.
func ReadSizes(ctx context.Context, adm *kadm.Client, raw *kgo.Client) (Sizes, error) {
	dirs, err := adm.DescribeAllLogDirs(ctx, nil)
	var tiers tierinfo.State
	var tierErr error
	if raw != nil {
		tiers, tierErr = tierinfo.Read(ctx, raw)
	}
	return newSizes(dirs, tiers), cmp.Or(err, tierErr)
}

func newSizes(dirs kadm.DescribedAllLogDirs, tiers tierinfo.State) Sizes {
	s := Sizes{Dirs: dirs, Tiers: tiers, replicas: map[tierinfo.Key]int64{}}
	for _, dir := range dirs.Sorted() {
		for _, p := range dir.Topics.Sorted() {
			if !p.IsFuture { // a replica that moves between directories is listed in both
				s.replicas[tierinfo.Key{Topic: p.Topic, Partition: p.Partition, Broker: p.Broker}] = p.Size
			}
		}
	}
	return s
}

// Replica returns the size of a replica on its broker's disk, or -1 if it is unknown.
func (s *Sizes) Replica(topic string, partition, broker int32) int64 {
	if n, ok := s.replicas[tierinfo.Key{Topic: topic, Partition: partition, Broker: broker}]; ok {
		return n
	}
	return -1
}

// Partition returns the size of the largest replica in both tiers, or -1 if it is unknown.
func (s *Sizes) Partition(topic string, partition int32) int64 {
	size := int64(-1)
	for broker := range s.Dirs { //det:ok a maximum
		if local := s.Replica(topic, partition, broker); local >= 0 {
			size = max(size, local+s.Tiers.Replicas[tierinfo.Key{Topic: topic, Partition: partition, Broker: broker}].RemoteBytes)
		}
	}
	return size
}

// Topic returns the size of a topic.
func (s *Sizes) Topic(t *kadm.TopicDetail) TopicSize {
	size := TopicSize{LocalBytes: -1}
	for _, p := range t.Partitions { //det:ok sums
		var remote int64
		for _, broker := range p.Replicas {
			if n := s.Replica(t.Topic, p.Partition, broker); n >= 0 {
				size.LocalBytes = max(size.LocalBytes, 0) + n
			}
			remote = max(remote, s.Tiers.Replicas[tierinfo.Key{Topic: t.Topic, Partition: p.Partition, Broker: broker}].RemoteBytes)
		}
		size.RemoteBytes += remote
	}
	return size
}

// AddSizes sets Size in each topic. If some brokers fail, the error is a *PartialError.
func (c *Client) AddSizes(ctx context.Context, topics []Topic) error {
	details, err := c.adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return RequestError(err, "")
	}
	var failed PartialError
	sizes, err := ReadSizes(ctx, c.adm, c.raw)
	if err != nil {
		failed.Add("log directories", err, "")
	}
	for i := range topics {
		detail := details[topics[i].Topic]
		topics[i].Size = new(sizes.Topic(&detail))
	}
	return failed.Err()
}
