package console

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

const (
	// missingFor is how long a failed schema lookup is cached. Many binary keys start with bytes
	// that look like a schema ID, and a search would otherwise query the registry for each record.
	missingFor = 10 * time.Second
	missingMax = 1000 // schema IDs
)

// schemas decodes and encodes records with a Schema Registry.
type schemas struct {
	registry *serde.Registry
	lifetime context.Context
	clock    clock.Clock

	mu      sync.Mutex
	missing map[lookup]missing
}

// lookup identifies a failed request, which may have failed only for its caller.
type lookup struct {
	reader *service.Caller
	id     serde.ID
}

type missing struct {
	err   error
	until clock.Mono
}

// readerKey is the context key of the caller whose records are being decoded.
type readerKey struct{}

// decoder returns the decoder for the request that ctx belongs to.
func (s *schemas) decoder(ctx context.Context) records.Decoder {
	reader := service.CallerOf(ctx)
	return func(_ string, _ bool, data []byte) *records.Decoded { return s.decode(reader, data) }
}

func (s *schemas) decode(reader *service.Caller, data []byte) *records.Decoded {
	id, payload, err := serde.Split(data, nil)
	if err != nil || id == (serde.ID{}) { // no schema has ID 0, but small 8-byte integers start with these bytes
		return nil
	}
	codec, err := s.codec(reader, id)
	if err != nil {
		return lookupFailure(err)
	}
	text, err := codec.ToJSON(payload)
	if err != nil {
		return &records.Decoded{Error: "schema " + id.String() + ": " + err.Error()}
	}
	_, avro := codec.Schema().(*schema.AvroSchema)
	_, protobuf := codec.Schema().(*schema.ProtobufSchema)
	return &records.Decoded{JSON: text, Schema: "schema " + id.String(), Unions: avro, Protobuf: protobuf, HasJSONName: codec.HasJSONName}
}

// lookupFailure describes data whose schema the registry has not returned.
func lookupFailure(err error) *records.Decoded {
	if errors.Is(err, serde.ErrNoAnswer) {
		return &records.Decoded{Error: "the Schema Registry does not respond", Unavailable: true}
	}
	rejected, ok := errors.AsType[*serde.Error](err)
	return &records.Decoded{Error: err.Error(), Unavailable: !ok || rejected.Status != http.StatusNotFound}
}

func (s *schemas) codec(reader *service.Caller, id serde.ID) (*serde.Codec, error) {
	key := lookup{reader, id}
	s.mu.Lock()
	m, known := s.missing[key]
	s.mu.Unlock()
	if known && s.clock.Mono().Sub(m.until) < 0 {
		return nil, m.err
	}
	codec, err := s.registry.Codec(context.WithValue(s.lifetime, readerKey{}, reader), id)
	if err != nil {
		m = missing{err, s.clock.Mono().Add(missingFor)}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.missing == nil || len(s.missing) >= missingMax {
			s.missing = map[lookup]missing{}
		}
		s.missing[key] = m
	}
	return codec, err
}

// encoder returns a function that serializes JSON with the current latest schema of a subject.
func (s *schemas) encoder(ctx context.Context, subject string, unit timeunit.Unit) (api.Encode, error) {
	latest, err := s.registry.Version(ctx, subject, -1)
	if err == nil {
		err = latest.Codec.CheckWritable()
	}
	if err != nil {
		return nil, err
	}
	return func(text []byte) ([]byte, error) {
		payload, err := latest.Codec.ImportJSON(text, unit)
		if err != nil {
			return nil, err
		}
		return append(latest.ID.Append(nil), payload...), nil
	}, nil
}

// version returns the schema of a version of a subject, or of the latest one for -1.
func (s *schemas) version(ctx context.Context, subject string, version int) (schema.Schema, error) {
	registered, err := s.registry.Version(ctx, subject, version)
	if err != nil {
		return nil, err
	}
	return registered.Codec.Schema(), nil
}

func (s *schemas) latestVersion(ctx context.Context, subject string) (int, error) {
	latest, err := s.registry.Version(ctx, subject, -1)
	if err != nil {
		return 0, err
	}
	return latest.Version, nil
}
