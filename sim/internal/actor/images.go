package actor

import (
	"bytes"
	"encoding/json/v2"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
)

// ScanImage records a node's metadata image. It skips an image that is empty or in the middle of a
// transaction.
func ScanImage(r *Recorder, node int32, img *metaimage.Image) {
	if img.Empty() || img.InTransaction() {
		return
	}
	text, err := textOf(img)
	if err != nil {
		r.Fail(scanName, "image of the metadata: "+err.Error())
		return
	}
	op := &history.Op{Client: scanName, Node: node, Kind: history.KindMetadataImage, Read: ReadOf(history.Unknown, []history.Record{{
		Offset: img.Offset(), Epoch: img.Epoch(), Value: hash(text), ProducerID: history.Unknown, ProducerEpoch: history.Unknown, Sequence: history.Unknown,
	}})}
	r.Begin(op)
	r.End(op, history.OutcomeOK, 0, r.Now())
}

// textOf formats everything that a node's components can read from an image. It does not use the
// snapshot records, because a field that snapshots omit would be missing on every node and go
// unnoticed.
func textOf(img *metaimage.Image) ([]byte, error) {
	var b bytes.Buffer
	var failed error
	add := func(values ...any) {
		if err := json.MarshalWrite(&b, values); err != nil && failed == nil {
			failed = err
		}
	}
	add(img.ClusterID(), img.NextProducerID())
	for name, level := range img.Features() {
		add(name, level)
	}
	for _, c := range img.Controllers() {
		add(c)
	}
	for _, broker := range img.Brokers() {
		add(broker)
	}
	for name, t := range img.Topics() {
		add(name, t.ID)
		for _, p := range t.Partitions() {
			add(p)
		}
	}
	for key, value := range img.Configs() {
		add(key, value)
	}
	return b.Bytes(), failed
}
