package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

var errNoTopics = errors.New("the mirror copies nothing, because the properties topics and topics.exclude select no topic of the source that it can copy")

// obstacle returns why a topic of the source has no mirror topic. The state is empty if it has one, or
// needs none because it is copied in the other direction.
func (f *Follower) obstacle(source, target *mirroring.Catalog, from *mirroring.Topic) (state mirrorinfo.State, reason string) {
	t := target.Topic(from.Name)
	switch {
	case t != nil && (t.Err != nil || t.State() == mirrorapi.Reversing):
	case fromTarget(from, t, target):
		if from.State() == mirrorapi.Promoted && !t.Supersedes(from, source) {
			return mirrorinfo.Stopped, "it was promoted from the target: run 'moldau mirror reverse' with the mirror's --from and --to, or add it to topics.exclude"
		}
	case t == nil:
		return mirrorinfo.Retrying, "its mirror topic has not been created"
	case !Owns(f.Settings.Name, source, t):
		return mirrorinfo.Stopped, "the target has its own topic with that name: add it to topics.exclude, or delete the target's topic if its records are not needed"
	}
	return "", ""
}

// fromTarget reports whether the source's topic from is or was a copy of the target's topic t, which may
// be nil, and has not been reversed.
func fromTarget(from, t *mirroring.Topic, target *mirroring.Catalog) bool {
	return from.State() != mirrorapi.None && from.Source().ClusterID == target.ClusterID && (t == nil || !t.State().ReadOnly())
}

// findUncopied sets Uncopied, and returns the problems that need an operator.
func (f *Follower) findUncopied(ctx context.Context, source, target *mirroring.Catalog) (problems []error) {
	var topics []*mirroring.Topic
	f.Uncopied = nil
	for _, from := range source.Topics {
		state, reason := f.obstacle(source, target, from)
		if state == "" {
			continue
		}
		if state == mirrorinfo.Stopped {
			problems = append(problems, fmt.Errorf("topic %s is not copied, because %s", from.Name, reason))
		}
		report := mirrorinfo.TopicReport{Topic: from.Name, Count: int32(len(from.Partitions))}
		for _, ref := range from.Partitions {
			report.Partitions = append(report.Partitions, mirrorinfo.UnknownPartition(ref.Partition, state, reason))
		}
		topics, f.Uncopied = append(topics, from), append(f.Uncopied, report)
	}
	if len(topics) > 0 {
		f.measureUncopied(ctx, topics)
	} else if !slices.ContainsFunc(target.Topics, func(t *mirroring.Topic) bool { return Owns(f.Settings.Name, source, t) }) {
		problems = append(problems, errNoTopics)
	}
	return problems
}

// measureUncopied counts all records of the topics as lag. It makes one attempt, so that an unavailable
// partition does not delay the other topics.
func (f *Follower) measureUncopied(ctx context.Context, topics []*mirroring.Topic) {
	var starts, ends []*mirroring.Call
	for _, t := range topics {
		starts, ends = append(starts, t.Calls(0)...), append(ends, t.Calls(0)...)
	}
	f.Source.List(ctx, starts, mirroring.LogStart())
	f.Source.List(ctx, ends, mirroring.HighWatermark())
	n := 0
	for _, report := range f.Uncopied {
		for i := range report.Partitions {
			if starts[n].Err == nil && ends[n].Err == nil {
				report.Partitions[i].SourceEnd, report.Partitions[i].Records = ends[n].End, ends[n].End-starts[n].End
			}
			n++
		}
	}
}
