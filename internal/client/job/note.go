package job

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

const (
	noteFormat   = "moldau-job-1"
	noteBytesMax = 1 << 20 // after decompression
)

// Note is a value that is stored with a group's offset for one partition of the job's topic. Its metadata is the
// Base64 form of noteFormat, an optional streamsinfo.PermanentNote, a line break and the deflated JSON.
type Note struct {
	Group     string
	Partition int32
	Value     any
	// Permanent exempts the note from offsets.retention.minutes.
	Permanent bool
}

// encoder encodes notes. It reuses its compressor, which is large.
type encoder struct{ compressor *flate.Writer }

func (e *encoder) encode(n Note) (string, error) {
	out := bytes.NewBufferString(noteFormat)
	if n.Permanent {
		out.WriteString(" " + streamsinfo.PermanentNote)
	}
	out.WriteByte('\n')
	if e.compressor == nil {
		e.compressor, _ = flate.NewWriter(out, flate.HuffmanOnly) // the level is valid
	}
	e.compressor.Reset(out)
	err := cmp.Or(json.NewEncoder(e.compressor).Encode(n.Value), e.compressor.Close())
	return base64.StdEncoding.EncodeToString(out.Bytes()), err
}

func decodeNote(metadata string, into any) error {
	data, err := base64.StdEncoding.DecodeString(metadata)
	header, body, _ := bytes.Cut(data, []byte("\n"))
	format, _, _ := bytes.Cut(header, []byte(" "))
	if err != nil || string(format) != noteFormat {
		return errors.New("another program or a newer version has written it")
	}
	return json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(body)), noteBytesMax)).Decode(into)
}

// ReadNotes returns a group's notes on a topic, by partition. With stable, it fails while a transaction is
// changing them.
func ReadNotes[T any](ctx context.Context, client *kgo.Client, group, topic string, stable bool) (map[int32]*T, error) {
	if stable {
		ctx = kadm.RequireStable(ctx)
	}
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	err = cmp.Or(err, offsets.Error())
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("cannot read the progress in group %s: %w", group, err)
	}
	notes := map[int32]*T{}
	for partition, offset := range offsets[topic] { //det:ok the result is a map
		if offset.Metadata == "" {
			continue
		}
		notes[partition] = new(T)
		err := decodeNote(offset.Metadata, notes[partition])
		if err != nil {
			return nil, fmt.Errorf("cannot read the progress in group %s: %w", group, err)
		}
	}
	return notes, nil
}

// stage adds a note to the open transaction.
func (s *Session) stage(ctx context.Context, n Note) error {
	metadata, err := s.encoder.encode(n)
	if err != nil {
		return err
	}
	id, epoch, err := s.producer.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: s.Lock, ProducerID: id, ProducerEpoch: epoch, Group: n.Group}
	commit := kmsg.NewTxnOffsetCommitRequest()
	commit.TransactionalID, commit.ProducerID, commit.ProducerEpoch, commit.Group = s.Lock, id, epoch, n.Group
	offset := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	offset.Partition, offset.Offset, offset.Metadata = n.Partition, -1, &metadata
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: s.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{offset}},
	}
	err = s.request(ctx, &add)
	if err == nil {
		err = s.request(ctx, &commit)
	}
	if errors.Is(err, kerr.OffsetMetadataTooLarge) {
		const format = "the progress needs %d bytes: raise offset.metadata.max.bytes, or shorten the filter: %w"
		return fmt.Errorf(format, len(metadata), err)
	}
	return err
}

// request sends a request of a transaction until the coordinator accepts or rejects it.
func (s *Session) request(ctx context.Context, req kmsg.Request) error {
	return s.retry(ctx, func() error { return send(ctx, s.producer, req) })
}

// send returns the error of a request to a coordinator, including the error code of its response.
func send(ctx context.Context, client *kgo.Client, req kmsg.Request) error {
	resp, err := client.Request(ctx, req)
	if err != nil {
		return err
	}
	var code int16
	switch r := resp.(type) {
	case *kmsg.AddOffsetsToTxnResponse:
		code = r.ErrorCode
	case *kmsg.EndTxnResponse:
		code = r.ErrorCode
	case *kmsg.HeartbeatResponse:
		code = r.ErrorCode
	case *kmsg.SyncGroupResponse:
		code = r.ErrorCode
	case *kmsg.LeaveGroupResponse:
		code = r.ErrorCode
	case *kmsg.TxnOffsetCommitResponse:
		for _, topic := range r.Topics {
			for _, partition := range topic.Partitions {
				code = cmp.Or(code, partition.ErrorCode)
			}
		}
	}
	return kerr.ErrorForCode(code)
}
