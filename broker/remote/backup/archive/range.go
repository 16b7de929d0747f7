package archive

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/disk/object"
)

// TieredFrom returns about maxBytes of a root's batches, from the chunk that contains an offset.
func (a *Archive) TieredFrom(ctx context.Context, root *metarecord.Root, offset, maxBytes int64) ([]byte, error) {
	prefix := format.Prefix(a.Cluster, root.ID())
	ref := &format.Ref{Name: root.Manifest, End: root.End}
	for ref.IsPage() {
		m, _, err := a.manifest(ctx, prefix, ref)
		if err != nil {
			return nil, err
		}
		next := m.Find(offset)
		if next == nil {
			return nil, a.describe("read", prefix+ref.Name, fmt.Errorf("%w: no object has offset %d", catalog.ErrCorrupt, offset))
		}
		ref = next
	}
	var index *format.Index
	_, err := a.get(ctx, prefix+ref.Name, ref.Bytes, ref.IndexBytes, func(b []byte) (err error) {
		index, err = format.DecodeIndex(ref, b)
		return err
	})
	if err != nil {
		return nil, err
	}
	chunks := index.Chunks[index.Find(offset):]
	count, size := 0, int64(0)
	for ; count < len(chunks) && size < maxBytes; count++ {
		size += chunks[count].Bytes
	}
	return a.get(ctx, prefix+ref.Name, chunks[0].Position, size, func(b []byte) error {
		if int64(len(b)) != size {
			return catalog.ErrCorrupt
		}
		for _, c := range chunks[:count] {
			err := c.Verify(b[c.Position-chunks[0].Position:][:c.Bytes])
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// manifest reads a manifest or a page.
func (a *Archive) manifest(ctx context.Context, prefix string, ref *format.Ref) (m *format.Manifest, data []byte, err error) {
	data, err = a.get(ctx, prefix+ref.Name, 0, object.ToEnd, func(b []byte) (err error) {
		m, err = format.DecodeManifest(b, ref.End)
		return err
	})
	return m, data, err
}
