package mm2

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// starting is a partition whose start has been decided, but may need offsets from the clusters.
type starting struct {
	*partition
	start  state.Start
	stored state.Progress
}

// decide stops a partition or appends it to the list of starting partitions.
func (s *session) decide(list []starting, p *partition, source, remote link.Topic) []starting {
	resume, err := s.Resume.Match(p.Topic)
	if err != nil {
		s.board.flag(p.Partition, mirrorinfo.Stopped, fmt.Sprintf("%s.moldau.resume.topics: %v", s.Name(), err))
		return list
	}
	facts := state.Facts{SourceID: source.IDText(), TargetID: remote.IDText(), Resume: resume, FromLatest: s.FromLatest}
	facts.Stored, facts.Known, facts.Complete = s.journal.progress(p.Partition)
	start := state.Decide(facts)
	if start.Stop == "" {
		return append(list, starting{p, start, facts.Stored})
	}
	s.board.flag(p.Partition, mirrorinfo.Stopped, fmt.Sprintf("%s; to continue, add the topic to %s.moldau.resume.topics, or delete %s in cluster %s to copy it again",
		describeLoss(start.Stop, facts.Stored), s.Name(), p.remote, s.Target))
	return list
}

func describeLoss(loss state.Loss, at state.Progress) string {
	switch loss {
	case state.Recreated:
		return fmt.Sprintf("the source topic was recreated after it had been copied up to offset %d", at.Next)
	case state.Overtaken:
		return fmt.Sprintf("the source deleted offsets %d to %d before they were copied", at.Next, at.ResumeAt-1)
	}
	return fmt.Sprintf("the source was truncated below offset %d, up to which it had been copied", at.Next)
}

// place looks up the offsets that starting partitions need, and activates the partitions.
func (s *session) place(ctx context.Context, list []starting) {
	var earliest, latest, remotes []state.Partition
	for _, one := range list {
		switch one.start.Progress.Next {
		case state.Earliest:
			earliest = append(earliest, one.Partition)
		case state.Latest:
			latest = append(latest, one.Partition)
		}
		if one.start.Reset {
			remotes = append(remotes, state.Partition{Topic: one.remote, Index: one.Index})
		}
	}
	starts, startErr := s.from.Offsets(ctx, earliest, state.Earliest, false)
	ends, endErr := s.from.Offsets(ctx, latest, state.Latest, true)
	remoteEnds, remoteErr := s.to.Offsets(ctx, remotes, state.Latest, false)
	for _, one := range list {
		p, at, found := one.partition, one.start.Progress, true
		switch at.Next {
		case state.Earliest:
			at.Next, found = starts[p.Partition]
		case state.Latest:
			at.Next, found = ends[p.Partition]
			at.ExactFrom = at.Next // the remote topic may have the earlier records from another source
		}
		remoteEnd, hasRemote := remoteEnds[state.Partition{Topic: p.remote, Index: p.Index}]
		if !found || one.start.Reset && !hasRemote {
			s.delay(p, mirrorinfo.Retrying, 0, errors.Join(errors.New("cannot find the first offset"), startErr, endErr, remoteErr))
			continue
		}
		p.Progress, p.cursor, p.placed = at, at.Cursor, true
		if one.start.Reset {
			p.Reset, p.Runs = true, []state.Run{{Source: at.Next, Target: remoteEnd}}
		}
		if one.start.Reset || at != one.stored {
			s.touch(p)
		}
		s.announce(one)
		s.activate(p)
	}
}

// announce logs a start that does not simply continue.
func (s *session) announce(one starting) {
	logger := s.logger.With("topic", one.Topic, "partition", one.Index, "offset", one.cursor.Next)
	switch {
	case one.start.Accepted != "":
		s.losses.Add(1)
		s.board.clear(one.Partition)
		logger.Error("continuing after a loss, as moldau.resume.topics allows", "loss", describeLoss(one.start.Accepted, one.stored))
	case one.start.Recopy:
		s.board.clear(one.Partition)
		logger.Warn("the remote topic was recreated; copying the source from its start")
	case one.stored.Foreign:
		logger.Info("continuing from MirrorMaker's offset")
	}
}
