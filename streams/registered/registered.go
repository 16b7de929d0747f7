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
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/streams"
)

// Value is the codec for the values of a topic. Each record is read by the schema it
// was written with; it is written with the newest one of the subject when the first
// record is. A struct that lacks fields of that Avro schema is written with the newest
// version that it has all fields of.
func Value[T any](r *serde.Registry, topic string) streams.Codec[T] {
	return Subject[T](r, topic+"-value")
}

// Key is the codec for the keys of a topic. The schema's id is a part of a key's bytes, so
// after a new version of the subject and a restart, keys no longer find their state.
func Key[T any](r *serde.Registry, topic string) streams.Codec[T] {
	return Subject[T](r, topic+"-key")
}

// Subject is a codec that writes with the schema of a subject. Give one to
// streams.Use for state and topics in between, which have no subject of their own.
func Subject[T any](r *serde.Registry, subject string) streams.Codec[T] {
	return &codec[T]{registry: r, subject: subject, versions: map[int]*serde.Registered{}}
}

type codec[T any] struct {
	registry *serde.Registry
	subject  string

	mu       sync.Mutex
	versions map[int]*serde.Registered // those that were asked for; nil is one that was deleted
}

// newest stands for the version that was the newest at the first record.
const newest = -1

func (c *codec[T]) Encode(v T) ([]byte, error) {
	to, err := c.version(newest)
	if err != nil {
		return nil, err
	}
	b, err := c.write(to, v)
	if !errors.Is(err, serde.ErrMissingField) {
		return b, err
	}
	for n := to.Version - 1; n > 0; n-- { // somebody has added a field since the program was written
		earlier, err := c.version(n)
		if err != nil {
			return nil, err
		}
		if earlier == nil {
			continue
		}
		if b, err := c.write(earlier, v); !errors.Is(err, serde.ErrMissingField) {
			return b, err
		}
	}
	return nil, streams.Fatal(fmt.Errorf("%w; no earlier version fits either: add the field to the struct", err))
}

func (c *codec[T]) write(to *serde.Registered, v T) ([]byte, error) {
	payload, err := to.Codec.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("subject %s, version %d: %w", c.subject, to.Version, err)
	}
	return append(to.ID.Append(nil), payload...), nil
}

// version returns a version of the subject, and nil for an earlier one that was deleted.
func (c *codec[T]) version(n int) (*serde.Registered, error) {
	c.mu.Lock()
	known, ok := c.versions[n]
	c.mu.Unlock()
	if ok {
		return known, nil
	}
	found, err := c.registry.Version(context.Background(), c.subject, n) // its client has a timeout
	var answer *serde.Error
	if deleted := n != newest && errors.As(err, &answer) && answer.Code == versionNotFound; err != nil && !deleted {
		return nil, writeFailure(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.versions[n]; !ok {
		c.versions[n] = found // the first answer stays: keys with two ids would be two keys
	}
	return c.versions[n], nil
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
