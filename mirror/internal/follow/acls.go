package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// copyACLs creates the source's ACLs in the target, and deletes those that it has created and the source
// no longer has. After a reversal it also deletes the originals, because they have moved to the source.
func (f *Follower) copyACLs(ctx context.Context, source, target *mirroring.Catalog) (problems []error) {
	selected, err := regex.Select(target.Topics, f.Settings.Topics, func(t *mirroring.Topic) string { return t.Name })
	if err != nil {
		return []error{err}
	}
	topics := slices.DeleteFunc(selected, func(t *mirroring.Topic) bool {
		return t.Source().ClusterID != source.ClusterID || t.State() != mirrorapi.Starting && t.State() != mirrorapi.Following || t.Recovering()
	})
	if len(topics) == 0 {
		return nil
	}
	reversed := slices.ContainsFunc(topics, func(t *mirroring.Topic) bool { return t.Generation().Round > 0 })
	if reversed { // another mirror may copy other topics in the opposite direction
		source, err = f.Source.Describe(ctx, regex.All, mirrorapi.SourceConfig)
		if err != nil {
			return []error{fmt.Errorf("cannot describe the source: %w", err)}
		}
	}
	scope := mirroring.NewACLScope(f.Settings.Name, f.Settings.Topics, topics, source, target)
	scope.Final, f.acls.Logger = reversed, f.Logger
	plan, err := f.acls.Copy(ctx, scope)
	for _, reason := range plan.Withheld {
		problems = append(problems, errors.New(reason))
	}
	return append(problems, err)
}
