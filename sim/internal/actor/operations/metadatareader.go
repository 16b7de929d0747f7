package operations

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const (
	metadataFetchVersion = 17
	metadataFetchBytes   = 1 << 20
)

// MetadataReader is an actor that fetches the metadata log as brokers do, from every controller
// that serves it.
type MetadataReader struct {
	Controllers []Controller
	Every       time.Duration // mean time between rounds
	Timeout     time.Duration
}

// Controller is a node and the host:port of its controller listener.
type Controller struct {
	Node    int32
	Address string
}

// Run implements Actor.
func (a MetadataReader) Run(env *actor.Env) {
	r := &metadataReader{MetadataReader: a, env: env, records: &actor.BatchReader{Metadata: true}}
	for _, c := range a.Controllers {
		r.cursors = append(r.cursors, &controllerCursor{Controller: c, epoch: history.Unknown})
	}
	defer r.close()
	for !env.Stopping() {
		for _, s := range r.cursors {
			if !env.Stopping() {
				r.fetch(s)
			}
		}
		env.Clock.Sleep(env.About(a.Every), env.Stop)
	}
}

// metadataReader is the state of a running MetadataReader.
type metadataReader struct {
	MetadataReader
	env     *actor.Env
	records *actor.BatchReader
	cursors []*controllerCursor
}

// controllerCursor is the read position in one controller's log.
type controllerCursor struct {
	Controller
	link     *actor.Link
	position int64
	epoch    int32 // epoch of the record before position
}

func (r *metadataReader) close() {
	for _, s := range r.cursors {
		if s.link != nil {
			s.link.Close(actor.ErrGivenUp)
		}
	}
}

// connected reports whether there is a connection to a controller. It reconnects if the last
// connection has ended.
func (r *metadataReader) connected(s *controllerCursor) bool {
	if s.link != nil && !s.link.IsDead() {
		return true
	}
	if s.link != nil {
		s.link.Close(actor.ErrGivenUp)
		s.link = nil
	}
	var err error
	s.link, err = actor.Dial(r.env, s.Node, s.Address, r.Timeout)
	return err == nil
}

// fetch fetches once from one controller. A standby controller that knows the active one rejects
// the request.
func (r *metadataReader) fetch(s *controllerCursor) {
	if !r.connected(s) {
		return
	}
	op := &history.Op{Client: r.env.Name, Node: s.Node, Kind: history.KindMetadataLog, Read: actor.ReadOf(s.position, nil)}
	r.env.Recorder.Begin(op)
	call := s.link.RoundTrip(s.request(), r.Timeout)
	if call.Err != nil {
		r.env.Recorder.End(op, history.OutcomeFailed, 0, call.At)
		return
	}
	resp := call.Resp.(*kmsg.FetchResponse)
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		r.env.Recorder.End(op, history.OutcomeFailed, resp.ErrorCode, call.At)
		return
	}
	p := &resp.Topics[0].Partitions[0]
	records, _, err := r.records.Read(p.RecordBatches, s.position)
	switch {
	case err != nil:
		r.env.Recorder.Fail(r.env.Name, "metadata: "+err.Error())
	case p.ErrorCode != 0:
	case p.DivergingEpoch.EndOffset >= 0: // the log has diverged; the checker sees the replacement records
		s.position, s.epoch = 0, history.Unknown
	case p.SnapshotID.EndOffset >= 0:
		s.position, s.epoch = p.SnapshotID.EndOffset, p.SnapshotID.Epoch
	case len(records) > 0:
		last := &records[len(records)-1]
		s.position, s.epoch = last.Offset+1, last.Epoch
	}
	op.Read.Records = records
	r.env.Recorder.Answered(op, p.ErrorCode, call.At)
}

func (s *controllerCursor) request() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionEpoch, req.MinBytes, req.MaxBytes = metadataFetchVersion, history.Unknown, 1, metadataFetchBytes
	p := kmsg.NewFetchRequestTopicPartition()
	p.CurrentLeaderEpoch, p.PartitionMaxBytes, p.FetchOffset, p.LastFetchedEpoch = history.Unknown, metadataFetchBytes, s.position, s.epoch
	req.Topics = []kmsg.FetchRequestTopic{{Topic: kafka.MetadataTopicName, TopicID: kafka.MetadataTopicUUID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}
