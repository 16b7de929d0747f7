package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
)

// The interval between checks is a multiple of their duration, which limits the load that they put
// on a database with many tables. A check that needs no survey has the higher factor, but never the longer interval.
const (
	watchIntervalMin = time.Second
	watchIntervalMax = time.Minute
	surveyFactor     = 50
	stampFactor      = 1000
)

// watcher is the state of the checks for DDL.
type watcher struct {
	next  time.Time
	stamp stamp // of the last check
	// settled means that a survey would change nothing while the stamp's content stays the same. That takes two
	// checks with this content, because the server's caches learn of a commit slightly after its snapshots do.
	settled     bool
	afterSurvey time.Duration // the interval after the last survey
}

// watch checks the database while the connector streams, and surveys it if it may have changed.
func (s *source) watch(ctx context.Context) error {
	l, err := s.surveyIfChanged(ctx)
	code := errorCode(err)
	if code == "XX000" || code == "42P01" || code == "55P03" { // a table was dropped during the query, or is locked
		s.Retrying(classify(err))
		s.watcher.next = s.Now().Add(watchIntervalMin)
		return nil
	}
	if err != nil || l == nil {
		return err
	}
	return s.applyLayout(ctx, l)
}

// surveyIfChanged returns the layout, or nil if it is unchanged. It schedules the next check.
func (s *source) surveyIfChanged(ctx context.Context) (*layout, error) {
	w, began := &s.watcher, s.Now()
	now, err := readStamp(ctx, s.queries, s.layout, w.stamp)
	if err != nil {
		return nil, err
	}
	same := now.content == w.stamp.content
	w.stamp = now
	if same && w.settled && len(s.inventory.ignored) == 0 {
		w.next = s.Now().Add(min(max(stampFactor*s.Now().Sub(began), watchIntervalMin), w.afterSurvey))
		s.inventory.confirm(now.oldest, s.Now())
		return nil, nil
	}
	w.settled = false
	l, err := s.surveyBriefly(ctx)
	if err != nil {
		return nil, err
	}
	w.afterSurvey = min(max(surveyFactor*s.Now().Sub(began), watchIntervalMin), watchIntervalMax)
	w.next = s.Now().Add(w.afterSurvey)
	w.settled = same && slices.EqualFunc(l.tables, s.layout.tables, sameListing)
	return l, nil
}

// sameListing compares the tables of two surveys. A survey can see a table or a publication's entry that is younger
// than the stamp, and whose removal restores the stamp.
func sameListing(a, b *table) bool {
	return a.OID == b.OID && a.Listing == b.Listing && a.InsertsOnly == b.InsertsOnly
}

// applyLayout updates the publications after a survey, and reacts to the DDL that the WAL does not report.
func (s *source) applyLayout(ctx context.Context, l *layout) error {
	if l.publication == nil {
		return fmt.Errorf("the publication %s was dropped, so changes are missing", s.Config.Text("publication.name"))
	}
	s.layout = l
	if err := s.publish(ctx); errors.Is(err, errBusy) {
		s.watcher.settled = false
		s.Retrying(err)
	} else if err != nil {
		return err
	}
	s.report(s.inspect())
	return s.compare(ctx)
}

// surveyBriefly is like survey, but does not wait for locks. Listing the tables of a publication
// locks them, and a long ALTER TABLE must not stall the changes of other tables.
func (s *source) surveyBriefly(ctx context.Context) (*layout, error) {
	if _, err := query(ctx, s.queries, "SET lock_timeout = '100ms'"); err != nil {
		return nil, err
	}
	l, err := survey(ctx, s.queries, s.Config, &s.filter)
	if _, failed := query(ctx, s.queries, "SET lock_timeout = 0"); failed != nil {
		return nil, failed
	}
	return l, err
}

// report shows the findings of a running task in its status or in the log.
func (s *source) report(f debezium.Findings) {
	for _, p := range f.Warnings {
		s.warn("%s", p.Text)
	}
	s.coverage.Report(append(f.Status, s.omitted...))
}

// compare compares s.layout with the inventory. It queues a snapshot for the rows that the stream
// does not contain, and a reload of each table that may have lost rows.
func (s *source) compare(ctx context.Context) error {
	if err := s.checkOverwrites(); err != nil {
		return err
	}
	v := &s.inventory
	before, newest, publication, keys, oldest := v.Tables, v.Newest, v.Publication, v.Keys, v.oldest
	writer, options := v.Writer, v.Options
	v.reset(s.layout)
	defer clear(v.ignored)
	isRewritten := writer != 0 && writer != v.Writer
	if isRewritten && publication == v.Publication && options == v.Options {
		// A statement without effect leaves the same trace, so a reload would repeat the rows on a guess.
		s.coverage.Gap("the publication "+s.Config.Text("publication.name")+
			" was altered, and may have omitted operations for a while", false)
	}
	if publication != 0 && publication != v.Publication {
		s.repairAll("the publication " + s.Config.Text("publication.name") + " was replaced, or its operations were changed")
		for _, old := range before { //det:ok entries are independent
			old.Listing = 0
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(before)) {
		if now := v.Tables[oid]; now == nil || now.Name != before[oid].Name {
			s.leave(oid, before[oid].Name)
		}
	}
	for _, t := range s.layout.captured {
		old, now := before[t.OID], v.Tables[t.OID]
		if now == nil { // not published
			continue
		}
		created, returned := t.OID > newest, s.coverage.Rejoin(t.full())
		switch {
		case old == nil && created && !t.Direct && !t.InsertsOnly && t.Kind != "p" && !v.ignored[t.OID]:
			v.streamed[t.OID] = true
		case old == nil && !created && !takesSnapshots(s.Config):
		case old != nil && now.Selection != 0 && old.Selection != now.Selection && old.Listing != now.Listing: // renaming a column changes only the selection
			s.coverage.Repair(t.full(), "has a new row filter or column list in the publication")
			s.incremental.Add(debezium.Job{Table: t.full()}) // also if snapshots are disabled
		case old == nil, returned, old.Name != now.Name, old.Selection != now.Selection:
			s.join(t)
		default:
			s.compareCapture(t, old, now, keys && !slices.Equal(old.Key, now.Key))
			s.compareTable(ctx, t, old, now, oldest)
		}
		if returned {
			now.Since = s.layout.WALEnd
			now.Required = nil // the topic's last schema is not known, and an optional field is compatible with any
			s.coverage.Repair(t.full(), "was replaced, or was not captured for a while")
		}
	}
	return nil
}

// join takes the first snapshot of a table.
func (s *source) join(t *table) { s.coverage.Join(t.full(), s.filter.recordKey(t) == nil) }

// leaveLost handles the tables of a lost history whose names the server does not have.
func (s *source) leaveLost(former map[uint32]*entry) {
	for _, oid := range slices.Sorted(maps.Keys(former)) {
		if full := former[oid].Name; s.layout.capturedAs(full) == nil {
			s.leave(oid, full)
		}
	}
}

// leave handles a table that is no longer captured under a name. The name has lost its rows, unless the table is
// only excluded.
func (s *source) leave(oid uint32, full string) {
	s.coverage.Leave(full)
	space, tableName, _ := strings.Cut(full, ".")
	t := s.layout.byOID[oid]
	if (t == nil || t.full() != full) && s.filter.table(space, tableName) && s.coverage.Reloads(full) {
		s.Logger.Warn("a table was dropped or renamed, so its topic receives a truncate event", "table", full)
		s.incremental.Add(debezium.Job{Table: full, Truncate: true})
	} else {
		s.Logger.Warn("a table was dropped, renamed or excluded, and its topic retains its rows", "table", full)
	}
}

// checkOverwrites returns an error if the server has counted updates or deletes that it does not publish.
func (s *source) checkOverwrites() error {
	if s.skipped["u"] && s.skipped["d"] {
		return nil
	}
	for _, t := range s.layout.captured {
		old := s.inventory.Tables[t.OID]
		if !t.InsertsOnly || old == nil || old.Overwrites == nil {
			continue
		}
		if t.overwrites() > *old.Overwrites && s.coverage.Reloads(t.full()) {
			return fmt.Errorf("updates or deletes of %s are missing, because %s (or exclude the table)",
				t.full(), s.layout.obstacle(t))
		}
	}
	return nil
}

// ability implements Coverage.Ability.
func (s *source) ability(full string) debezium.Ability {
	switch t := s.layout.capturedAs(full); {
	case !takesSnapshots(s.Config):
		return debezium.Disabled
	case t != nil && s.filter.recordKey(t) == nil:
		return debezium.Replaces
	}
	return debezium.Upserts
}

// compareCapture handles the changes to what the connector captures of a table.
func (s *source) compareCapture(t *table, old, now *entry, rekeyed bool) {
	snapshots := takesSnapshots(s.Config)
	switch {
	case old.InsertsOnly && !now.InsertsOnly:
		s.coverage.Repair(t.full(), "had no replica identity for a while")
		s.incremental.Add(debezium.Job{Table: t.full()}) // also if snapshots are disabled
	case old.Listing != 0 && now.Listing != 0 && old.Listing != now.Listing:
		s.coverage.Repair(t.full(), "was not in the publication for a while")
	case rekeyed && now.Key == nil && !s.coverage.Reloads(t.full()): // a snapshot would only duplicate the rows
		s.coverage.Gap("table "+t.full()+" no longer has a record key", true)
	case rekeyed:
		s.coverage.Repair(t.full(), "has the new record key ("+strings.Join(now.Key, ", ")+")")
	case now.Key != nil && old.KeyTypes != 0 && old.KeyTypes != now.KeyTypes && !maps.Equal(old.Storage, now.Storage):
		s.coverage.Repair(t.full(), "has a new type in its record key")
	case now.reattached(old):
		s.coverage.Repair(t.full(), "lacked a partition for a while")
	case snapshots && slices.ContainsFunc(t.Columns, func(a attribute) bool {
		return slices.Contains(old.Hidden, hashOf(a.Name)) && !slices.Contains(now.Hidden, hashOf(a.Name))
	}):
		s.coverage.Refresh(t.full(), "has a column that is no longer excluded")
	}
}

// repairAll repairs all captured tables.
func (s *source) repairAll(cause string) {
	var tables []string
	for _, t := range s.layout.captured {
		tables = append(tables, t.full())
	}
	s.coverage.RepairAll(cause, tables...)
}

// missed handles changes to a table under a name that is not captured. If the table has since been
// renamed to a captured name, the stream does not have all of its rows. If it had a captured name
// before, it may have that name again before a survey sees the other name.
func (s *source) missed(oid uint32) {
	v := &s.inventory
	if e, began := v.Tables[oid], s.log.decodeState.beginLSN; e != nil && (began == 0 || began >= e.Since) {
		s.coverage.Leave(e.Name)
		s.watcher.next, s.watcher.settled = time.Time{}, false
	} else if t := s.layout.byOID[oid]; t != nil && v.streamed[oid] {
		delete(v.streamed, oid)
		s.join(t)
	} else if oid > v.Newest {
		v.ignored[oid] = true
	}
}

// replaced handles changes to a table that has since lost its name. It returns the captured table that
// has the name now, or nil. That table's rows must follow the changes, even if a snapshot has preceded them.
func (s *source) replaced(full string, oid uint32) *table {
	i := slices.IndexFunc(s.layout.captured, func(t *table) bool { return t.full() == full && t.OID != oid })
	if i < 0 {
		return nil
	}
	job := debezium.Job{Table: full, Truncate: s.coverage.Truncates()}
	queued := s.incremental.Awaits(full) && slices.Contains(s.incremental.Jobs, job)
	if takesSnapshots(s.Config) && !queued {
		s.incremental.Add(job)
	}
	return s.layout.captured[i]
}
