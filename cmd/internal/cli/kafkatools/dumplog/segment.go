package dumplog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/broker/dump"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// contents returns the labeled parts of a record, such as "key: k" and "payload: v".
type contents func(*batch.Record) ([]string, error)

func (d *dumper) segment(path string) error {
	f, err := Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	limit := d.Long("max-bytes")
	if limit != math.MaxInt32 {
		f.size = min(f.size, limit)
	}
	var gaps []string
	defer func() { d.report("Non-consecutive offsets in ", path, gaps) }()
	at, previous := int64(0), int64(-1)
	for {
		h, b, err := f.Batch(at)
		if b == nil {
			if err == nil && at < f.size && limit == math.MaxInt32 {
				d.printf("Found %d invalid bytes at the end of %s\n", f.size-at, filepath.Base(path))
			}
			return err
		}
		d.batch(at, &h, batch.CheckCRC(b) == nil)
		if at += int64(len(b)); d.contents == nil && !d.Has("deep-iteration") {
			continue
		}
		if err := f.Records(h, b, func(r *batch.Record) error {
			if previous >= 0 && r.Offset != previous+1 {
				gaps = append(gaps, fmt.Sprintf("  %d is followed by %d", previous, r.Offset))
			}
			previous = r.Offset
			return d.record(&h, r)
		}); err != nil {
			return err
		}
	}
}

// optionalLong formats a number as Java's OptionalLong does.
func optionalLong(n int64, present bool) string {
	if !present {
		return "OptionalLong.empty"
	}
	return fmt.Sprintf("OptionalLong[%d]", n)
}

func (d *dumper) batch(at int64, h *batch.Header, valid bool) {
	codec := "encrypted"
	if !h.IsSealed() {
		codec = h.Codec().String()
	}
	d.printf("baseOffset: %d lastOffset: %d count: %d baseSequence: %d lastSequence: %d producerId: %d producerEpoch: %d partitionLeaderEpoch: %d "+
		"isTransactional: %t isControl: %t deleteHorizonMs: %s position: %d %s: %d size: %d magic: %d compresscodec: %s crc: %d isvalid: %t\n",
		h.BaseOffset, h.LastOffset(), h.Count, h.BaseSequence, h.LastSequence(), h.ProducerID, h.ProducerEpoch, h.LeaderEpoch,
		h.IsTransactional(), h.IsControl(), optionalLong(h.DeleteHorizon()), at, h.TimestampType(), h.MaxTimestamp, h.Size(), h.Magic, codec, h.CRC, valid)
}

func (d *dumper) record(h *batch.Header, r *batch.Record) (err error) {
	var parts, more []string
	if !d.Has("skip-record-metadata") {
		parts = append(parts, metadata(h, r))
		if h.IsControl() {
			more, err = d.control(r)
		}
	}
	if d.contents != nil && !h.IsControl() {
		more, err = d.contents(r)
	}
	if err != nil {
		return err
	}
	if parts = append(parts, more...); len(parts) > 0 {
		d.printf("| %s", strings.Join(parts, " "))
	}
	d.printf("\n")
	return nil
}

func metadata(h *batch.Header, r *batch.Record) string {
	sequence := h.BaseSequence
	if sequence >= 0 {
		sequence = batch.AddSequence(sequence, r.OffsetDelta)
	}
	var keys []string
	it := r.Headers()
	for header, ok := it.Next(); ok; header, ok = it.Next() {
		keys = append(keys, string(header.Key))
	}
	return fmt.Sprintf("offset: %d %s: %d keySize: %d valueSize: %d sequence: %d headerKeys: [%s]",
		r.Offset, h.TimestampType(), r.Timestamp, sizeOf(r.Key), sizeOf(r.Value), sequence, strings.Join(keys, ","))
}

func sizeOf(b []byte) int {
	if b == nil {
		return -1
	}
	return len(b)
}

func (d *dumper) control(r *batch.Record) ([]string, error) {
	c, err := batch.ParseControl(r.Key, r.Value)
	if err != nil {
		return nil, err
	}
	if c.EndTxn != nil {
		return []string{fmt.Sprintf("endTxnMarker: %s coordinatorEpoch: %d", c.Type, c.EndTxn.CoordinatorEpoch)}, nil
	}
	text, err := d.json.Control(c.Type, r.Value)
	if errors.Is(err, dump.ErrUnknownRecord) {
		return []string{fmt.Sprintf("controlType: UNKNOWN(%d)", int16(c.Type))}, nil
	}
	return []string{text}, err
}

// decoder returns the decoder that the options select, or nil if keys and values are not printed.
func (d *dumper) decoder() (contents, error) {
	switch {
	case d.Has("offsets-decoder"):
		return d.coordinator(kafka.OffsetsTopicName), nil
	case d.Has("transaction-log-decoder"):
		return d.coordinator("__transaction_state"), nil
	case d.Has("cluster-metadata-decoder"):
		return d.clusterMetadata, nil
	case d.Has("share-group-state-decoder"):
		return d.coordinator("__share_group_state"), nil
	case !d.Has("print-data-log", "key-decoder-class", "value-decoder-class"):
		return nil, nil
	}
	key, keyErr := classDecoder(d.String("key-decoder-class"))
	value, valueErr := classDecoder(d.String("value-decoder-class"))
	return func(r *batch.Record) (parts []string, err error) {
		add := func(label string, decode func([]byte) (string, error), b []byte) {
			if b != nil {
				text, cause := decode(b)
				parts, err = append(parts, label+text), cmp.Or(err, cause)
			}
		}
		add("key: ", key, r.Key)
		add("payload: ", value, r.Value)
		return parts, err
	}, cmp.Or(keyErr, valueErr)
}

func (d *dumper) clusterMetadata(r *batch.Record) ([]string, error) {
	text, err := d.json.Metadata(r.Value)
	if err != nil {
		text = fmt.Sprintf("Error at %d, skipping. %v", r.Offset, err)
	}
	return []string{"payload: " + text}, nil
}

func (d *dumper) coordinator(topic string) contents {
	return func(r *batch.Record) ([]string, error) {
		if r.Key == nil {
			return nil, fmt.Errorf("the record at offset %d has no key, so it does not belong to %s", r.Offset, topic)
		}
		decoded, err := d.json.Coordinator(topic, r.Key, r.Value, true)
		switch {
		case errors.Is(err, dump.ErrUnknownRecord):
			return []string{fmt.Sprintf("key: Unknown record type %d at offset %d, skipping.", decoded.Type, r.Offset)}, nil
		case err != nil:
			return []string{fmt.Sprintf("key: Error at offset %d, skipping. %v", r.Offset, err)}, nil
		}
		payload := "<DELETE>"
		if decoded.Value != "" {
			payload = fmt.Sprintf(`{"version":"%d","data":%s}`, decoded.Version, decoded.Value)
		}
		return []string{fmt.Sprintf(`key: {"type":"%d","data":%s}`, decoded.Type, decoded.Key), "payload: " + payload}, nil
	}
}
