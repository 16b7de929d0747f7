package engine

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestMemoryIsLikeAMap compares Memory with a map. Range reads are rare, so that each group of keys
// is tested both before and after it is sorted.
func TestMemoryIsLikeAMap(t *testing.T) {
	for seed := range uint64(20) {
		rng, m, want := rand.New(rand.NewPCG(seed, 0)), NewMemory(), map[string]string{}
		randomKey := func() []byte {
			key := []byte{byte(rng.IntN(4)), byte(rng.IntN(20)), byte(rng.IntN(20))}[:min(3, rng.IntN(30))]
			if len(key) == 3 && seed%2 == 0 { // keys with equal heads
				key = slices.Insert(key, 2, make([]byte, 14)...)
			}
			return key
		}
		for step := range 4000 {
			change := Entry{Key: randomKey()}
			if delete(want, string(change.Key)); (step < 2000) == (rng.IntN(10) > 0) { // the store grows, then shrinks
				change.Value = bytes.Repeat([]byte{byte(step)}, rng.IntN(3))
				want[string(change.Key)] = string(change.Value)
			}
			if err := m.Apply([]Entry{change}, 1); err != nil {
				t.Fatal(err)
			}
			key := randomKey()
			got, _ := m.Get(key)
			if value, ok := want[string(key)]; ok != (got != nil) || value != string(got) {
				t.Fatalf("seed %d, step %d: %q is %q, want %q", seed, step, key, got, value)
			}
			if rng.IntN(300) == 0 {
				checkMemory(t, m, want, key, [][]byte{nil, randomKey()}[rng.IntN(2)], 1+rng.IntN(500))
			}
		}
	}
}

// TestHashedCollisions uses a hash with few values. The blocks must follow the size of the entries, and
// values that were read must not change.
func TestHashedCollisions(t *testing.T) {
	rng, h, want := rand.New(rand.NewPCG(1, 0)), newHashed(), map[byte][]byte{}
	h.hash = func(key []byte) uint64 { return uint64(key[0] % 16) }
	for step := range 20000 {
		key := []byte{byte(rng.IntN(64))}
		before := h.get(key)
		var value []byte
		if rng.IntN(3) > 0 {
			value = bytes.Repeat([]byte{byte(step)}, 1+rng.IntN(200))
		}
		h.put(key, value)
		h.tidy(h.put)
		if !bytes.Equal(before, want[key[0]]) {
			t.Fatalf("step %d: %q was %q, want %q", step, key, before, want[key[0]])
		}
		want[key[0]] = value
	}
	held := 0
	for _, b := range h.blocks {
		held += cap(b.data)
	}
	if held > 4*h.bytes {
		t.Errorf("the blocks take %d bytes for %d bytes of entries", held, h.bytes)
	}
}

func checkMemory(t *testing.T, m *Memory, all map[string]string, from, to []byte, limit int) {
	t.Helper()
	var got, want []string
	size := 0
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if size += len(key) + len(all[key]); key >= string(from) && (to == nil || key < string(to)) && len(want) < 2*limit {
			want = append(want, key, all[key])
		}
	}
	entries, _ := m.Range(from, to, limit)
	for _, e := range entries {
		got = append(got, string(e.Key), string(e.Value))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the range from %q to %q has %d entries, want %d", from, to, len(got)/2, len(want)/2)
	}
	if n, total := m.Len(); n != len(all) || total != size {
		t.Fatalf("Len is %d and %d bytes, want %d and %d", n, total, len(all), size)
	}
}
