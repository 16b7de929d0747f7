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

// Value is the codec for the values of a topic. Each record is read by the schema it
// was written with; it is written with the newest one of the subject when the first
// record is.
//
// A struct is written with the newest Avro version that it has all fields of. If there is none, or if
// that version would drop a field that another version has, it is written with the newest version that
// drops no such field and has defaults for the fields that the struct lacks. If no version will do, Run ends.
// A field that a record's version lacks is read as Go's zero value.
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
	return &codec[T]{registry: r, subject: subject, versions: map[int]*serde.Registered{}, losses: map[use]string{}}
}

type codec[T any] struct {
	registry *serde.Registry
	subject  string

	mu       sync.Mutex
	versions map[int]*serde.Registered // those that were asked for; nil is one that was deleted
	losses   map[use]string            // the answers of lost
}

// use is a type that is written with a version.
type use struct {
	t       reflect.Type
	version int
}

// newest stands for the version that was the newest at the first record.
const newest = -1

// Encode tries the version that fits without defaults first. Any codec may write keys, and those must
// keep their bytes when somebody registers a version with one more field.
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
			return c.withDefaults(v, noPlace(to, field))
		}
		return c.framed(to, payload, nil)
	}
	return c.withDefaults(v, "")
}

// withDefaults writes with the newest version that loses nothing. loss says what is wrong with the
// version that fits without defaults, and is empty if none fits.
func (c *codec[T]) withDefaults(v T, loss string) ([]byte, error) {
	fits, lack := loss != "", ""
	for to, err := range c.all() {
		if err != nil {
			return nil, err
		}
		field, err := c.lost(to, reflect.TypeOf(v))
		if err != nil {
			return nil, err
		}
		if field == "" && !fits {
			// A struct that fits no version and has a field that none knows probably has a misspelt tag.
			if _, dropped := to.Codec.Fields(reflect.TypeOf(v)); len(dropped) > 0 {
				field = dropped[0]
			}
		}
		if field != "" {
			loss = cmp.Or(loss, noPlace(to, field))
			continue
		}
		payload, err := to.Codec.MarshalWithDefaults(v)
		if !errors.Is(err, serde.ErrMissingField) {
			return c.framed(to, payload, err)
		}
		lack = cmp.Or(lack, fmt.Sprintf("version %d: %v", to.Version, err))
	}
	why := strings.Trim(loss+"; "+lack, "; ")
	return nil, streams.Fatal(fmt.Errorf("no version of the subject %s can hold a %T (%s): give the struct the fields of one version, "+
		"or leave a field out with the tag `avro:\"-\"`", c.subject, v, why))
}

func noPlace(to *serde.Registered, field string) string {
	return fmt.Sprintf("version %d would drop the field %s", to.Version, field)
}

// framed puts the id before a payload, or the version before an error.
func (c *codec[T]) framed(to *serde.Registered, payload []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, fmt.Errorf("subject %s, version %d: %w", c.subject, to.Version, err)
	}
	return append(to.ID.Append(nil), payload...), nil
}

// lost returns a field of a type that this version drops and another one has, and "" if there is none.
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

// all yields the versions of the subject from the newest to the oldest, and ends after an error.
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
