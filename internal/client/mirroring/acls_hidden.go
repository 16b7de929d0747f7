package mirroring

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The list of a cluster's topics omits those that the caller may not describe. A promoted topic would then
// look deleted, and its applications would lose their ACLs. The target therefore remembers the topics that
// a mirror has copied, until a request for the name shows that a topic does not exist.

func topicPrefix(mirror string) string { return "acl-topics/" + mirror + "/" }

// relatedTopics returns the topics that either cluster has mirrored from the other.
func relatedTopics(mirror string, source, target *Catalog) (names []string) {
	for _, t := range target.Topics {
		if wasCopied(mirror, t, source) {
			names = append(names, t.Name)
		}
	}
	for _, from := range source.Topics {
		if from.Source().ClusterID == target.ClusterID {
			names = append(names, from.Name)
		}
	}
	return names
}

// findHidden sets the hidden topics of scope, and updates the remembered topics.
func (a *ACLCopier) findHidden(ctx context.Context, scope *ACLScope) error {
	var visible, unknown, deleted []string
	names := slices.AppendSeq(slices.Clone(scope.related), maps.Keys(a.topics)) //det:ok sorted below
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		t := scope.Target.Topic(name)
		if t != nil && t.Err == nil {
			visible = append(visible, name)
		} else {
			unknown = append(unknown, name)
		}
	}
	var named *Catalog
	if len(unknown) > 0 {
		var err error
		named, err = a.Target.metadata(ctx, unknown)
		if err != nil {
			return err
		}
	}
	for _, name := range unknown {
		t := named.Topic(name)
		if t != nil && errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			deleted = append(deleted, name)
		} else {
			scope.hidden = append(scope.hidden, name)
		}
	}
	if a.DryRun {
		return nil
	}
	key := func(name string) string { return topicPrefix(a.Mirror) + name }
	return remember(ctx, a.Target, a.topics, key, visible, deleted)
}
