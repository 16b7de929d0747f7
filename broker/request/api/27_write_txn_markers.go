package api

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// writeMarkers handles WriteTxnMarkers (key 27), which ends transactions in the partitions that
// this broker leads. If a partition hosts a coordinator, the coordinator writes the marker, because
// it must know the outcome. req is nil for a call from within the node.
func (h *Handler) writeMarkers(req *server.Request, r *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	w := &markerWrites{h: h, gone: h.cfg.Life.Over()}
	if req != nil {
		defer req.Waited(req.Now())
	}
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	resp.Version = r.Version
	img := h.cfg.Manager.Image()
	for i := range r.Markers {
		m := &r.Markers[i]
		marker := coord.Marker{
			Producer: coord.Producer{ID: m.ProducerID, Epoch: m.ProducerEpoch}, CoordinatorEpoch: m.CoordinatorEpoch, Commit: m.Committed,
		}
		if r.Version >= 2 {
			marker.Version = m.TransactionVersion
		}
		out := kmsg.NewWriteTxnMarkersResponseMarker()
		out.ProducerID = m.ProducerID
		for _, t := range m.Topics {
			topic := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			topic.Topic, topic.Partitions = t.Topic, make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for j, p := range t.Partitions {
				topic.Partitions[j].Partition = p
				one := marker
				one.Attempt = kafka.MarkerAttemptOf(&t, j)
				w.write(img.TopicByName(t.Topic), &one, &topic.Partitions[j])
			}
			out.Topics = append(out.Topics, topic)
		}
		resp.Markers = append(resp.Markers, out)
	}
	if !w.wait() {
		return nil
	}
	return resp
}

// markerWrites tracks the pending marker writes of one request.
type markerWrites struct {
	h       *Handler
	gone    <-chan struct{}
	pending []*markerWrite
}

// markerWrite is the write of one marker to one partition.
type markerWrite struct {
	out  *kmsg.WriteTxnMarkersResponseMarkerTopicPartition
	done chan kafka.ErrorCode
	once sync.Once
}

// write starts writing the marker of one partition.
func (w *markerWrites) write(t *metaimage.Topic, m *coord.Marker, out *kmsg.WriteTxnMarkersResponseMarkerTopicPartition) {
	if t == nil {
		out.ErrorCode = int16(kafka.ErrUnknownTopicOrPartition)
		return
	}
	hd, code := w.h.topicHandle(t, out.Partition)
	if code != kafka.ErrNone {
		out.ErrorCode = int16(code)
		return
	}
	one := &markerWrite{out: out, done: make(chan kafka.ErrorCode, 1)}
	w.pending = append(w.pending, one)
	if k := w.h.cfg.Coordinators.Of(t.Name); k != nil {
		go one.byCoordinator(hd, k, m, w.gone)
		return
	}
	raw, err := coord.EncodeMarker(w.h.cfg.Clock.Wall(), m)
	if err != nil {
		one.done <- kafka.ErrUnknownServerError
		return
	}
	header, err := batch.ParseHeader(raw)
	if err != nil {
		one.done <- kafka.ErrUnknownServerError
		return
	}
	part := shard.ProducePart{Handle: hd, Batch: seglog.BatchOf(&header), Data: buffer.Own(raw), Attempt: m.Attempt}
	part.Batch.EndsTransaction(m.Commit, m.CoordinatorEpoch, m.Version)
	p := &shard.Produce{Acks: replica.AcksAll, Timeout: w.h.cfg.Settings.RequestTimeout, Coordinator: true, Parts: []shard.ProducePart{part}, Done: one}
	p.Send()
}

// ProduceDone implements shard.ProduceDone.
func (m *markerWrite) ProduceDone(p *shard.Produce) {
	m.once.Do(func() { m.done <- p.Parts[0].Code })
}

// byCoordinator passes the marker to the partition's coordinator, unless the node stops first.
func (m *markerWrite) byCoordinator(hd *shard.Handle, k *coord.Kind, marker *coord.Marker, gone <-chan struct{}) {
	body := kmsg.NewPtrWriteTxnMarkersRequest()
	one := kmsg.NewWriteTxnMarkersRequestMarker()
	topic := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
	topic.Topic, topic.Partitions = k.Topic, []int32{m.out.Partition}
	one.Topics = append(one.Topics, topic)
	body.Markers = append(body.Markers, one)
	c := &shard.Call{Handle: hd, Body: body, ProducerID: -1, Marker: marker}
	code := kafka.ErrNotCoordinator
	select {
	case reply := <-c.Start():
		if resp, ok := reply.(*kmsg.WriteTxnMarkersResponse); ok {
			code = kafka.ErrorCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode)
		}
	case <-gone:
	}
	m.done <- code
}

// wait waits for all writes. It returns false if the node stops first.
func (w *markerWrites) wait() bool {
	for _, one := range w.pending {
		select {
		case code := <-one.done:
			if w.h.cfg.Settings.Mixed {
				code = mixed.MarkerCode(code)
			}
			one.out.ErrorCode = int16(code)
		case <-w.gone:
			return false
		}
	}
	return true
}
