package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

// source captures changes from one database.
type source struct {
	*sdk.Task
	filter               filter
	masks                debezium.Masks
	reselect             reselection
	skipped              map[string]bool
	sourceSchema         *sdk.Schema
	partition            map[string]any
	processed, committed debezium.Timestamp // times of the last event
	origin               origin
	offsets              offsetTemplate
	transactions         *debezium.Transactions // nil without provide.transaction.metadata
	messageSchemas       *messageSchemas
	warnings             debezium.Warnings

	queries   *pgconn.PgConn // for the catalog, snapshots and heartbeats
	layout    *layout
	types     typeCache
	inventory inventory
	watcher   watcher
	monitor   *monitor
	coverage  *debezium.Coverage
	omitted   []string // the findings of inspectColumns for the status

	log           *stream
	snapshot      *snapshot // nil when the initial snapshot is complete
	incremental   incremental
	visible       *view                 // the last view of awaitVisible, or nil
	signalTopic   *debezium.SignalTopic // nil unless the kafka channel is enabled
	at            position              // position after the last record
	lineage       lineage
	horizon       *horizon.Horizon
	extent        extent         // the content of horizon
	continues     bool           // the stream has the same transactions as that of the stored offset
	abandoned     map[string]any // the stored offset of a lost history, or nil
	lastHeartbeat time.Time
	idleLSN       uint64 // the last offset that was stored without a record
	idleStoredAt  time.Time
	goal          uint64 // end of the server's WAL after the last record; 0 if not yet queried
}

// newSource compiles the configuration. It does not contact the server.
func newSource(t *sdk.Task) (s *source, problem *sdk.Problem) {
	c := t.Config
	s = &source{
		Task: t, skipped: map[string]bool{}, types: typeCache{},
		inventory:    inventory{streamed: map[uint32]bool{}, ignored: map[uint32]bool{}},
		sourceSchema: sourceSchema(), partition: map[string]any{"server": c.Text("topic.prefix")},
	}
	for _, op := range c.List("skipped.operations") {
		s.skipped[op] = true
	}
	s.inventory.filter = &s.filter
	s.horizon = horizon.New(t, c.Text("topic.prefix"), c.Millis("poll.interval.ms"))
	s.transactions = debezium.NewTransactions(c)
	s.incremental.Reading, s.incremental.Discard = s.incremental.reading, s.incremental.discard
	var err error
	if s.filter, err = newFilter(c); err != nil {
		return nil, &sdk.Problem{Key: "table.include.list", Text: err.Error()}
	}
	if _, err := clientCertificate(c); err != nil {
		return nil, &sdk.Problem{Key: "database.sslkey", Text: "cannot load the client certificate: " + err.Error()}
	}
	if problem = debezium.CheckSignalTopic(c); problem != nil {
		return nil, problem
	}
	if s.masks, problem = debezium.NewMasks(c); problem != nil {
		return nil, problem
	}
	s.reselect, problem = newReselection(c)
	return s, problem
}

// warn logs a warning unless the task has already logged it.
func (s *source) warn(format string, args ...any) { s.warnings.Log(s.Logger, format, args...) }

// open validates the database, prepares the slot, and decides whether to take a snapshot first.
func (s *source) open(ctx context.Context) (err error) {
	if s.queries, err = connect(ctx, s.Config, false); err != nil {
		return err
	}
	s.log = newStream()
	s.horizon.OnPause = s.log.rest
	s.monitor = startMonitor(s.Task, s.log)
	ctx, finish := s.monitor.guard(ctx)
	defer finish(&err)
	if s.layout, err = survey(ctx, s.queries, s.Config, &s.filter); err != nil {
		return err
	}
	s.monitor.setPatience(time.Duration(s.layout.SenderTimeoutMs) * time.Millisecond)
	stored, found := s.Offset(s.partition), s.inspect()
	s.coverage = debezium.NewCoverage(s.Task, &s.incremental.Queue, stored)
	s.coverage.Ability = s.ability
	inspected := len(found.Status)
	if err := s.inspectColumns(ctx, &found); err != nil {
		return err
	}
	found.Status, s.omitted = found.Status[:inspected:inspected], found.Status[inspected:]
	if stored == nil && len(found.Problems) > 0 {
		return errors.New(found.Problems[0].Text)
	}
	s.report(found) // a connector that resumes still delivers its other tables
	if !streams(s.Config) {
		return s.openOnly(ctx, stored)
	}
	s.log.conn, err = connect(ctx, s.Config, true)
	if err != nil {
		return err
	}
	before := s.layout
	stored, exported, err := s.openSlot(ctx, stored)
	if errors.Is(err, errBusy) {
		return sdk.Retriable(err)
	} else if err != nil {
		return err
	}
	s.restoreHorizon(stored != nil)
	if s.signalTopic, err = debezium.OpenSignalTopic(s.Task, stored); err != nil {
		return err
	}
	if stored == nil {
		if s.abandoned != nil { // the schemas must remain compatible
			s.inventory.restore(s.Offset(s.inventoryPartition()), before)
		}
		former := s.inventory.Tables
		s.inventory.reset(s.layout)
		s.leaveLost(former)
	} else {
		s.incremental.Restore(stored)
		s.inventory.restore(s.Offset(s.inventoryPartition()), before)
		if err := s.compare(ctx); err != nil {
			return err
		}
	}
	if debezium.InSnapshot(stored) || stored == nil && takesSnapshots(s.Config) || s.Config.Lower("snapshot.mode") == "always" {
		s.snapshot, err = s.newSnapshot(ctx, exported, stored)
		return err
	}
	return s.follow(ctx)
}

// openOnly opens a snapshot that is not followed by streaming. It creates no slot, because the
// server would retain WAL for the slot until the disk is full.
func (s *source) openOnly(ctx context.Context, stored map[string]any) (err error) {
	if stored != nil && !debezium.InSnapshot(stored) {
		return nil
	}
	if s.at.commit, err = currentLSN(ctx, s.queries); err != nil {
		return err
	}
	s.snapshot, err = s.newSnapshot(ctx, "", stored)
	return err
}

// follow starts streaming the WAL.
func (s *source) follow(ctx context.Context) error {
	if !streams(s.Config) {
		return nil
	}
	s.watcher.next = s.Now().Add(watchIntervalMin)
	s.watcher.stamp, _ = readStamp(ctx, s.queries, s.layout, stamp{}) // it only saves a survey; watch reports errors
	return s.log.start(ctx, replication{
		slot: s.Config.Text("slot.name"), publications: s.layout.publicationNames(), from: s.at.commit,
		messages: s.layout.Version >= 140000, timeout: time.Duration(s.layout.SenderTimeoutMs) * time.Millisecond,
	})
}

func (s *source) Poll(ctx context.Context) (_ []sdk.Record, err error) {
	ctx, finish := s.monitor.guard(ctx)
	defer finish(&err)
	if s.snapshot != nil {
		records, err := s.snapshot.replace(ctx)
		if err != nil || len(records) > 0 {
			return records, s.fatal(err)
		}
		if start := s.snapshot.start(); start != nil {
			return append(start, s.saveInventory()...), nil // a resumed snapshot needs it to notice added tables
		}
		records, err = s.snapshot.next(ctx)
		if err != nil {
			return nil, s.fatal(err)
		}
		if len(records) > 0 {
			return slices.Concat(s.saveInventory(), records), nil
		}
		s.snapshot = nil
		return nil, s.fatal(s.follow(ctx))
	}
	if !s.log.running() {
		s.Sleep(ctx, time.Second) // initial_only: no streaming follows
		return nil, nil
	}
	records, err := s.stream(ctx)
	if err != nil {
		return nil, s.fatal(err)
	}
	if len(records) > 0 {
		s.goal = 0
		s.coverStream()
	}
	if records, err = s.heartbeat(ctx, records); len(records) == 0 && err == nil {
		return append(s.idleOffset(), s.saveInventory()...), nil
	}
	return append(records, s.saveInventory()...), err
}

// stream returns the next changes, and the next rows of an incremental snapshot.
func (s *source) stream(ctx context.Context) (out []sdk.Record, err error) {
	if s.incremental.cursor == nil { // otherwise a blocking snapshot has the connection
		if err := s.readSignalTopic(ctx); err != nil {
			return nil, err
		}
		if !s.Now().Before(s.watcher.next) {
			if err := s.watch(ctx); err != nil {
				return nil, err
			}
		}
		if err := s.readChunk(ctx); err != nil {
			return nil, err
		}
		s.coverage.Review()
	}
	if s.incremental.cursor == nil {
		wait, chunk := s.Config.Millis("poll.interval.ms"), s.incremental.chunk
		if s.log.urgent.Store(chunk != nil); chunk != nil && s.reached() >= chunk.until {
			wait = 0
		}
		if out, err = s.events(ctx, wait); err != nil {
			return nil, err
		}
	}
	return s.appendSnapshotRows(ctx, out)
}

// reached returns the LSN up to which the source has processed the WAL.
func (s *source) reached() uint64 { return max(s.log.read(), s.at.commit) }

// idleOffset periodically returns an offset-only record while the WAL has no captured changes. The
// server may discard only the WAL before a stored offset.
func (s *source) idleOffset() []sdk.Record {
	now, end := s.Now(), s.reached()
	if end <= s.idleLSN || s.at.xid != 0 || now.Sub(s.idleStoredAt) < s.Config.Millis("status.update.interval.ms") {
		return nil
	}
	s.idleLSN, s.idleStoredAt, s.at = end, now, position{commit: end, when: now}
	return []sdk.Record{s.checkpoint()}
}

// AtEnd reports whether the server has decoded its WAL up to the end that it had after the last
// record. An idle stream does not prove this, because the server may be decoding a long
// transaction or changes to other tables.
func (s *source) AtEnd(ctx context.Context) (_ bool, err error) {
	if s.snapshot != nil || s.at.xid != 0 || s.incremental.active() {
		return false, nil
	}
	if !s.log.running() {
		return true, nil
	}
	if s.goal == 0 {
		ctx, finish := s.monitor.guard(ctx)
		defer finish(&err)
		if err := s.watch(ctx); err != nil { // a new table has rows that are not in the stream
			return false, s.fatal(err)
		}
		if s.goal, err = currentLSN(ctx, s.queries); err != nil {
			return false, s.fatal(err)
		}
	}
	if s.reached() < s.goal || s.incremental.active() {
		return false, nil
	}
	s.goal = 0
	return true, nil
}

// fatal makes a connection error non-retriable, so that the task restarts from its stored offset.
func (s *source) fatal(err error) error {
	if err = classify(err); sdk.IsRetriable(err) {
		return errors.New(err.Error())
	}
	return err
}

// heartbeat periodically appends a heartbeat record, which also advances the stored offset.
func (s *source) heartbeat(ctx context.Context, records []sdk.Record) ([]sdk.Record, error) {
	every := s.Config.Millis("heartbeat.interval.ms")
	now := s.Now()
	if every == 0 || now.Sub(s.lastHeartbeat) < every || s.at.xid != 0 {
		return records, nil
	}
	s.lastHeartbeat = now
	if text := s.Config.Text("heartbeat.action.query"); text != "" {
		if _, err := query(ctx, s.queries, text); err != nil {
			return nil, s.fatal(fmt.Errorf("heartbeat.action.query: %w", err))
		}
	}
	beat := debezium.Heartbeat(s.Config, now)
	beat.SourcePartition, beat.SourceOffset = s.partition, s.offset()
	return append(records, beat), nil
}

// Commit allows the server to discard the WAL up to the stored offset.
func (s *source) Commit(_ context.Context, stored map[string]map[string]any) error {
	at := stored[sdk.PartitionKey(s.partition)]
	if s.abandoned != nil && positionOf(at) == positionOf(s.abandoned) { // its LSN means nothing in this history
		return nil
	}
	if v := &s.inventory; v.digest != nil && at[inventoryName] == v.digest {
		v.released = true
	}
	if at != nil && at["snapshot"] == nil {
		s.log.stored(uint64(debezium.Number(at, "lsn_commit")))
	}
	return nil
}

func (s *source) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	s.monitor.close()
	s.signalTopic.Close()
	var err error
	if s.log != nil {
		err = s.log.close(ctx)
	}
	if s.queries != nil {
		if s.Config.Bool("slot.drop.on.stop") && streams(s.Config) {
			_, failed := query(ctx, s.queries, "SELECT pg_drop_replication_slot("+literal(s.Config.Text("slot.name"))+")")
			err = errors.Join(err, failed)
		}
		_ = s.queries.Close(ctx) // the connection holds no state
	}
	return err
}
