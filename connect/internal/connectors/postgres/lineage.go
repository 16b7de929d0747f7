package postgres

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// lineage identifies the history to which a position belongs. A server that is restored or promoted
// uses the same LSNs again, and its slot may have been copied with it.
type lineage struct {
	system   uint64 // the system identifier; 0 if an offset has no lineage
	timeline uint32 // 0 on a standby, whose timeline can change during the stream
	// publications is a hash of the publications, which determine the transactions in the stream.
	publications uint32
	// The stream has no transaction between commit and the position. If timeUs is positive, a transaction
	// with that commit time ends at commit.
	commit uint64
	timeUs int64
}

// slotCreated is the timeUs of a lineage whose commit is the position at which the slot was created.
const slotCreated = -1

const (
	lineageName   = "lineage" // the offset field
	lineageFormat = "%d:%d:%x:%X:%d"
)

func (l lineage) String() string {
	return fmt.Sprintf(lineageFormat, l.system, l.timeline, l.publications, l.commit, l.timeUs)
}

func lineageOf(stored map[string]any) (l lineage) {
	text, _ := stored[lineageName].(string)
	if _, err := fmt.Sscanf(text, lineageFormat, &l.system, &l.timeline, &l.publications, &l.commit, &l.timeUs); err != nil {
		return lineage{}
	}
	return l
}

// identity is the result of IDENTIFY_SYSTEM.
type identity struct {
	system   uint64
	timeline uint32
	end      uint64 // of the WAL
}

func (s *source) identify(ctx context.Context) (id identity, err error) {
	rows, err := query(ctx, s.log.conn, "IDENTIFY_SYSTEM")
	if err != nil {
		return id, err
	}
	if _, err := fmt.Sscan(string(rows[0][0])+" "+string(rows[0][1]), &id.system, &id.timeline); err != nil {
		return id, fmt.Errorf("identify the server: %w", err)
	}
	id.end, err = parseLSN(string(rows[0][2]))
	return id, err
}

// adopt sets the lineage of the position from which the stream starts. stored may be nil.
func (s *source) adopt(id identity, stored map[string]any) {
	old := lineageOf(stored)
	s.lineage = lineage{system: id.system, publications: s.layout.publicationsHash(), commit: s.at.commit}
	if !s.layout.Standby {
		s.lineage.timeline = id.timeline
	}
	s.continues = old.system != 0 && old.publications == s.lineage.publications
	if s.continues {
		s.lineage.commit, s.lineage.timeUs = old.commit, old.timeUs
	}
}

func (l *layout) publicationsHash() uint32 { return hashOf(quotedNames(l.publicationNames())) }

// diverged returns the evidence that the server does not have the history of an offset, or "" if it
// has. confirmed is the position of the slot.
func (s *source) diverged(ctx context.Context, id identity, stored map[string]any, confirmed uint64) (string, error) {
	old, at := lineageOf(stored), positionOf(stored).commit
	if evidence, err := s.lacksPosition(ctx, id, old, at); evidence != "" || err != nil {
		return evidence, err
	}
	if old.timeUs == slotCreated && confirmed < old.commit {
		return "its slot is older than the slot that the connector has created", nil
	}
	if old.system == 0 || old.publications != s.layout.publicationsHash() || confirmed >= at {
		return "", nil
	}
	commit, timeUs, err := s.lastCommit(ctx, at)
	if s.unverifiable(err) {
		return "", nil
	}
	if commit > old.commit || old.timeUs != 0 && old.commit > confirmed && (commit != old.commit || timeUs != old.timeUs) {
		return "its last transaction before that position differs", err
	}
	return "", err
}

// lacksPosition returns the evidence that the server's WAL does not include an LSN of a lineage, or "".
func (s *source) lacksPosition(ctx context.Context, id identity, old lineage, at uint64) (string, error) {
	switch {
	case old.system != 0 && old.system != id.system:
		return "it is another database cluster", nil
	case id.end < at && s.layout.Standby:
		return "", sdk.Retriable(fmt.Errorf("the standby is at %s, before the connector's position %s: wait until it catches up, or reset the connector's offsets", formatLSN(id.end), formatLSN(at)))
	case id.end < at:
		return "its WAL ends at " + formatLSN(id.end), nil
	}
	if old.timeline != 0 && old.timeline != id.timeline {
		left, err := s.leftTimeline(ctx, id, old.timeline)
		if (err != nil || left < at) && !s.unverifiable(err) {
			return fmt.Sprintf("its timeline %d does not include that position of the timeline %d", id.timeline, old.timeline), err
		}
	}
	return "", nil
}

// unverifiable reports whether the server has refused a check, and logs that. The stream may not need
// what has failed.
func (s *source) unverifiable(err error) bool {
	if errorCode(err) == "" || sdk.IsRetriable(classify(err)) {
		return false
	}
	s.Logger.Warn("cannot verify that the server has the history that the connector has read", "error", classify(err))
	return true
}

// leftTimeline returns the position at which the server's history left a timeline, or 0 if the
// timeline is not part of that history.
func (s *source) leftTimeline(ctx context.Context, id identity, timeline uint32) (uint64, error) {
	if timeline > id.timeline {
		return 0, nil
	}
	rows, err := query(ctx, s.log.conn, fmt.Sprint("TIMELINE_HISTORY ", id.timeline))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(rows[0][1])) { // the timeline, its end, and a reason
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == strconv.FormatUint(uint64(timeline), 10) {
			return parseLSN(fields[1])
		}
	}
	return 0, nil
}

// lastCommit returns the end and the time of the last transaction that the slot has before a
// position, or 0. It does not advance the slot.
func (s *source) lastCommit(ctx context.Context, before uint64) (commit uint64, timeUs int64, err error) {
	options := "'proto_version', '1', 'publication_names', " + literal(quotedNames(s.layout.publicationNames()))
	if s.layout.Version >= 140000 {
		options += ", 'messages', 'true'"
	}
	rows, err := query(ctx, s.queries, fmt.Sprintf("SELECT encode(data, 'hex') FROM pg_logical_slot_peek_binary_changes(%s, %s, NULL, %s) WHERE get_byte(data, 0) = %d ORDER BY lsn DESC LIMIT 1",
		literal(s.Config.Text("slot.name")), literal(formatLSN(before)), options, 'C'))
	if err != nil || len(rows) == 0 {
		return 0, 0, err
	}
	message, err := hex.DecodeString(string(rows[0][0]))
	if err != nil {
		return 0, 0, err
	}
	d := &decoder{b: message[1:]}
	commit, when := d.commit()
	return commit, when.UnixMicro(), d.err
}
