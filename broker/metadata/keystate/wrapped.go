package keystate

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
)

// Wrapped is an encrypted key ring. It is safe to store. Its encoding is one line
// "moldau-keys <format> <version> <crc32c in hex of the rest>", followed by JSON.
type Wrapped struct {
	Version int64 `json:"version"`
	// Key is the ring key, wrapped by the master key Master. KeyVersion is the version of the first
	// ring with this key, and WrappedMs is the wall time of its creation.
	Key        []byte `json:"key"`
	Master     string `json:"master"`
	KeyVersion int64  `json:"keyVersion"`
	WrappedMs  int64  `json:"wrappedMs"`
	// Masters lists all master keys that have wrapped a ring of this cluster, in order of first use.
	Masters  []string   `json:"masters"`
	Shredded []Shredded `json:"shredded,omitempty"`
	// Body is the seal.Ring, encrypted with the ring key.
	Body []byte `json:"body"`
}

// Shredded is a deleted topic whose keys are dropped.
type Shredded struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// Masters is the number of leading Wrapped.Masters that can open a ring with the topic's keys.
	// It is 0 while the ring still has those keys.
	Masters int `json:"masters"`
}

// Recoverable reports whether the current master key can still recover a shredded topic's keys.
func (w *Wrapped) Recoverable(x Shredded) bool {
	return x.Masters == 0 || slices.Contains(w.Masters[:min(x.Masters, len(w.Masters))], w.Master)
}

// WrappedBytesMax is the maximum size of an encoded ring. It holds about 50,000 stored keys.
const WrappedBytesMax = 4 << 20

const (
	wrappedWord   = "moldau-keys"
	wrappedFormat = "1"
)

// ErrCorrupt means that an encoded ring does not match its checksum.
var ErrCorrupt = errors.New("the key ring is corrupt")

func checksum(body string) string {
	return fmt.Sprintf("%08x", crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli)))
}

// Encode returns the ring as text.
func (w *Wrapped) Encode() string {
	body, _ := json.Marshal(w) // the fields cannot fail
	return fmt.Sprintf("%s %s %d %s\n%s", wrappedWord, wrappedFormat, w.Version, checksum(string(body)), body)
}

// Decode is the inverse of Encode.
func Decode(text string) (*Wrapped, error) {
	line, body, _ := strings.Cut(text, "\n")
	words := strings.Fields(line)
	if len(words) > 1 && words[0] == wrappedWord && words[1] != wrappedFormat {
		return nil, fmt.Errorf("the key ring has format %q, but this binary supports %s", words[1], wrappedFormat)
	}
	w := &Wrapped{}
	if len(words) != 4 || words[3] != checksum(body) || json.Unmarshal([]byte(body), w) != nil || w.Version != VersionOf(text) {
		return nil, ErrCorrupt
	}
	return w, nil
}

// VersionOf returns the version of an encoded ring, or 0 if text is not a ring.
func VersionOf(text string) int64 {
	line, _, _ := strings.Cut(text, "\n")
	if words := strings.Fields(line); len(words) == 4 {
		version, _ := strconv.ParseInt(words[2], 10, 64)
		return version
	}
	return 0
}

// ObjectName returns the last element of an encoded ring's name in an object store. Names sort by
// version, and different rings have different names.
func ObjectName(text string) string { return fmt.Sprintf("%019d-%s", VersionOf(text), checksum(text)) }
