package hosts

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestPowerLossKeepsFlushedWritesAndWholePieces(t *testing.T) {
	const writeBytes = 4 * pageBytes
	fill := func(value byte, size int) []byte { return bytes.Repeat([]byte{value}, size) }
	for survival, pieceBytes := range map[Survival]int{
		NoWrites: 2 * writeBytes, AllWrites: 2 * writeBytes, RandomWrites: writeBytes, RandomPages: pageBytes,
		RandomSectors: sectorBytes, FirstSectors: sectorBytes,
	} {
		torn := false
		for seed := range uint64(20) {
			m := medium{data: make([]byte, 2*writeBytes)}
			m.write(0, fill(1, 2*writeBytes))
			m.flush()
			m.write(0, fill(2, writeBytes))
			m.write(writeBytes, fill(2, writeBytes))
			m.writeDoomed(0, fill(3, 2*writeBytes))
			lost := m.loseCache(survival, rand.New(rand.NewPCG(seed, 0)))

			old := bytes.Count(m.data, []byte{1})
			if lost != old || old+bytes.Count(m.data, []byte{2}) != len(m.data) {
				t.Fatalf("%s, seed %d: %d bytes are reported as lost, and %d are old", survival, seed, lost, old)
			}
			for offset := 0; offset < len(m.data); offset += pieceBytes {
				if !bytes.Equal(m.data[offset:offset+pieceBytes], fill(m.data[offset], pieceBytes)) {
					t.Fatalf("%s, seed %d: the piece at %d is torn", survival, seed, offset)
				}
			}
			hole := bytes.Contains(m.data, []byte{1, 2})
			if (survival == FirstSectors && hole) || (survival == NoWrites && old == 0) || (survival == AllWrites && old > 0) {
				t.Fatalf("%s, seed %d: the wrong sectors survive", survival, seed)
			}
			torn = torn || (old > 0 && old < len(m.data))
		}
		if !torn && pieceBytes < 2*writeBytes {
			t.Errorf("%s: no seed keeps only a part of the cache", survival)
		}
	}
}

func TestLyingMediumFlushesOneFlushLate(t *testing.T) {
	m := medium{data: make([]byte, 3), lying: true}
	for offset := range m.data {
		m.write(offset, []byte{1})
		m.flush()
	}
	m.loseCache(NoWrites, nil)
	if !bytes.Equal(m.data, []byte{1, 1, 0}) {
		t.Errorf("got %v", m.data)
	}
}
