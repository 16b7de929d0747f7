package registered

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/streams/internal/fields"
)

// unmarshaler decodes the payloads of one writer schema.
type unmarshaler func(payload []byte, into any) error

// reader returns the function for the records of a writer schema.
func (c *codec[T]) reader(id serde.ID, writer *serde.Codec) (unmarshaler, error) {
	if known, ok := c.readers.Load(id); ok {
		return known.(unmarshaler), nil
	}
	read, err := c.resolve(writer)
	if err == nil {
		c.readers.Store(id, read)
	}
	return read, err
}

// resolve finds the reader schema for an Avro schema that lacks fields of the struct. It is the newest version that
// has the most of those fields.
func (c *codec[T]) resolve(writer *serde.Codec) (unmarshaler, error) {
	t := reflect.TypeFor[T]()
	present, missing := writer.Fields(t)
	if len(missing) == 0 {
		return writer.Unmarshal, nil
	}
	read, most, resolved := unmarshaler(writer.Unmarshal), 0, true
	for version, err := range c.all() {
		if apiErr, ok := errors.AsType[*serde.Error](err); ok && apiErr.Status == http.StatusNotFound {
			break // the schema belongs to another subject
		}
		if err != nil {
			return nil, err
		}
		has, _ := version.Codec.Fields(t)
		n := common(has, missing)
		if n < most || (n == most && resolved) {
			continue
		}
		most = n
		read, err = writer.ResolveTo(version.Codec)
		resolved = err == nil
		switch {
		case err != nil:
			err = fmt.Errorf("version %d of the subject %s has the fields of %s, but cannot read the record: %w",
				version.Version, c.subject, t, err)
			read = func([]byte, any) error { return err }
		case common(has, present) < len(present): // the struct also has fields that only the writer knows
			read = both(writer.Unmarshal, read)
		}
	}
	return read, nil
}

func common(a, b []string) int {
	return len(slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) }))
}

func both(first, second unmarshaler) unmarshaler {
	return func(payload []byte, into any) error {
		err := first(payload, into)
		if err != nil {
			return err
		}
		return second(payload, into)
	}
}

// Holds implements streams.PartialCodec.
func (c *codec[T]) Holds(v T) (bool, error) {
	t := reflect.TypeOf(v)
	if known, ok := c.holds.Load(t); ok {
		return known.(bool), nil
	}
	holds, err := c.anyHolds(v)
	if err == nil {
		c.holds.Store(t, holds)
	}
	return holds, err
}

// anyHolds reports whether a version has every field of v. Encode then uses such a version.
func (c *codec[T]) anyHolds(v T) (bool, error) {
	t := reflect.TypeOf(v)
	for version, err := range c.all() {
		if err != nil {
			return false, err
		}
		if version.Codec.Schema().Type() != schema.Avro {
			return true, nil
		}
		if _, dropped := version.Codec.Fields(t); len(dropped) > 0 {
			continue
		}
		_, err = version.Codec.MarshalWithDefaults(v)
		if !errors.Is(err, serde.ErrMissingField) {
			return fields.Omitted(t, "avro") == "", nil
		}
	}
	return false, nil
}
