package tier

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/disk/object"
)

// Objects returns the full names and the sizes of the manifest, the pages and the data objects of a
// root. An empty root needs no objects. Objects makes one attempt for each request.
func Objects(ctx context.Context, store object.Store, cluster string, root *metarecord.Root) ([]object.Info, error) {
	if root == nil || root.Empty() {
		return nil, nil
	}
	prefix := format.Prefix(cluster, root.ID())
	var all []object.Info
	for pending := []format.Ref{{Name: root.Manifest, End: root.End}}; len(pending) > 0; pending = pending[1:] {
		ref := pending[0]
		info := object.Info{Name: prefix + ref.Name, Size: ref.Size()}
		if ref.IsPage() {
			b, err := store.Get(ctx, info.Name, 0, object.ToEnd)
			if err != nil {
				return nil, err
			}
			m, err := format.DecodeManifest(b, ref.End)
			if err != nil {
				return nil, fmt.Errorf("cannot read %s: %w", info.Name, err)
			}
			info.Size, pending = int64(len(b)), append(pending, m.Refs...)
		}
		all = append(all, info)
	}
	return all, nil
}
