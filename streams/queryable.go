package streams

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/moldau/moldau/streams/internal/engine"
)

// makeQueryable sets the codecs that queries use for a store. The codec typed encodes the key of a
// query. The codecs key and value decode the entries.
func makeQueryable[T, K, V any](b *Builder, name string, typed Codec[T], key Codec[K], value Codec[V]) {
	spec := b.stores[name]
	b.types[name] = typesOf[K, V]()
	addFormats(b, name, key, value)
	if spec == nil || typed == nil || key == nil || value == nil {
		return
	}
	showSpec(spec, typed, key, value)
}

// typesOf describes the key and value types of a store.
func typesOf[K, V any]() string {
	return fmt.Sprintf("keys of type %s and values of type %s", reflect.TypeFor[K](), reflect.TypeFor[V]())
}

func showSpec[T, K, V any](spec *engine.StoreSpec, typed Codec[T], key Codec[K], value Codec[V]) {
	trim := func(k []byte) []byte {
		switch spec.Kind {
		case engine.Window:
			return k[:len(k)-4]
		case engine.Versioned:
			return k[:len(k)-8]
		}
		return k
	}
	spec.Recode = func(stored []byte) (was, now []byte, err error) {
		k, err := key.Decode(bytes.Clone(trim(stored)))
		if err == nil {
			now, err = key.Encode(k)
		}
		return trim(stored), now, err
	}
	spec.Show = func(k, v []byte) (any, any, error) {
		k = trim(k)
		if spec.Kind == engine.Versioned {
			if v[0] == 0 {
				shown, err := key.Decode(k)
				return shown, nil, err
			}
			v = v[1:]
		}
		shown, err := key.Decode(k)
		if err != nil {
			return nil, nil, err
		}
		row, err := value.Decode(v)
		return shown, row, err
	}
	spec.Parse = func(text string) ([]byte, error) {
		var t T
		if s, ok := any(&t).(*string); ok {
			*s = text
		} else if err := json.Unmarshal([]byte(text), &t); err != nil {
			return nil, err
		}
		return typed.Encode(t)
	}
}
