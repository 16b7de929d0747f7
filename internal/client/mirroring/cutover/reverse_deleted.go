package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// deletedTopics returns the source's topics that were promoted from a topic which the target no longer
// has. The warnings name such topics that cannot be reversed yet.
func deletedTopics(source, target *mirroring.Catalog) (deleted []*mirroring.Topic, warnings []string) {
	for _, from := range source.Topics {
		t := target.Topic(from.Name)
		switch {
		case t == nil && from.Err != nil:
			warnings = append(warnings, fmt.Sprintf("cannot describe topic %s in the source: %v", from.Name, from.Err))
		case from.State() == mirrorapi.None || from.Source().ClusterID != target.ClusterID:
		case t == nil && from.State() == mirrorapi.Promoted:
			deleted = append(deleted, from)
		case t == nil:
			warnings = append(warnings, fmt.Sprintf("topic %s is still a mirror topic in the source: run 'moldau mirror failover' for it first", from.Name))
		case from.Source().TopicID != t.IDText() && !t.State().ReadOnly() && !t.Supersedes(from, source):
			warnings = append(warnings, fmt.Sprintf("topic %s is not reversed, because the target has a newer topic with that name: "+
				"to replace that topic, save its records, delete it and run the command again", t.Name))
		}
	}
	return deleted, warnings
}

// failsBack reports whether a topic of the target follows the source for another reason than its deletion.
// An interrupted attempt leaves such topics.
func failsBack(source, target *mirroring.Catalog) bool {
	return slices.ContainsFunc(target.Topics, func(t *mirroring.Topic) bool {
		return t.State().ReadOnly() && t.Source().ClusterID == source.ClusterID && !t.Recovering()
	})
}

// restore creates an empty mirror topic in place of a deleted topic. recovery means that it is no part of a failback.
func (o *Operator) restore(ctx context.Context, mirror string, source, target *mirroring.Catalog, from *mirroring.Topic, recovery bool) error {
	follows := o.reversedSource(mirror, source, from)
	if recovery {
		follows += mirroring.RecoverySuffix
	}
	creation := mirroring.Creation(from, follows, target.ReplicasFor(from))
	return errors.Join(o.Target.Create(ctx, []topicadmin.Spec{creation})...)
}
