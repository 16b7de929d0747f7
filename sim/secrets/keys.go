package secrets

import (
	"path"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/metaimage"
)

// Keys decrypts batches with every ring that it has seen, even after the cluster has dropped their
// keys. The zero value is ready to use, and is safe for concurrent use.
type Keys struct {
	mu    sync.Mutex
	texts []string
	rings []*ring // decoded from texts
}

// Learn adds the current ring and the next ring of a metadata image, which may be nil.
func (k *Keys) Learn(img *metaimage.Image) {
	if img == nil {
		return
	}
	var texts []string
	version := ""
	for part := range img.Entries("keys/ring/") { // the keys end with VERSION/PART
		if path.Dir(part.Key) != version {
			texts, version = append(texts, ""), path.Dir(part.Key)
		}
		texts[len(texts)-1] += string(part.Value)
	}
	for _, text := range texts {
		k.add(text)
	}
}

func (k *Keys) add(text string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Contains(k.texts, text) {
		k.texts, k.rings = append(k.texts, text), append(k.rings, openRing([]byte(text)))
	}
}

// Open returns the plain form of one complete batch, or nil if no ring decrypts it.
func (k *Keys) Open(b []byte, topic [16]byte, partition int32) []byte {
	if !isSealed(b) {
		return b
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range slices.Backward(k.rings) {
		if plain := r.openBatch(b, topic, partition); plain != nil {
			return plain
		}
	}
	return nil
}
