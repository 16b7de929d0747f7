package console

import (
	"context"
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// rewriter returns a function that serializes JSON like an existing key or value. It keeps the schema ID and the
// Protobuf message indexes, and leaves them in header if that is where they are.
func (s *schemas) rewriter(ctx context.Context, data, header []byte) (api.Encode, error) {
	id, payload, err := serde.Split(data, header)
	if err != nil {
		return nil, err
	}
	codec, err := s.registry.Codec(ctx, id)
	if err != nil {
		return nil, err
	}
	message := func(payload []byte) []byte { return payload }
	_, isProtobuf := codec.Schema().(*schema.ProtobufSchema)
	if isProtobuf {
		message = skipIndexes
		codec, err = protobufWriter(codec, payload)
	} else {
		err = codec.CheckWritable()
	}
	if err != nil {
		return nil, err
	}
	prefix := data[:max(len(data)-len(message(payload)), 0)]
	return func(text []byte) ([]byte, error) {
		edited, err := codec.ImportJSON(text, timeunit.Schema)
		if err != nil {
			return nil, err
		}
		return append(append([]byte{}, prefix...), message(edited)...), nil // an empty message is not null
	}, nil
}

// protobufWriter returns the codec for the message type of a payload. It fails if JSON loses a part of the payload.
func protobufWriter(file *serde.Codec, payload []byte) (*serde.Codec, error) {
	text, err := file.ToJSON(payload)
	if err != nil {
		return nil, err
	}
	codec, err := file.ForMessage(serde.RecordName(file.Schema(), payload))
	if err != nil {
		return nil, err
	}
	again, err := codec.FromJSON(text)
	if err != nil {
		return nil, err
	}
	var before, after proto.Message
	err = errors.Join(codec.Unmarshal(payload, &before), codec.Unmarshal(again, &after))
	if err == nil && !proto.Equal(before, after) {
		err = errors.New("the message has fields that its schema does not describe")
	}
	return codec, err
}

// skipIndexes returns a valid Protobuf payload without its message indexes, which follow their count.
func skipIndexes(payload []byte) []byte {
	count, size := binary.Varint(payload)
	for range count {
		_, next := binary.Varint(payload[size:])
		size += next
	}
	return payload[size:]
}
