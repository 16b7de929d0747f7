// Package registered provides codecs for records whose schemas are in a Schema Registry. It
// supports Avro, JSON Schema and Protobuf in the wire format of Confluent's serializers.
//
//	registry, err := serde.NewRegistry(serde.Config{URL: "http://127.0.0.1:8081", HTTP: http.DefaultClient})
//	orders := streams.From(b, "orders", streams.String{}, registered.Value[Order](registry, "orders"))
//
// While the registry is unavailable, the application retries (streams.Temporary). If the registry
// rejects the credentials or has no writer schema, Run returns an error (streams.Fatal). A record
// that has an unknown schema id or does not match its schema goes to OnFailure.
package registered

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/streams"
)

// Value returns the codec for the values of a topic. It decodes each record with its writer schema.
// It encodes with the version of the subject that is the latest when the first record is written.
//
// For Avro, a struct is encoded with the newest version for which the struct has every field. There
// may be no such version, or that version may drop a struct field that another version has. The
// codec then uses the newest version that drops no such field and has defaults for the fields that
// are missing from the struct. If no version qualifies, Run returns an error. If the version of a
// record lacks fields of the struct, the defaults and aliases of the version that has those fields apply.
func Value[T any](r *serde.Registry, topic string) streams.Codec[T] {
	return Subject[T](r, topic+"-value")
}

// Key returns the codec for the keys of a topic. The schema id is part of the encoded key. If a new version
// fits the type, stored keys would therefore no longer find their state, and the next Run returns streams.ErrTopology.
func Key[T any](r *serde.Registry, topic string) streams.Codec[T] {
	return Subject[T](r, topic+"-key")
}

// Subject returns a codec that encodes with the schema of a subject. Pass it to streams.Use for
// stores and repartition topics, which have no subject of their own. See also streams.PartialCodec.
func Subject[T any](r *serde.Registry, subject string) streams.Codec[T] {
	return &codec[T]{registry: r, subject: subject, versions: map[int]*serde.Registered{}, losses: map[use]string{}}
}

type codec[T any] struct {
	registry *serde.Registry
	subject  string

	readers sync.Map // caches the results of resolve by serde.ID
	holds   sync.Map // caches the results of anyHolds by reflect.Type

	mu       sync.Mutex
	versions map[int]*serde.Registered // cache of fetched versions; nil marks a deleted version
	losses   map[use]string            // cache of the results of lost
}

// use is a pair of a Go type and a schema version.
type use struct {
	t       reflect.Type
	version int
}

// newest denotes the version that was the latest when the first record was written.
const newest = -1

// Encode first tries the version that matches without defaults. Any codec may encode keys, and
// their bytes must not change when a version with an additional field is registered.
func (c *codec[T]) Encode(v T) ([]byte, error) {
	for to, err := range c.all() {
		if err != nil {
			return nil, err
		}
		payload, err := to.Codec.Marshal(v)
		if errors.Is(err, serde.ErrMissingField) {
			continue
		}
		if err != nil {
			return c.framed(to, nil, err)
		}
		field, err := c.lost(to, reflect.TypeOf(v))
		if err != nil {
			return nil, err
		}
		if field != "" {
			return c.withDefaults(v, dropsField(to, field))
		}
		return c.framed(to, payload, nil)
	}
	return c.withDefaults(v, "")
}

// withDefaults encodes with the newest version that drops no field. loss describes the problem with
// the version that matches without defaults. It is empty if no version matches.
func (c *codec[T]) withDefaults(v T, loss string) ([]byte, error) {
	fits, missing := loss != "", ""
	for to, err := range c.all() {
		if err != nil {
			return nil, err
		}
		field, err := c.lost(to, reflect.TypeOf(v))
		if err != nil {
			return nil, err
		}
		if field == "" && !fits {
			// A struct that matches no version, and has a field that no version knows, probably has
			// a misspelled tag.
			if _, dropped := to.Codec.Fields(reflect.TypeOf(v)); len(dropped) > 0 {
				field = dropped[0]
			}
		}
		if field != "" {
			loss = cmp.Or(loss, dropsField(to, field))
			continue
		}
		payload, err := to.Codec.MarshalWithDefaults(v)
		if !errors.Is(err, serde.ErrMissingField) {
			return c.framed(to, payload, err)
		}
		missing = cmp.Or(missing, fmt.Sprintf("version %d: %v", to.Version, err))
	}
	why := strings.Trim(loss+"; "+missing, "; ")
	return nil, streams.Fatal(fmt.Errorf("no version of the subject %s can hold a %T (%s): give the struct the fields of one version, "+
		"or omit a field with the tag `avro:\"-\"`", c.subject, v, why))
}

func dropsField(to *serde.Registered, field string) string {
	return fmt.Sprintf("version %d would drop the field %s", to.Version, field)
}

// framed prefixes a payload with the schema id, or an error with the version.
func (c *codec[T]) framed(to *serde.Registered, payload []byte, err error) ([]byte, error) {
	if errors.Is(err, serde.ErrRules) { // every record would fail
		return nil, streams.Fatal(fmt.Errorf("subject %s, version %d: %w (IgnoreRules in serde.Config)", c.subject, to.Version, err))
	}
	if err != nil {
		return nil, fmt.Errorf("subject %s, version %d: %w", c.subject, to.Version, err)
	}
	return append(to.ID.Append(nil), payload...), nil
}

// lost returns a field of type t that this version drops and another version has, or "" if there is
// none.
func (c *codec[T]) lost(to *serde.Registered, t reflect.Type) (field string, err error) {
	c.mu.Lock()
	field, ok := c.losses[use{t, to.Version}]
	c.mu.Unlock()
	if ok {
		return field, nil
	}
	if _, dropped := to.Codec.Fields(t); len(dropped) > 0 {
		for other, err := range c.all() {
			if err != nil {
				return "", err
			}
			written, _ := other.Codec.Fields(t)
			if i := slices.IndexFunc(dropped, func(name string) bool { return slices.Contains(written, name) }); i >= 0 {
				field = dropped[i]
				break
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.losses[use{t, to.Version}] = field
	return field, nil
}

// all yields the versions of the subject from newest to oldest. It stops after an error.
func (c *codec[T]) all() iter.Seq2[*serde.Registered, error] {
	return func(yield func(*serde.Registered, error) bool) {
		first, err := c.version(newest)
		if !yield(first, err) || err != nil {
			return
		}
		for n := first.Version - 1; n > 0 && err == nil; n-- {
			var earlier *serde.Registered
			if earlier, err = c.version(n); (earlier != nil || err != nil) && !yield(earlier, err) {
				return
			}
		}
	}
}

// version returns a version of the subject, or nil for an earlier version that was deleted.
func (c *codec[T]) version(n int) (*serde.Registered, error) {
	c.mu.Lock()
	known, ok := c.versions[n]
	c.mu.Unlock()
	if ok {
		return known, nil
	}
	found, err := c.registry.Version(context.Background(), c.subject, n) // its client has a timeout
	var apiErr *serde.Error
	if deleted := n != newest && errors.As(err, &apiErr) && apiErr.Code == versionNotFound; err != nil && !deleted {
		return nil, writeFailure(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.versions[n]; !ok {
		c.versions[n] = found // keep the first result: one key with two schema ids would be two keys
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
	unmarshal, err := c.reader(id, from)
	if err != nil {
		return v, err
	}
	if t := reflect.TypeFor[T](); t.Kind() == reflect.Pointer { // such as a generated Protobuf message
		v = reflect.New(t.Elem()).Interface().(T)
		return v, unmarshal(payload, v)
	}
	return v, unmarshal(payload, &v)
}
