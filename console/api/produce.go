package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/internal/recordfile"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde"
)

var errNoRegistry = httpError{http.StatusNotImplemented, "Schema Registry is not configured: set schema.registry.url"}

// produceRequest is a record as the user entered it. A key or value with a subject is entered as
// JSON and serialized with the latest schema of that subject.
type produceRequest struct {
	recordfile.Line
	KeySubject   string `json:"keySubject"`
	ValueSubject string `json:"valueSubject"`
}

// writeRecord produces one record.
func writeRecord(r *request) (any, error) {
	var w produceRequest
	if err := body(r, &w); err != nil {
		return nil, err
	}
	e, err := w.Entry()
	if err != nil {
		return nil, badRequest(err.Error())
	}
	encode, err := r.encoder(w.KeySubject, w.ValueSubject, timeunit.Schema)
	if err != nil {
		return nil, err
	}
	if err := encode(&e); err != nil {
		return nil, err
	}
	e.Topic = r.PathValue("topic")
	return r.produceOne(e.Record, w.Partition)
}

// produceOne produces a record to a partition, or to the partition of its key if partition is nil.
func (r *request) produceOne(rec *kgo.Record, partition *int32) (any, error) {
	ctx, producer := r.Context(), &r.api.producer
	if partition != nil {
		count, err := producer.Refresh(ctx, r.api.Clock, r.client, rec.Topic)
		if err != nil {
			return nil, err
		}
		if count > 0 && (*partition < 0 || *partition >= count) {
			const format = "topic %s has no partition %d: choose one from 0 to %d"
			return nil, badRequest(fmt.Sprintf(format, rec.Topic, *partition, count-1))
		}
		rec.Partition, rec.Context = *partition, pinned(ctx)
	}
	err := producer.ProduceSync(ctx, r.api.Clock, r.client, rec).FirstErr()
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		text := fmt.Sprintf("topic %q does not exist: create it, or choose another topic", rec.Topic)
		return nil, httpError{http.StatusNotFound, text}
	}
	if err != nil {
		return nil, r.admin().ExplainProduce(ctx, rec.Topic, err)
	}
	return map[string]any{"topic": rec.Topic, "partition": rec.Partition, "offset": rec.Offset}, nil
}

// encoder returns a function that serializes records with the latest schemas of two subjects. It
// leaves a key or value unchanged if it has no subject, is null, or was given as base64.
func (r *request) encoder(keySubject, valueSubject string, unit timeunit.Unit) (func(*recordfile.Entry) error, error) {
	key, err := r.partEncoder("key", keySubject, unit)
	if err != nil {
		return nil, err
	}
	value, err := r.partEncoder("value", valueSubject, unit)
	if err != nil {
		return nil, err
	}
	return func(e *recordfile.Entry) (err error) {
		if e.KeyDecoded && keySubject == "" || e.ValueDecoded && valueSubject == "" {
			return badRequest("this message was serialized with a schema, but the file has only its " +
				"decoded or edited text: choose a subject to serialize it with")
		}
		if e.Key != nil && !e.KeyBytes {
			e.Key, err = key(e.Key)
			e.Headers = withoutSchemaID(e.Headers, serde.KeyHeader, keySubject)
		}
		if e.Value != nil && !e.ValueBytes && err == nil {
			e.Value, err = value(e.Value)
			e.Headers = withoutSchemaID(e.Headers, serde.ValueHeader, valueSubject)
		}
		return err
	}, nil
}

// withoutSchemaID removes the schema ID header of a key or value that was serialized with a subject. Consumers
// would prefer that header to the new ID before the payload.
func withoutSchemaID(headers []kgo.RecordHeader, name, subject string) []kgo.RecordHeader {
	if subject == "" {
		return headers
	}
	return slices.DeleteFunc(slices.Clone(headers), func(h kgo.RecordHeader) bool { return h.Key == name })
}

func (r *request) partEncoder(part, subject string, unit timeunit.Unit) (Encode, error) {
	switch {
	case subject == "":
		return func(text []byte) ([]byte, error) { return text, nil }, nil
	case r.cluster.EncoderOf == nil && r.cluster.Encoder == nil:
		return nil, errNoRegistry
	}
	encode, err := r.cluster.encoderOf(r.Context(), subject, unit)
	if err != nil {
		return nil, badRequest("cannot load the " + part + " schema: " + err.Error())
	}
	return withRemedies(part, encode), nil
}

// withRemedies returns an Encode function whose errors tell the user what to correct in the key or value.
func withRemedies(part string, encode Encode) Encode {
	return func(text []byte) ([]byte, error) {
		if !json.Valid(text) {
			reason := "the " + part + " must be valid JSON to be serialized with a schema"
			_, err := tree.Parse(string(text)) // unlike encoding/json, it reports the line and the column
			if err != nil {
				reason += ": " + err.Error()
			}
			return nil, badRequest(reason)
		}
		data, err := encode(text)
		if err != nil {
			cause := strings.TrimPrefix(err.Error(), "the value does not match the schema: ")
			if errors.Is(err, timeunit.ErrUnstated) {
				cause += ": write it in ISO 8601, or choose the unit of such numbers"
			}
			return nil, badRequest("the " + part + " does not match its schema: " + cause)
		}
		return data, nil
	}
}

func (c *Cluster) encoderOf(ctx context.Context, subject string, unit timeunit.Unit) (Encode, error) {
	if c.EncoderOf != nil {
		return c.EncoderOf(ctx, subject, unit)
	}
	return func(text []byte) ([]byte, error) { return c.Encoder(ctx, subject, text) }, nil
}
