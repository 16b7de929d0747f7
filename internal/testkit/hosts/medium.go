package hosts

import (
	"bytes"
	"math/rand/v2"
	"slices"
)

// Survival selects the cached writes that have reached the medium when the power fails.
type Survival string

// The ways in which a write cache can fail.
const (
	NoWrites      Survival = "no writes"
	AllWrites     Survival = "all writes"
	FirstSectors  Survival = "the first sectors"
	RandomWrites  Survival = "random writes"
	RandomPages   Survival = "random pages"
	RandomSectors Survival = "random sectors"
)

const (
	sectorBytes = 512
	pageBytes   = 4096
)

// medium is the content of a disk with a volatile write cache. It does no I/O.
type medium struct {
	// data is what reads return. It includes the cached writes.
	data []byte
	// cache holds the writes that are not durable, oldest first.
	cache []cachedWrite
	// flushable is the number of cached writes that the next flush makes durable. Only they can survive a power loss.
	flushable int
	// lying delays the effect of each flush until the next flush. A power loss then leaves a state that an honest disk
	// could have had earlier, so the file system still recovers.
	lying bool
}

type cachedWrite struct {
	offset    int
	old, data []byte
}

func (m *medium) write(offset int, data []byte) {
	m.writeDoomed(offset, data)
	m.cache[len(m.cache)-1].data = bytes.Clone(data)
	if !m.lying {
		m.flushable = len(m.cache)
	}
}

// writeDoomed stores a write that has arrived after the power loss. Reads see it until the power returns.
func (m *medium) writeDoomed(offset int, data []byte) {
	m.cache = append(m.cache, cachedWrite{offset: offset, old: bytes.Clone(m.data[offset : offset+len(data)])})
	copy(m.data[offset:], data)
}

func (m *medium) flush() {
	m.cache = slices.Delete(m.cache, 0, m.flushable)
	m.flushable = len(m.cache)
}

func (m *medium) flushableBytes() (sum int) {
	for _, w := range m.cache[:m.flushable] {
		sum += len(w.data)
	}
	return sum
}

// loseCache empties the cache, and returns the number of flushable bytes that did not survive.
func (m *medium) loseCache(survival Survival, random *rand.Rand) (lostBytes int) {
	for _, w := range slices.Backward(m.cache) {
		copy(m.data[w.offset:], w.old)
	}
	lostBytes = m.flushableBytes()
	survives := survival.chooser(lostBytes/sectorBytes, random)
	for _, w := range m.cache[:m.flushable] {
		offset := w.offset
		for piece := range slices.Chunk(w.data, survival.pieceBytes(len(w.data))) {
			if survives() {
				lostBytes -= copy(m.data[offset:], piece)
			}
			offset += len(piece)
		}
	}
	m.cache = nil
	m.flushable = 0
	return lostBytes
}

// pieceBytes returns the size of the parts of a write that survive or fail as a whole.
func (s Survival) pieceBytes(writeBytes int) int {
	switch s {
	case FirstSectors, RandomSectors:
		return sectorBytes
	case RandomPages:
		return pageBytes
	}
	return max(writeBytes, 1)
}

// chooser returns a function that decides for each piece in turn whether it survives.
func (s Survival) chooser(sectors int, random *rand.Rand) func() bool {
	switch s {
	case NoWrites, AllWrites:
		return func() bool { return s == AllWrites }
	case FirstSectors:
		left := random.IntN(sectors + 1)
		return func() bool {
			left--
			return left >= 0
		}
	}
	// A high chance leaves single holes, and a low chance leaves single pieces.
	chances := []float64{0.1, 0.5, 0.9, 0.99}
	chance := chances[random.IntN(len(chances))]
	return func() bool { return random.Float64() < chance }
}
