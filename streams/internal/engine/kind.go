package engine

import "encoding/binary"

// Kind says how the keys of a store are made, and what its changelog holds. All
// formats of changelogs are those of Kafka Streams.
type Kind int

// The kinds of stores. A value in the store begins with its time, 8 bytes; in the
// changelog that is the record's timestamp.
const (
	KeyValue  Kind = iota // key
	Window                // key, start 8 bytes, sequence 4 bytes
	Session               // key, end 8 bytes, start 8 bytes
	Versioned             // key, time 8 bytes; in the changelog: key
)

// StoreSpec describes a store of a topology.
type StoreSpec struct {
	Name        string
	Kind        Kind
	Topic       string   // the changelog; none if the store is not logged
	RetentionMs int64    // of the history of a Versioned store
	Where       string   // the line that made it
	Inputs      []string // the topics whose records change the store
	Layout      string   // what its bytes mean, for instances to compare
	Depth       int      // the most operators with state that a change of the store passes on its way through the task
	// Show decodes an entry of the changelog's form for people, Parse encodes a key
	// that a person typed.
	Show  func(key, value []byte) (k, v any, err error)
	Parse func(text string) ([]byte, error)
}

// Prefixes of local keys: data, and the index by time that windows have.
const (
	dataPrefix  = 'd'
	indexPrefix = 'i'
)

// timeOf returns the time by which a key of a window store expires: the start of
// a window, the end of a session.
func (k Kind) timeOf(key []byte) []byte {
	switch k {
	case Window:
		return key[len(key)-12 : len(key)-4]
	case Session:
		return key[len(key)-16 : len(key)-8]
	}
	return nil
}

// index returns the key in the index by time, or nil.
func (k Kind) index(key []byte) []byte {
	at := k.timeOf(key)
	if at == nil {
		return nil
	}
	return append(append(append(make([]byte, 0, 9+len(key)), indexPrefix), at...), key...)
}

// indexed appends the change of the index for a key that comes or goes, if the store has an index.
func (k Kind) indexed(changes []Entry, key []byte, has bool) []Entry {
	e := Entry{Key: k.index(key)}
	if e.Key == nil {
		return changes
	}
	if has {
		e.Value = []byte{}
	}
	return append(changes, e)
}

func dataKey(key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), dataPrefix), key...)
}

// Suffix is the length of what follows the key.
func (k Kind) Suffix() int { return [...]int{0, 12, 16, 8}[k] }

// Begin returns when the window or session of a key begins; other stores have none.
func (k Kind) Begin(key []byte) (at int64, ok bool) {
	switch k {
	case Window:
		return int64(binary.BigEndian.Uint64(key[len(key)-12:])), true
	case Session:
		return int64(binary.BigEndian.Uint64(key[len(key)-8:])), true
	}
	return 0, false
}

// unlogged is how many bytes of a key and its value are not in the changelog's key and value.
func (k Kind) unlogged() int {
	if k == Versioned {
		return 8 + 8 + 1
	}
	return 8
}
