// Package tierinfo reads the state of tiered storage from Moldau's tagged field of DescribeLogDirs.
// Apache Kafka ignores the field, so the result is empty there.
package tierinfo

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Key identifies a replica.
type Key struct {
	Topic             string
	Partition, Broker int32
}

// Replica is the state of a replica of a tiered partition.
type Replica struct {
	LocalBytes  int64 `json:"localBytes"`
	RemoteBytes int64 `json:"remoteBytes"`
	LogStart    int64 `json:"logStartOffset"`
	LocalStart  int64 `json:"localStartOffset"`
	// UploadLag is the number of offsets that are not uploaded.
	UploadLag int64 `json:"uploadLag"`
}

// Broker is the state of a broker that has an object store. The counts begin at its start.
type Broker struct {
	ID          int32 `json:"id"`
	StoreUp     bool  `json:"storeUp"`
	CacheHits   int64 `json:"cacheHits"`
	CacheMisses int64 `json:"cacheMisses"`
}

// State is what the brokers report.
type State struct {
	Replicas map[Key]Replica
	Brokers  []Broker // sorted by ID
}

// Read asks all brokers. If some fail, it returns the first error and the state of the others.
func Read(ctx context.Context, client *kgo.Client) (s State, err error) {
	s.Replicas = map[Key]Replica{}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.UnknownTags.Set(extension.TagTier, nil)
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			err = cmp.Or(err, shard.Err)
			continue
		}
		resp := shard.Resp.(*kmsg.DescribeLogDirsResponse)
		err = cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
		s.add(shard.Meta.NodeID, resp)
	}
	slices.SortFunc(s.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	return s, err
}

func (s *State) add(broker int32, resp *kmsg.DescribeLogDirsResponse) {
	if v := values(&resp.UnknownTags); len(v) >= 3 {
		s.Brokers = append(s.Brokers, Broker{ID: broker, StoreUp: v[0] != 0, CacheHits: v[1], CacheMisses: v[2]})
	}
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if v := values(&p.UnknownTags); len(v) >= 5 {
					s.Replicas[Key{t.Topic, p.Partition, broker}] = Replica{
						LocalBytes: p.Size, RemoteBytes: v[0], LogStart: v[1], LocalStart: v[2], UploadLag: max(v[4]-v[3], 0),
					}
				}
			}
		}
	}
}

func values(tags *kmsg.Tags) (all []int64) {
	tags.Each(func(key uint32, b []byte) {
		for ; key == extension.TagTier && len(b) >= 8; b = b[8:] {
			all = append(all, int64(binary.BigEndian.Uint64(b)))
		}
	})
	return all
}
