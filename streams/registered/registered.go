// Package registered has codecs for records whose schema lives in a Schema Registry:
// Avro, JSON Schema and Protobuf, in the format of Confluent's serializers.
//
//	registry, err := serde.NewRegistry(serde.Config{URL: "http://127.0.0.1:8081", HTTP: http.DefaultClient})
//	orders := streams.From(b, "orders", streams.String{}, registered.Value[Order](registry, "orders"))
//
// While the registry is down, the application waits for it (streams.Temporary). If the registry refuses
// the credentials, or has no schema to write with, Run ends (streams.Fatal). A record with an unknown
// schema id, or one that does not fit its schema, goes to OnFailure.
package registered

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/streams"
)

// Value is the codec for the values of a topic. Each record is read by the schema it
// was written with; it is written with the newest one of the subject when the first
// record is.
func Value[T any](r *serde.Registry, topic string) streams.Codec[T] {
	return Subject[T](r, topic+"-value")
}

// Key is the codec for the keys of a topic.
func Key[T any](r *serde.Registry, topic string) streams.Codec[T] {
	return Subject[T](r, topic+"-key")
}

// Subject is a codec that writes with the schema of a subject. Give one to
// streams.Use for state and topics in between, which have no subject of their own.
func Subject[T any](r *serde.Registry, subject string) streams.Codec[T] {
	return &codec[T]{registry: r, subject: subject}
}

type codec[T any] struct {
	registry *serde.Registry
	subject  string

	mu      sync.Mutex
	written *serde.Registered // nil before the first record
}

func (c *codec[T]) Encode(v T) ([]byte, error) {
	to, err := c.newest()
	if err != nil {
		return nil, err
	}
	payload, err := to.Codec.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("subject %s, version %d: %w", c.subject, to.Version, err)
	}
	return append(to.ID.Append(nil), payload...), nil
}

func (c *codec[T]) newest() (*serde.Registered, error) {
	c.mu.Lock()
	known := c.written
	c.mu.Unlock()
	if known != nil {
		return known, nil
	}
	found, err := c.registry.Version(context.Background(), c.subject, -1) // its client has a timeout
	if err != nil {
		return nil, writeFailure(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.written == nil {
		c.written = found // the first answer stays: keys with two ids would be two keys
	}
	return c.written, nil
}

func (c *codec[T]) Decode(b []byte) (v T, err error) {
	id, payload, err := serde.Split(b, nil)
	if err != nil {
		return v, err
	}
	from, err := c.registry.Codec(context.Background(), id)
	if err != nil {
		return v, readFailure(id, err)
	}
	if t := reflect.TypeFor[T](); t.Kind() == reflect.Pointer { // such as a generated message of Protobuf
		v = reflect.New(t.Elem()).Interface().(T)
		return v, from.Unmarshal(payload, v)
	}
	return v, from.Unmarshal(payload, &v)
}
