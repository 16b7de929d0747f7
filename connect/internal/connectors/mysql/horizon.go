package mysql

import (
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/horizon"
)

// Horizon implements horizon.Source. The horizon is an anchor.
func (s *source) Horizon() *horizon.Horizon { return s.horizon }

// isAhead reports whether the stream has yet to complete the transaction of an anchor.
func (s *source) isAhead(a anchor) bool {
	if a.gtid.Source != "" && s.at.GTIDs != nil {
		return s.filter.source(a.gtid.Source) && !s.at.GTIDs.Has(a.gtid)
	}
	return a.bytes > 0 && a.server == s.server.id && s.at.Compare(binlog.Position{File: a.file, Pos: a.pos}) <= 0
}

// coverStream moves the horizon to the last transaction that the stream has read.
func (s *source) coverStream(more bool) {
	if last := s.log.lastAnchor(); last.bytes > 0 && last != s.latest && !s.isAhead(s.latest) {
		s.latest = last
		s.horizon.Advance(last.field(), time.Unix(int64(s.log.timeSec), 0), more)
	}
}

// coverQuery moves the horizon to the last transaction in the binlog, which an open snapshot may see.
func (s *source) coverQuery() error {
	if !streams(s.Config) {
		return nil
	}
	files, err := s.server.files()
	if err != nil {
		return err
	}
	for _, end := range slices.Backward(files) {
		if s.at.Compare(end) >= 0 {
			break
		}
		last, err := s.lastUnread(end)
		if err != nil {
			return s.logError(err)
		}
		if last.bytes > 0 {
			s.latest, err = s.withPrevious(last)
			s.horizon.Set(s.latest.field())
			return err
		}
	}
	return nil
}

// lastUnread returns the anchor of the last transaction of a file that follows the connector's position.
func (s *source) lastUnread(end binlog.Position) (last anchor, err error) {
	from := binlog.Position{File: end.File, Pos: firstEvent}
	if end.File == s.at.File {
		from.Pos = max(from.Pos, s.at.Pos)
	}
	var open anchor
	var sources binlog.Sources
	err = s.scan(from, func(e *binlog.Event) (bool, error) {
		switch {
		case e.File != end.File || e.End > end.Pos:
			return false, nil
		case e.IsBegin():
			b, err := sources.ParseBegin(e)
			open = newAnchor(s.server.id, e, b)
			return true, err
		}
		open.add(e, anchorBytesMax)
		if open.bytes > 0 && s.filter.source(open.gtid.Source) {
			last = open
		}
		return true, nil
	})
	return last, err
}
