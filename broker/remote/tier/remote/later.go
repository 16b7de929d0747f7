package remote

import (
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
)

// locateLater is like Locate for a root whose manifest a lost commit has replaced, because older
// metadata was put back. It returns missing if it finds nothing.
//
// If a later manifest names an object that is not newer than the root, the root names it too (rule T5).
func (c *Catalog) locateLater(root *metarecord.Root, offset int64, missing error) (*format.Ref, *format.Index, error) {
	later := c.laterRoot(root)
	if later == nil {
		return nil, nil, missing
	}
	ref, index, err := c.Locate(later, offset)
	if err != nil {
		return nil, nil, missing
	}
	if n, _ := format.ParseName(ref.Name); n.Sequence > root.Sequence || ref.End > root.End {
		return nil, nil, missing
	}
	return ref, index, nil
}

// laterRoot returns a root for the first manifest in the store that is newer than the given root, or nil.
func (c *Catalog) laterRoot(root *metarecord.Root) *metarecord.Root {
	for after := c.FullName(root, fmt.Sprintf("%012d", root.Sequence+1)); ; {
		list, err := c.client.List(c.FullName(root, ""), after, listPage)
		if err != nil {
			return nil
		}
		for _, info := range list {
			if n, ours := format.ParseName(info.Name); ours && n.Kind == format.KindManifest {
				later := *root
				later.Manifest, later.End = n.String(), n.Offset
				return &later
			}
			after = info.Name
		}
		if len(list) < listPage {
			return nil
		}
	}
}
