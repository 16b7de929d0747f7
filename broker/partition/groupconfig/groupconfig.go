// Package groupconfig looks up the effective configuration of a group in a metadata image.
package groupconfig

import (
	"strconv"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// Cache holds the resolved configurations of groups until the image's configs change. It has at most
// one entry for each group that has overrides. A Cache is not safe for concurrent use.
type Cache struct {
	broker metaimage.Resource
	static config.Map

	img      *metaimage.Image // the source of defaults and groups
	defaults *config.Group
	groups   map[string]*config.Group
}

// New returns a cache for the broker with the given ID and static properties.
func New(nodeID int32, static config.Map) *Cache {
	return &Cache{broker: metaimage.Resource{Type: metaimage.ResourceBroker, Name: strconv.Itoa(int(nodeID))}, static: static}
}

// Of returns the configuration of a group. The result is shared and immutable. The empty group ID
// returns the broker's defaults.
func (c *Cache) Of(img *metaimage.Image, group string) *config.Group {
	if c.img == nil || !img.SameConfigs(c.img) {
		c.defaults, c.groups = c.resolve(img, nil), map[string]*config.Group{}
	}
	c.img = img
	if g := c.groups[group]; g != nil {
		return g
	}
	resource := metaimage.Resource{Type: metaimage.ResourceGroup, Name: group}
	for range img.ConfigsOf(resource) {
		c.groups[group] = c.resolve(img, img.ExplicitConfigs(resource))
		return c.groups[group]
	}
	return c.defaults
}

func (c *Cache) resolve(img *metaimage.Image, overrides config.Source) *config.Group {
	g := config.ResolveGroup(config.Layers{
		Group:         overrides,
		Broker:        img.ExplicitConfigs(c.broker),
		DefaultBroker: img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker}),
		Static:        c.static,
	})
	return &g
}

// ShareEnabled reports whether the cluster serves share groups (KIP-932).
func ShareEnabled(img *metaimage.Image) bool { return img.Feature(metaimage.FeatureShareVersion) >= 1 }

// DeadLettersEnabled reports whether share groups can use dead-letter topics (KIP-1191).
func DeadLettersEnabled(img *metaimage.Image) bool {
	return img.Feature(metaimage.FeatureShareVersion) >= 2
}
