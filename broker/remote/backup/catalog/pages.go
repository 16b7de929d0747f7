package catalog

import "crypto/sha256"

// The sizes of pages. After pageBytesMin, a page ends at each byte with a probability of
// 2^-boundaryBits.
const (
	pageBytesMin = 8 << 10
	pageBytesMax = 256 << 10
	boundaryBits = 15
)

// Pages maps the hash of a page's content to the place where it is stored.
type Pages map[[sha256.Size]byte]Ref

// Index builds the object that holds the Head and the new pages of a cut.
type Index struct {
	Object Object
	Data   []byte
	// Before holds the pages of the previous cut, and may be nil. After collects those of this cut.
	Before, After Pages
}

// Add splits content into pages and returns their places. A page that the previous cut has is not
// stored again. Other pages are passed through seal, unless it is nil.
func (x *Index) Add(content []byte, seal func([]byte) ([]byte, error)) (refs []Ref, err error) {
	for len(content) > 0 {
		page := content[:pageLen(content)]
		content = content[len(page):]
		hash := sha256.Sum256(page)
		ref, known := x.Before[hash]
		if !known || x.Object.Sequence-ref.Sequence > sharedAgeMax {
			if seal != nil {
				if page, err = seal(page); err != nil {
					return nil, err
				}
			}
			ref = x.Append(page)
		}
		x.After[hash], refs = ref, append(refs, ref)
	}
	return refs, nil
}

// Append stores data in the object.
func (x *Index) Append(data []byte) Ref {
	ref := NewRef(x.Object, len(x.Data), data)
	x.Data = append(x.Data, data...)
	return ref
}

// pageLen returns the length of the first page. A boundary depends only on the 64 bytes before it,
// so an insertion changes only the pages around it.
func pageLen(content []byte) int {
	content = content[:min(len(content), pageBytesMax)]
	var hash uint64
	for i, b := range content {
		mixed := (uint64(b) + 1) * 0x9e3779b97f4a7c15
		if hash = hash<<1 + (mixed^mixed>>29)*0xbf58476d1ce4e5b9; i >= pageBytesMin && hash>>(64-boundaryBits) == 0 {
			return i + 1
		}
	}
	return len(content)
}
