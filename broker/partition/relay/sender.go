package relay

import (
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// inlineBytesMax is the size up to which records stay in the response, because a reference would save little.
const inlineBytesMax = 256

// Sender is the store path on a leader's connection to one follower. Its methods belong to the
// connection's writer.
type Sender struct {
	s        *Service
	follower bundle.Follower
	wake     func()

	grant   bundle.Grant
	probed  int32             // the attempt that has had its probe
	probe   *bundle.Reference // for the next response
	scratch []byte

	uploads    []bundle.Upload // for the next response; guarded by Service.mu
	hasUploads atomic.Bool
}

// NewSender returns a Sender. It calls wake, which must not block, when HasUploads becomes true.
func (s *Service) NewSender(wake func()) *Sender {
	return &Sender{s: s, follower: bundle.Follower(s.senders.Add(1)), wake: wake}
}

// SetGrant applies the grant of a Fetch request.
func (x *Sender) SetGrant(g bundle.Grant) {
	x.grant = g
	x.scratch = nil // an idle connection keeps no memory
}

// Granted reports whether the follower accepts references.
func (x *Sender) Granted() bool { return x.grant.Mode == bundle.ModeStore }

// Probe adds a probe to the next response if the follower waits for one. The caller has records that could
// use the store, so idle topics cause no uploads.
func (x *Sender) Probe() {
	if x.grant.Mode != bundle.ModeProbe || x.grant.Attempt == x.probed {
		return
	}
	x.probe = x.s.addProbe(x)
	if x.probe != nil {
		x.probed = x.grant.Attempt
	}
}

// Referred describes records that travel through the store.
type Referred struct {
	bundle.Reference
	Bytes int64
	Next  int64 // as in logdir.Extent
}

// Refer adds the planned records of a partition to a bundle. It returns nil if they must use the network.
// That includes all failed reads, which the ordinary path repeats and reports.
func (x *Sender) Refer(h *shard.Handle, plan seglog.ReadPlan) *Referred {
	plan.MaxBytes = bundle.FullSize()
	plan.AtLeastOne = true
	ext, err := h.Read(plan)
	if err != nil || ext == nil {
		return nil
	}
	defer ext.Release()
	return x.refer(h.ID, ext)
}

func (x *Sender) refer(id kafka.TopicPartition, ext *logdir.Extent) *Referred {
	if ext.Len <= bound.Of[int64]("relay.inline-bytes", inlineBytesMax, 1, 128) {
		return nil
	}
	if int64(cap(x.scratch)) < ext.Len {
		x.scratch = make([]byte, buffer.ClassSize(int(ext.Len)))
	}
	records := x.scratch[:ext.Len]
	n, _ := ext.File.ReadAt(records, ext.Off) // a short read is the only failure that matters
	if n < len(records) || !ext.Valid() {
		return nil
	}
	pieces := x.s.add(x, id, records)
	if pieces == nil {
		return nil
	}
	mark.Hit("relay.records-referred")
	return &Referred{Reference: bundle.Reference{Checksum: bundle.Checksum(records), Pieces: pieces}, Bytes: ext.Len, Next: ext.Next}
}

// HasUploads reports whether the follower must get a response, because it waits for the end of an upload.
func (x *Sender) HasUploads() bool { return x.hasUploads.Load() }

// Take returns the probe and the ended uploads for a response. The caller has added all of its references.
func (x *Sender) Take() (probe *bundle.Reference, uploads []bundle.Upload) {
	probe = x.probe
	x.probe = nil
	if !x.HasUploads() {
		return probe, nil
	}
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	uploads = x.uploads
	x.uploads = nil
	x.hasUploads.Store(false)
	return probe, uploads
}
