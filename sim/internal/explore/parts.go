package explore

// parts interns values by their encoding. An interned value is immutable. The first value has
// number 0.
type parts[T any] struct {
	ids    map[string]uint32
	values []*T
	fresh  bool // disables deduplication, for tests
}

// put returns the number of the value whose encoding is key. If there is none, put adds v.
func (t *parts[T]) put(key []byte, v *T) uint32 {
	if id, ok := t.ids[string(key)]; ok && !t.fresh {
		return id
	}
	if t.ids == nil {
		t.ids = make(map[string]uint32)
	}
	id := uint32(len(t.values))
	t.values = append(t.values, v)
	t.ids[string(key)] = id
	return id
}

func (t *parts[T]) get(id uint32) *T { return t.values[id] }

func (t *parts[T]) len() int { return len(t.values) }
