package replica

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Source identifies the partition of an event.
type Source struct {
	Topic     string
	Partition int32
}

func (s Source) attrs(more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.String("topic", s.Topic), slog.Int("partition", int(s.Partition))}, more...)
}

func (r *Replica) source() Source { return Source{Topic: r.cfg.Topic, Partition: r.cfg.ID.Partition} }

// SegmentRolled reports that a segment was closed and the next one started.
type SegmentRolled struct {
	Source
	Closed, Base int64
}

func (SegmentRolled) Kind() string      { return "segment-rolled" }
func (SegmentRolled) Level() slog.Level { return slog.LevelDebug }
func (e SegmentRolled) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("closed", e.Closed), slog.Int64("base", e.Base))
}

// LogStartMoved reports that retention or DeleteRecords raised the log start offset.
type LogStartMoved struct {
	Source
	From, To int64
	Segments int // number of segments deleted
}

func (LogStartMoved) Kind() string      { return "log-start-moved" }
func (LogStartMoved) Level() slog.Level { return slog.LevelInfo }
func (e LogStartMoved) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("from", e.From), slog.Int64("to", e.To), slog.Int("segments", e.Segments))
}

// LeaderEpochStarted reports that this broker leads the partition from offset Start.
type LeaderEpochStarted struct {
	Source
	Epoch         int32
	Start         int64
	HighWatermark int64
	Standing      seglog.Standing // the replica's standing when it was elected
}

func (LeaderEpochStarted) Kind() string { return "leader-epoch-started" }

// Level returns Debug for an intact replica, because a broker start starts an epoch for every
// partition.
func (e LeaderEpochStarted) Level() slog.Level {
	if e.Standing == seglog.Intact {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}
func (e LeaderEpochStarted) Attrs() []slog.Attr {
	return e.attrs(slog.Int("epoch", int(e.Epoch)), slog.Int64("start", e.Start),
		slog.Int64("high-watermark", e.HighWatermark), slog.String("standing", e.Standing.String()))
}

// LeadEnded reports that this broker is no longer the leader.
type LeadEnded struct {
	Source
	Epoch  int32 // the new leader epoch
	Leader int32 // -1 for none
}

func (LeadEnded) Kind() string { return "lead-ended" }

// Level returns Debug, because a shutdown ends the leadership of every partition.
func (LeadEnded) Level() slog.Level { return slog.LevelDebug }
func (e LeadEnded) Attrs() []slog.Attr {
	return e.attrs(slog.Int("epoch", int(e.Epoch)), slog.Int("leader", int(e.Leader)))
}

// ReplicaOffline reports that the replica serves no requests until the broker restarts.
type ReplicaOffline struct {
	Source
	Reason string
}

func (ReplicaOffline) Kind() string      { return "replica-offline" }
func (ReplicaOffline) Level() slog.Level { return slog.LevelError }
func (e ReplicaOffline) Attrs() []slog.Attr {
	return e.attrs(slog.String("reason", e.Reason))
}

// HandOverPostponed reports that a planned change of the leader did not complete within DrainMax.
type HandOverPostponed struct {
	Source
	Successor int32
	Backoff   time.Duration
}

func (HandOverPostponed) Kind() string      { return "handover-postponed" }
func (HandOverPostponed) Level() slog.Level { return slog.LevelInfo }
func (e HandOverPostponed) Attrs() []slog.Attr {
	return e.attrs(slog.Int("successor", int(e.Successor)), slog.Duration("backoff", e.Backoff))
}

// AppendsRefused reports that the disk is full and that the offsets from Offset were rolled back.
// It is emitted once until AppendsResumed, regardless of how many appends fail.
type AppendsRefused struct {
	Source
	Offset int64
	Reason string
}

func (AppendsRefused) Kind() string      { return "appends-refused" }
func (AppendsRefused) Level() slog.Level { return slog.LevelWarn }
func (e AppendsRefused) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("offset", e.Offset), slog.String("reason", e.Reason))
}

// AppendsResumed reports that the disk has space again and that the appends from Offset are
// written.
type AppendsResumed struct {
	Source
	Offset int64
}

func (AppendsResumed) Kind() string      { return "appends-resumed" }
func (AppendsResumed) Level() slog.Level { return slog.LevelInfo }
func (e AppendsResumed) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("offset", e.Offset))
}

// logCut describes the records that a follower removes to match its leader.
type logCut struct {
	Source
	Epoch         int32 // the leader's epoch
	From, To      int64
	HighWatermark int64 // before the truncation
}

func (r *Replica) describeCut(to int64) logCut {
	return logCut{Source: r.source(), Epoch: r.role.LeaderEpoch, From: r.leo, To: to, HighWatermark: r.hw}
}

// Level returns Warn if committed records are removed, which happens only after an unclean
// election.
func (e logCut) Level() slog.Level {
	if e.To < e.HighWatermark {
		return slog.LevelWarn
	}
	return slog.LevelInfo
}
func (e logCut) Attrs() []slog.Attr {
	return e.attrs(slog.Int("epoch", int(e.Epoch)), slog.Int64("from", e.From), slog.Int64("to", e.To), slog.Int64("high-watermark", e.HighWatermark))
}

// LogTruncated reports that a follower truncates records that its leader does not have.
type LogTruncated struct{ logCut }

func (LogTruncated) Kind() string { return "log-truncated" }

// LogRestarted reports that a follower discards its log and restarts it at the leader's log start
// offset.
type LogRestarted struct{ logCut }

func (LogRestarted) Kind() string { return "log-restarted" }

// AnswerRefused reports a fetch response that does not fit the follower's log.
type AnswerRefused struct {
	Source
	Leader, Epoch int32
	Offset        int64 // the fetch offset
	Reason        string
}

func (AnswerRefused) Kind() string      { return "fetch-answer-refused" }
func (AnswerRefused) Level() slog.Level { return slog.LevelError }
func (e AnswerRefused) Attrs() []slog.Attr {
	return e.attrs(slog.Int("leader", int(e.Leader)), slog.Int("epoch", int(e.Epoch)), slog.Int64("offset", e.Offset), slog.String("reason", e.Reason))
}

// ISRProposed reports that the leader requests an ISR change from the controller.
type ISRProposed struct {
	Source
	Epoch                   int32
	PartitionEpoch          int32 // the next partition epoch ends the request, accepted or not
	Adding, Removing, Whole []int32
	Renewed                 bool // the ISR is unchanged: this voids older proposals or ends leader recovery
	Again                   bool // the previous, identical proposal was rejected or got no response
}

func (ISRProposed) Kind() string      { return "isr-proposed" }
func (ISRProposed) Level() slog.Level { return slog.LevelInfo }
func (e ISRProposed) Attrs() []slog.Attr {
	attrs := e.attrs(slog.Int("epoch", int(e.Epoch)), slog.String("adding", fmt.Sprint(e.Adding)), slog.String("removing", fmt.Sprint(e.Removing)),
		slog.String("whole", fmt.Sprint(e.Whole)), slog.Bool("renewed", e.Renewed))
	if e.Again {
		attrs = append(attrs, slog.Bool("again", true))
	}
	return attrs
}

// Lasts implements event.Lasting. While there is no active controller, every leader retries
// repeatedly.
func (e ISRProposed) Lasts() (string, bool) {
	if e.Again {
		return "isr proposed again", true
	}
	return "", false
}

// ISRRefused reports that the controller rejected a proposal.
type ISRRefused struct {
	Source
	Epoch int32
	Code  kafka.ErrorCode
}

func (ISRRefused) Kind() string      { return "isr-refused" }
func (ISRRefused) Level() slog.Level { return slog.LevelInfo }
func (e ISRRefused) Attrs() []slog.Attr {
	return e.attrs(slog.Int("epoch", int(e.Epoch)), slog.String("code", e.Code.Name()))
}

// Lasts implements event.Lasting, for all partitions together.
func (e ISRRefused) Lasts() (string, bool) { return "isr refused: " + e.Code.Name(), true }
