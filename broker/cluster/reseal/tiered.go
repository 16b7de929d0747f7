package reseal

import (
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// checked is the situation in which a partition's objects were found to need no rewrite. They stay
// that way within the leader epoch, because the leader's log needed no rewrite either.
type checked struct {
	leaderEpoch int32
	ringVersion int64
}

// tiered returns the metadata of a log's partition if it has objects, and otherwise nil.
func tiered(img *metaimage.Image, l Log) *metaimage.Partition {
	if p := img.Partition(l.Partition.ID()); p != nil && p.Root != nil && !p.Root.Empty() {
		return p
	}
	return nil
}

// uncheckedBytes returns the size of a log's objects, if this broker leads the partition and has
// not checked them.
func (r *Rewriter) uncheckedBytes(l Log) int64 {
	p := tiered(r.cfg.Image(), l)
	if p == nil || p.Leader != r.cfg.NodeID || r.checked[l.Partition.ID()] == (checked{p.LeaderEpoch, r.version}) {
		return 0
	}
	return p.Root.Bytes
}

// convertObjects rewrites the objects of the partitions that this broker leads. It skips a
// partition whose log is not yet clean, because that log could upload more old batches. began is
// the image at the start of the rewrite.
func (r *Rewriter) convertObjects(began *metaimage.Image, clean []Log) {
	var total int64
	for _, l := range clean {
		total += r.uncheckedBytes(l)
	}
	r.begin(total)
	for _, l := range clean {
		id := l.Partition.ID()
		p := tiered(r.cfg.Image(), l)
		if p == nil || r.stopped() {
			continue
		}
		var err error
		if r.uncheckedBytes(l) > 0 {
			if err = r.cfg.RewriteObjects(id, r.transform(l, id)); err == nil {
				r.checked[id] = checked{p.LeaderEpoch, r.version}
			}
		}
		// Every replica checks this, so that no partition is missed while its leader changes.
		if was, now := began.Partition(id), r.cfg.Image().Partition(id); err == nil && was != nil && now != nil && (now.LeaderEpoch != was.LeaderEpoch || now.Leader == metaimage.NoLeader) {
			err = kafka.ErrLeaderNotAvailable
		}
		if err != nil && r.failure == nil {
			r.failure = fmt.Errorf("tiered objects of %s-%d: %w", l.Partition.Topic(), id.Partition, err)
		}
	}
}

func (r *Rewriter) transform(l Log, id kafka.TopicPartition) func([]byte) ([]byte, error) {
	return func(b []byte) ([]byte, error) {
		r.progress(int64(len(b)))
		return l.Partition.Keys().Reseal(nil, b, id, nil)
	}
}
