package quorum

import (
	"errors"
	"log/slog"
	"net"
	"strings"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/event"
)

// OfficeWon reports that this node has become the active controller.
type OfficeWon struct {
	Node, Epoch int32
	Offset      int64 // of the next record
}

// Kind returns the event's name.
func (OfficeWon) Kind() string { return "controller-elected" }

// Level returns the event's severity.
func (OfficeWon) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e OfficeWon) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("node", int(e.Node)), slog.Int("epoch", int(e.Epoch)), slog.Int64("offset", e.Offset)}
}

// OfficeLost reports that this node is no longer the active controller.
type OfficeLost struct {
	Node, Epoch int32
	Waiting     int // pending requests that failed with NOT_CONTROLLER
}

// Kind returns the event's name.
func (OfficeLost) Kind() string { return "controller-resigned" }

// Level returns the event's severity.
func (OfficeLost) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e OfficeLost) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("node", int(e.Node)), slog.Int("epoch", int(e.Epoch)), slog.Int("waiting", e.Waiting)}
}

// LeaderLost reports that a majority of the voters has lost contact with the active controller, and
// that this voter is starting an election.
type LeaderLost struct {
	Node      int32 // the lost leader, or -1 if there has been none since the start
	SilenceMs int64
}

// Kind returns the event's name.
func (LeaderLost) Kind() string { return "controller-lost" }

// Level returns the event's severity.
func (e LeaderLost) Level() slog.Level {
	if e.Node < 0 { // every start of a cluster needs an election
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// Attrs returns the event's attributes.
func (e LeaderLost) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("node", int(e.Node)), slog.Int64("silenceMs", e.SilenceMs)}
}

// VoteGiven reports that this voter has synced and granted its vote in an epoch. Voter and To are
// Raft's names for the servers.
type VoteGiven struct {
	Voter, To string
	Epoch     int32
}

// Kind returns the event's name.
func (VoteGiven) Kind() string { return "controller-vote" }

// Level returns the event's severity.
func (VoteGiven) Level() slog.Level { return slog.LevelDebug }

// Attrs returns the event's attributes.
func (e VoteGiven) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("voter", e.Voter), slog.String("to", e.To), slog.Int("epoch", int(e.Epoch))}
}

// LeaderElectedUnclean reports the election of a leader that was in neither the ISR nor the ELR.
// Committed records may be lost.
type LeaderElectedUnclean controller.UncleanElection

// Kind returns the event's name.
func (LeaderElectedUnclean) Kind() string { return "unclean-leader-elected" }

// Level returns the event's severity.
func (LeaderElectedUnclean) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e LeaderElectedUnclean) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int("leader", int(e.Leader))}
}

// SnapshotWritten reports that a metadata snapshot was written as a checkpoint file.
type SnapshotWritten struct {
	Name string
}

// Kind returns the event's name.
func (SnapshotWritten) Kind() string { return "metadata-snapshot-written" }

// Level returns the event's severity.
func (SnapshotWritten) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e SnapshotWritten) Attrs() []slog.Attr { return []slog.Attr{slog.String("name", e.Name)} }

// SnapshotInstalled reports that this voter installed the leader's snapshot, because it was behind
// the start of the leader's log.
type SnapshotInstalled struct {
	Name string
}

// Kind returns the event's name.
func (SnapshotInstalled) Kind() string { return "metadata-snapshot-installed" }

// Level returns the event's severity.
func (SnapshotInstalled) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e SnapshotInstalled) Attrs() []slog.Attr { return []slog.Attr{slog.String("name", e.Name)} }

// SnapshotFailed reports that a snapshot could not be written. It will be retried.
type SnapshotFailed struct {
	Err error
}

// Kind returns the event's name.
func (SnapshotFailed) Kind() string { return "metadata-snapshot-failed" }

// Level returns the event's severity.
func (SnapshotFailed) Level() slog.Level { return slog.LevelError }

// Attrs returns the event's attributes.
func (e SnapshotFailed) Attrs() []slog.Attr { return []slog.Attr{slog.String("error", e.Err.Error())} }

// StoreStalled reports that the metadata store has stalled or recovered.
type StoreStalled struct {
	Stalled bool
}

// Kind returns the event's name.
func (StoreStalled) Kind() string { return "metadata-store-stalled" }

// Level returns the event's severity.
func (StoreStalled) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e StoreStalled) Attrs() []slog.Attr { return []slog.Attr{slog.Bool("stalled", e.Stalled)} }

// RaftSays is a log line from the Raft library.
type RaftSays struct {
	Text string
}

// Kind returns the event's name.
func (RaftSays) Kind() string { return "raft" }

// Level returns the event's severity.
func (e RaftSays) Level() slog.Level {
	// The library warns about these steps of a normal election, and of a new voter that catches up.
	for _, routine := range []string{
		"heartbeat timeout reached", "aborting election", "request since we have a leader", "request since our last",
		"appendEntries rejected, sending older logs", `last-index=0 error="log not found"`,
	} {
		if strings.Contains(e.Text, routine) {
			return slog.LevelInfo
		}
	}
	return slog.LevelWarn
}

// Attrs returns the event's attributes.
func (e RaftSays) Attrs() []slog.Attr {
	text := e.Text
	if e.Level() == slog.LevelInfo { // a search for warnings must not find it
		text = strings.TrimSpace(strings.TrimPrefix(text, "[WARN]"))
	}
	return []slog.Attr{slog.String("text", text)}
}

// Lasts implements event.Lasting, because Raft repeats its messages while it waits for peers. The
// key is the text before the first colon, which omits the peer and the time.
func (e RaftSays) Lasts() (string, bool) {
	level, said, _ := strings.Cut(e.Text, "raft: ")
	said, _, _ = strings.Cut(said, ":")
	return "raft: " + level + said, true
}

// RaftRefused reports that a Raft connection was rejected.
type RaftRefused struct {
	Err error
}

// Kind returns the event's name.
func (RaftRefused) Kind() string { return "raft-connection-refused" }

// Level returns the event's severity.
func (RaftRefused) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e RaftRefused) Attrs() []slog.Attr { return []slog.Attr{slog.String("error", e.Err.Error())} }

// Lasts implements event.Lasting, because a rejected peer retries.
func (e RaftRefused) Lasts() (string, bool) {
	cause := e.Err
	if broken, ok := errors.AsType[*net.OpError](cause); ok {
		cause = broken.Err // the addresses differ in each retry
	}
	return "rejected: " + cause.Error(), true
}

var (
	_ event.Event   = OfficeWon{}
	_ event.Event   = OfficeLost{}
	_ event.Event   = LeaderLost{}
	_ event.Event   = VoteGiven{}
	_ event.Event   = LeaderElectedUnclean{}
	_ event.Event   = SnapshotWritten{}
	_ event.Event   = SnapshotInstalled{}
	_ event.Event   = SnapshotFailed{}
	_ event.Event   = StoreStalled{}
	_ event.Lasting = RaftSays{}
	_ event.Lasting = RaftRefused{}
	_ event.Lasting = VoterNotReached{}
)
