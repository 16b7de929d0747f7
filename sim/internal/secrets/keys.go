package secrets

import (
	"hash/crc32"
	"path"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/vfs"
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

// sealedChunkBytes is the size of each blob of an encrypted snapshot but the last.
const sealedChunkBytes = 256<<10 + len(blobMagic) + 4 + nonceLen + tagLen + crc32.Size

// OpenMetadata returns the plain form of a Raft entry's data or of a snapshot, or nil if no ring decrypts it. It
// learns the ring of the node whose metadata log is in dir.
func (k *Keys) OpenMetadata(data []byte, disk vfs.FS, dir string) (plain []byte) {
	if !isBlob(data) {
		return data
	}
	file, _ := vfs.ReadFile(disk, dir+"/moldau.keys", fileBytesMax) // without it, no ring decrypts the data
	k.add(string(file))
	k.mu.Lock()
	defer k.mu.Unlock()
	for blob := range slices.Chunk(data, sealedChunkBytes) {
		opened := slices.ContainsFunc(k.rings, func(r *ring) bool {
			part, ok := r.openBlob(blob)
			plain = append(plain, part...)
			return ok
		})
		if !opened {
			return nil
		}
	}
	return plain
}
