package uplink

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// Versions of the requests that the follower sends.
const (
	fetchVersion         = 17
	fetchSnapshotVersion = 1
)

// fatalError is an error that stops the uplink permanently, because retrying cannot help.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }

// MissedRecovery is the failure of a node whose metadata dates from before a recovery of the quorum.
type MissedRecovery struct{ Term int32 }

func (e MissedRecovery) Error() string {
	return fmt.Sprintf("the metadata quorum was recovered in term %d", e.Term)
}

// follow continuously fetches the metadata log from the end of the published image.
func (u *Uplink) follow() {
	var l *link
	var b backoff
	responded, taken := false, clock.Mono(0) // since when this node has been mistaken for the active controller, or 0
	var tail uncommitted
	for !u.closed() {
		err := u.fetchNext(&l, &tail)
		switch now := u.cfg.Clock.Mono(); {
		case errors.Is(err, errTakenForActive) && taken == 0:
			taken = now
		case errors.Is(err, errTakenForActive) && !responded && now.Sub(taken) >= u.cfg.RegistrationTimeout:
			u.failAsDuplicate()
			return
		case !errors.Is(err, errNotController):
			responded, taken = responded || err == nil, 0
		}
		var fatal fatalError
		switch {
		case err == nil:
			b = backoff{}
			continue
		case errors.As(err, &fatal):
			u.cfg.OnFailure(err)
			return
		}
		if !u.wait(&b, "Fetch", err, nil) {
			break
		}
	}
	u.hangUp(l)
}

// fetchNext advances the published image by one response of the cluster's current controllers.
func (u *Uplink) fetchNext(l **link, tail *uncommitted) error {
	if !u.underKafka() {
		return u.fetchOnce(l)
	}
	err := u.fetchKRaft(l, tail)
	if errors.Is(err, ErrNotKRaft) {
		return u.switchControllers()
	}
	return err
}

// fetchOnce sends one Fetch request and applies the response.
func (u *Uplink) fetchOnce(l **link) error {
	img := u.cfg.Holder.Load()
	req := u.fetchRequest(img.Offset(), img.Epoch())
	wait := fetchWaitMax
	select {
	case <-u.caughtUp:
	default: // the node starts only once it knows that it has all committed records
		wait = catchUpWaitMax
		metarecord.SetAll(req)
	}
	req.MaxWaitMillis = int32(wait.Milliseconds())
	next, resp, err := u.call(*l, req, fetchWaitMax+requestTimeout)
	*l = next
	if err != nil {
		return err
	}
	p, err := fetchedPartition(resp)
	if err != nil {
		return err
	}
	return u.take(l, p)
}

// fetchRequest returns a request for the records that follow an offset, which has the given epoch. It does not wait.
func (u *Uplink) fetchRequest(last int64, lastEpoch int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.SetVersion(fetchVersion)
	req.ClusterID = &u.cfg.ClusterID
	req.ReplicaState.ID = u.cfg.NodeID
	req.MinBytes, req.MaxBytes = 1, fetchBytesMax
	rt := kmsg.NewFetchRequestTopic()
	rt.TopicID = kafka.MetadataTopicUUID
	rp := kmsg.NewFetchRequestTopicPartition()
	rp.FetchOffset, rp.LastFetchedEpoch = last+1, max(lastEpoch, 0)
	rp.PartitionMaxBytes, rp.ReplicaDirectoryID = fetchBytesMax, u.cfg.MetadataDirectory
	rp.CurrentLeaderEpoch = -1
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	return req
}

// fetchedPartition returns the only partition of a Fetch response.
func fetchedPartition(resp kmsg.Response) (*kmsg.FetchResponseTopicPartition, error) {
	fetched, ok := resp.(*kmsg.FetchResponse)
	if !ok {
		return nil, fmt.Errorf("fetch metadata: unexpected response type %T", resp)
	}
	if err := wireError("fetch metadata", fetched.ErrorCode); err != nil {
		return nil, err
	}
	if len(fetched.Topics) != 1 || len(fetched.Topics[0].Partitions) != 1 {
		return nil, errors.New("fetch metadata: the response has no partition")
	}
	return &fetched.Topics[0].Partitions[0], nil
}

// divergence returns the failure of a node whose published image is not part of the cluster's log.
func (u *Uplink) divergence(p *kmsg.FetchResponseTopicPartition) error {
	img := u.cfg.Holder.Load()
	return fatalError{fmt.Errorf("local metadata up to offset %d of epoch %d diverges from the cluster's at offset %d of epoch %d",
		img.Offset(), img.Epoch(), p.DivergingEpoch.EndOffset, p.DivergingEpoch.Epoch)}
}

// take applies the response's records, or the snapshot that it refers to, to the published image.
func (u *Uplink) take(l **link, p *kmsg.FetchResponseTopicPartition) error {
	if err := wireError("fetch metadata", p.ErrorCode); err != nil {
		return err
	}
	if u.cfg.OnActive != nil && p.CurrentLeader.LeaderID >= 0 {
		u.cfg.OnActive(p.CurrentLeader.LeaderID)
	}
	if p.SnapshotID.EndOffset >= 0 && p.SnapshotID.Epoch >= 0 {
		return u.fetchSnapshot(l, raftmeta.SnapshotID{EndOffset: p.SnapshotID.EndOffset, Epoch: p.SnapshotID.Epoch})
	}
	if p.DivergingEpoch.Epoch >= 0 && p.DivergingEpoch.EndOffset >= 0 {
		return u.divergence(p)
	}
	codecs := metarecord.NewCodecs()
	for rest := p.RecordBatches; len(rest) > 0; {
		batch, after, err := metarecord.DecodeBatch(rest, codecs)
		if err != nil {
			return fatalError{fmt.Errorf("fetch metadata: %w", err)}
		}
		rest = after
		if batch.Control {
			continue
		}
		img, err := raftmeta.ApplyMissing(u.cfg.Holder.Load(), batch)
		if err != nil {
			return fatalError{fmt.Errorf("fetch metadata: %w", err)}
		}
		u.cfg.Holder.Publish(img)
	}
	switch {
	case p.HighWatermark < 0: // the responder is a standby that knows of no active controller
		if *l != nil && len(p.RecordBatches) == 0 {
			u.target.wrong((*l).endpoint)
		}
	case u.cfg.Holder.Load().Offset()+1 >= p.HighWatermark:
		u.setCaughtUp(p.CurrentLeader.LeaderID)
	}
	return nil
}

func (u *Uplink) setCaughtUp(controller int32) {
	u.caughtUpOnce.Do(func() {
		u.caughtUpWith = controller
		close(u.caughtUp)
	})
}

// CaughtUp returns a channel that is closed once the published image contains everything that was
// committed when the active controller was queried. A broker must not use an older image to verify
// its directories or to delete stray replicas.
func (u *Uplink) CaughtUp() <-chan struct{} { return u.caughtUp }

// CaughtUpWith returns the controller that was queried for CaughtUp. Call it only after that
// channel is closed.
func (u *Uplink) CaughtUpWith() int32 { return u.caughtUpWith }

// readSnapshot reads a whole checkpoint with send. replica and epoch are the requests' replica ID and leader epoch.
func (u *Uplink) readSnapshot(
	id raftmeta.SnapshotID, replica, epoch int32, send func(kmsg.Request) (kmsg.Response, error),
) (file []byte, _ error) {
	for {
		req := kmsg.NewPtrFetchSnapshotRequest()
		req.SetVersion(fetchSnapshotVersion)
		req.ClusterID, req.ReplicaID, req.MaxBytes = &u.cfg.ClusterID, replica, bound.Of[int32]("quorum.snapshot-chunk-bytes", snapshotChunkBytes, 64, 2048)
		rt := kmsg.NewFetchSnapshotRequestTopic()
		rt.Topic = kafka.MetadataTopicName
		rp := kmsg.NewFetchSnapshotRequestTopicPartition()
		rp.SnapshotID.EndOffset, rp.SnapshotID.Epoch = id.EndOffset, id.Epoch
		rp.Position, rp.CurrentLeaderEpoch = int64(len(file)), epoch
		rt.Partitions = append(rt.Partitions, rp)
		req.Topics = append(req.Topics, rt)
		resp, err := send(req)
		if err != nil {
			return nil, err
		}
		piece, err := snapshotChunk(resp, id, int64(len(file)))
		if err != nil {
			return nil, err
		}
		file = append(file, piece.Bytes...)
		if int64(len(file)) >= piece.Size {
			return file, nil
		}
	}
}

// toActive returns a function that sends a request with call, and keeps the connection in l.
func (u *Uplink) toActive(l **link) func(kmsg.Request) (kmsg.Response, error) {
	return func(req kmsg.Request) (resp kmsg.Response, err error) {
		*l, resp, err = u.call(*l, req, requestTimeout)
		return resp, err
	}
}

// fetchSnapshot reads a whole checkpoint and publishes its image.
func (u *Uplink) fetchSnapshot(l **link, id raftmeta.SnapshotID) error {
	file, err := u.readSnapshot(id, u.cfg.NodeID, -1, u.toActive(l))
	if err != nil {
		return err
	}
	img, _, err := raftmeta.LoadCheckpoint(u.cfg.ClusterID, id, file)
	if err != nil {
		return fatalError{err}
	}
	history := historyid.Of(img)
	if history.Compare(u.history()) == historyid.Later { // an older controller does not report that earlier
		err = u.mayAdopt(history, isClosed(u.caughtUp))
	}
	if err == nil {
		u.cfg.Holder.Publish(img)
	}
	return err
}

// snapshotChunk extracts the chunk at position from a response.
func snapshotChunk(resp kmsg.Response, id raftmeta.SnapshotID, position int64) (*kmsg.FetchSnapshotResponseTopicPartition, error) {
	r, ok := resp.(*kmsg.FetchSnapshotResponse)
	if !ok {
		return nil, fmt.Errorf("fetch snapshot %s: unexpected response type %T", id, resp)
	}
	what := fmt.Sprintf("fetch snapshot %s", id)
	if err := wireError(what, r.ErrorCode); err != nil {
		return nil, err
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("%s: the response has no partition", what)
	}
	p := &r.Topics[0].Partitions[0]
	if err := wireError(what, p.ErrorCode); err != nil {
		return nil, err
	}
	if p.Position != position || len(p.Bytes) == 0 || p.Size > snapshotBytesMax || position+int64(len(p.Bytes)) > p.Size {
		return nil, fmt.Errorf("%s: got %d bytes at position %d of %d, but requested position %d", what, len(p.Bytes), p.Position, p.Size, position)
	}
	return p, nil
}
