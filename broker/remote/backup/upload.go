package backup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// putsMax is the number of objects that a broker uploads concurrently.
	putsMax = 4
	// pauseMax is how long the cleaner skips a log while no upload runs.
	pauseMax = time.Minute
)

// uploadRequest starts an upload if it has jobs, and otherwise polls the upload with its ID.
type uploadRequest struct {
	ID       uint64
	Sequence int64
	Jobs     []catalog.Job `json:",omitempty"`
}

// uploaded is the response to opUpload. It has Results if it is Done.
type uploaded struct {
	Done    bool
	Bytes   int64
	Results []result `json:",omitempty"`
}

// result lists the stored extents of a job. After an error they do not reach the noted end.
type result struct {
	ID      kafka.TopicPartition
	Extents []catalog.Extent
	Error   string `json:",omitempty"`
}

func (s *Service) upload(r uploadRequest) (uploaded, error) {
	if len(r.Jobs) > 0 {
		s.uploads.start(s.ctx, r.ID, func(ctx context.Context, t *task[uploaded]) (uploaded, error) {
			u := &uploader{s: s, sequence: r.Sequence, progress: &t.bytes, slots: make(chan struct{}, bound.Of("backup.puts", putsMax, 1, 2)), failed: map[catalog.Object]error{}}
			results := u.run(ctx, r.Jobs)
			return uploaded{Done: true, Bytes: t.bytes.Load(), Results: results}, nil
		})
	}
	t, done, err := s.uploads.poll(s, r.ID)
	switch {
	case err != nil:
		return uploaded{}, err
	case done:
		return t.result, nil
	}
	return uploaded{Bytes: t.bytes.Load()}, nil
}

// packedBytesMax returns the size from which a log's new records get an object of their own.
func (s *Service) packedBytesMax() int { return s.cfg.ObjectBytes / 4 }

// uploader executes the jobs of one request. One goroutine reads the logs.
type uploader struct {
	s        *Service
	sequence int64
	progress *atomic.Int64

	pack       []byte
	packObject catalog.Object

	slots  chan struct{}
	puts   sync.WaitGroup
	mu     sync.Mutex
	failed map[catalog.Object]error
}

func (u *uploader) run(ctx context.Context, jobs []catalog.Job) []result {
	ctx, cancel := context.WithCancelCause(ctx) // the first failed object ends the upload
	defer cancel(nil)
	u.s.pauses.extend()
	put := func(o catalog.Object, data []byte) { u.put(ctx, cancel, o, data) }
	results := make([]result, len(jobs))
	var cleaned []kafka.TopicPartition
	for i := range jobs {
		extents, err := u.copyLog(ctx, &jobs[i], put)
		if results[i] = (result{ID: jobs[i].ID, Extents: extents}); err != nil {
			results[i].Error = err.Error()
		}
		if errors.Is(err, errCleaned) {
			cleaned = append(cleaned, jobs[i].ID)
		}
	}
	if len(u.pack) > 0 {
		put(u.packObject, u.pack)
	}
	u.puts.Wait()
	u.s.pauses.set(cleaned, u.s.cfg.Clock.Mono().Add(pauseMax))
	for i := range results {
		r := &results[i]
		if at := slices.IndexFunc(r.Extents, func(e catalog.Extent) bool { return u.failed[e.Object] != nil }); at >= 0 {
			r.Extents, r.Error = r.Extents[:at], u.failed[r.Extents[at].Object].Error()
		}
	}
	return results
}

// put starts to store an object. It blocks while putsMax objects are in flight.
func (u *uploader) put(ctx context.Context, cancel context.CancelCauseFunc, o catalog.Object, data []byte) {
	u.slots <- struct{}{}
	u.puts.Go(func() {
		defer func() { <-u.slots }()
		if err := u.s.archive.Put(ctx, o.Name(u.s.archive.Cluster), data); err != nil {
			cancel(err)
			u.mu.Lock()
			defer u.mu.Unlock()
			u.failed[o] = context.Cause(ctx)
			return
		}
		u.progress.Add(int64(len(data)))
		u.s.uploadedBytes.Add(uint64(len(data)))
	})
}

// pauses holds the logs that the cleaner changed during their last upload. The cleaner skips them,
// so that the next attempt succeeds.
type pauses struct {
	mu      sync.Mutex
	logs    []kafka.TopicPartition
	running bool // an upload is in progress
	until   clock.Mono
}

func (p *pauses) extend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = true
}

func (p *pauses) set(logs []kafka.TopicPartition, until clock.Mono) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.logs, p.running, p.until = logs, false, until
}

// ledBy returns the paused logs that a broker leads. It will not be asked to upload the others.
func (p *pauses) ledBy(broker int32, img *metaimage.Image, now clock.Mono) []kafka.TopicPartition {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running && now >= p.until {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.logs), func(id kafka.TopicPartition) bool {
		partition := img.Partition(id)
		return partition == nil || partition.Leader != broker
	})
}

// Paused returns the logs that the cleaner must not start to clean. s may be nil.
func (s *Service) Paused() []kafka.TopicPartition {
	if s == nil {
		return nil
	}
	r := s.rules()
	if !r.protected {
		return nil
	}
	return s.pauses.ledBy(s.cfg.NodeID, r.img, s.cfg.Clock.Mono())
}
