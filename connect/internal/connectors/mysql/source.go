package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

// source captures changes from one server.
type source struct {
	*sdk.Task
	settings
	life   context.Context // ends with the task, and interrupts all connections
	cancel context.CancelFunc
	server *server

	flavor               any // mysql or mariadb
	sourceSchema         *sdk.Schema
	changeSchemas        *changeSchemas // nil without include.schema.changes
	processed, committed debezium.Timestamp
	now                  [3]any // the processing time of the current batch
	warnings             debezium.Warnings

	at           binlog.Position // the end of the last complete transaction
	horizon      *horizon.Horizon
	latest       anchor // the content of horizon
	history      *history
	snapshot     *snapshot // nil when the initial snapshot is complete
	log          logState
	transactions *debezium.Transactions // nil without provide.transaction.metadata
	incremental  incremental
	coverage     *debezium.Coverage
	surveyed     surveyState
	cascades     cascades
	harmless     map[ddl.Name][][]string // caches harmlessQuery
	signalTopic  *debezium.SignalTopic

	lastOffset, lastHeartbeat, lastMeasured time.Time
	measured                                binlog.Position  // the position at lastMeasured
	goal                                    *binlog.Position // the end of the binlog for AtEnd
}

// settings is the compiled configuration.
type settings struct {
	connection               wire.Config
	filter                   filter
	filterLists, rowLists    []any
	masks                    debezium.Masks
	skipped                  map[byte]bool
	prefix                   any
	partition                map[string]any
	batchSize                int
	tombstones, includeQuery bool
}

// newSource compiles the configuration. It does not contact the server.
func newSource(t *sdk.Task) (s *source, problem *sdk.Problem) {
	c := t.Config
	s = &source{Task: t, history: newHistory(c.Text("topic.prefix")), transactions: debezium.NewTransactions(c), settings: settings{
		skipped: map[byte]bool{}, prefix: c.Text("topic.prefix"), partition: map[string]any{"server": c.Text("topic.prefix")},
		batchSize: int(c.Number("max.batch.size")), tombstones: c.Bool("tombstones.on.delete"), includeQuery: c.Bool("include.query"),
	}}
	s.horizon = horizon.New(t, s.prefix, c.Millis("poll.interval.ms"))
	s.log.tables, s.log.mapped = map[ddl.Name]*logTable{}, map[uint64]*logTable{}
	s.log.xa.pending, s.log.xa.ended = map[string]*prepared{}, map[string]bool{}
	s.incremental.Reading, s.incremental.Discard = s.incremental.reading, s.incremental.discard
	for _, op := range c.List("skipped.operations") {
		if op != "none" && (len(op) != 1 || !strings.Contains("cudt", op)) {
			return nil, &sdk.Problem{Key: "skipped.operations", Text: fmt.Sprintf("unknown operation %q: must be c, u, d, t or none", op)}
		}
		s.skipped[op[0]] = true
	}
	if s.connection, problem = connectionConfig(c); problem != nil {
		return nil, problem
	}
	if s.filter, problem = newFilter(c); problem != nil {
		return nil, problem
	}
	s.filterLists, s.rowLists = debezium.AnyList(s.filter.lists), debezium.AnyList(s.filter.rowLists)
	if s.masks, problem = debezium.NewMasks(c); problem != nil {
		return nil, problem
	}
	return s, debezium.CheckSignalTopic(c)
}

// connect opens the connection for short queries.
func (s *source) connect() (err error) {
	s.server, err = connect(s.life, s.connection, s.Config.Millis("connect.keep.alive.interval.ms"))
	if err != nil {
		return err
	}
	flavor := "mysql" // as in Debezium, the class names the events
	if class := s.Config.Text("connector.class"); strings.Contains(class, "MariaDb") || !strings.Contains(class, "MySql") && s.server.mariaDB {
		flavor = "mariadb"
	}
	if s.flavor, s.sourceSchema = flavor, sourceSchema(flavor); s.Config.Bool("include.schema.changes") {
		s.changeSchemas = newChangeSchemas(flavor, s.sourceSchema)
	}
	return nil
}

func openSource(ctx context.Context, t *sdk.Task) (sdk.SourceTask, error) {
	s, problem := newSource(t)
	if problem != nil {
		return nil, errors.New(problem.Key + ": " + problem.Text)
	}
	s.life, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, s.cancel)()
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *source) open() (err error) {
	if err := s.connect(); err != nil {
		return err
	}
	var found debezium.Findings
	if s.inspectServer(&found); len(found.Problems) > 0 {
		return errors.New(found.Problems[0].Text)
	}
	stored := s.Offset(s.partition)
	if s.signalTopic, err = debezium.OpenSignalTopic(s.Task, stored); err != nil {
		return err
	}
	s.coverage = debezium.NewCoverage(s.Task, &s.incremental.Queue, stored)
	s.coverage.Ability = s.ability
	if stored == nil {
		err = s.start()
		if err == nil {
			s.snapshot.replaces = s.coverage.Truncates()
		}
	} else {
		err = s.resume(stored)
	}
	if gone, ok := errors.AsType[lostError](err); ok && stored != nil && (snapshotMode(s.Config) == "when_needed" || snapshotMode(s.Config) == "always") {
		s.coverage.Restart(gone.cause)
		s.closeLog()
		err = s.restart()
	}
	if err != nil {
		return err
	}
	return s.survey()
}

// warn logs a warning unless the task has already logged it.
func (s *source) warn(format string, args ...any) { s.warnings.Log(s.Logger, format, args...) }

// wants reports whether the connector needs the definition of a table or a database.
func (s *source) wants(name ddl.Name) bool { return s.filter.captures(name) || s.isSignalTable(name) }

// Poll returns no retriable errors, because the task must restart from its stored offset.
func (s *source) Poll(ctx context.Context) (records []sdk.Record, err error) {
	defer context.AfterFunc(ctx, s.cancel)()
	s.now = *s.processed.Of(s.Now())
	switch {
	case s.snapshot != nil:
		records, err = s.snapshot.next()
	case streams(s.Config):
		records, err = s.stream()
	default:
		s.Sleep(ctx, time.Second)
	}
	if err != nil {
		return nil, err
	}
	if len(records) > 0 && records[0].Topic != "" {
		s.goal = nil
	}
	return append(records, s.history.records()...), nil
}

// idleOffsetInterval is how often the offset advances while no captured table changes. A recent
// offset remains valid when the server purges old files.
const idleOffsetInterval = 5 * time.Second

// stream returns the next changes, and the next rows of an incremental snapshot.
func (s *source) stream() (out []sdk.Record, err error) {
	switch stopped, err := s.coverage.Settle(s.life, s.partition); {
	case stopped && s.incremental.Unsaved:
		return s.setOffset(nil), nil
	case stopped:
		return nil, err
	}
	if s.log.reader == nil {
		if err := s.follow(); err != nil {
			return nil, err
		}
	}
	if err := s.readSignalTopic(); err != nil {
		return nil, err
	}
	if err := s.watch(); err != nil {
		return nil, err
	}
	if err := s.readChunk(); err != nil {
		return nil, err
	}
	s.coverage.Review()
	if !s.incremental.blocking() {
		if out, err = s.readLog(); err != nil {
			return nil, err
		}
	}
	if out, err = s.appendChunk(out); err != nil {
		return nil, err
	}
	if len(out) > 0 {
		s.coverStream(len(out) >= s.batchSize || s.incremental.active())
	}
	if out, err = s.heartbeat(out); err != nil {
		return nil, err
	}
	now := s.Now()
	if len(out) > 0 || s.incremental.Unsaved || len(s.history.dirty) > 0 || s.log.moved && now.Sub(s.lastOffset) >= idleOffsetInterval {
		out, s.lastOffset, s.log.moved = s.setOffset(out), now, false
	}
	return out, s.measure(now)
}

// heartbeat periodically appends a heartbeat record.
func (s *source) heartbeat(records []sdk.Record) ([]sdk.Record, error) {
	every, now := s.Config.Millis("heartbeat.interval.ms"), s.Now()
	if every == 0 || now.Sub(s.lastHeartbeat) < every {
		return records, nil
	}
	s.lastHeartbeat = now
	if text := s.Config.Text("heartbeat.action.query"); text != "" {
		if err := s.server.Exec(text); err != nil {
			return nil, fmt.Errorf("heartbeat.action.query: %w", err)
		}
	}
	return append(records, debezium.Heartbeat(s.Config, now)), nil
}

// measureInterval is how often the connector queries the size of the unread binlog. The query also
// prevents a firewall from closing the idle connection.
const measureInterval = 10 * time.Second

func (s *source) measure(now time.Time) error {
	if now.Sub(s.lastMeasured) < measureInterval {
		return nil
	}
	s.lastMeasured = now
	files, err := s.server.files()
	if err != nil {
		return err
	}
	var unread uint64
	for _, end := range files {
		if end.File == s.at.File {
			unread += end.Pos - min(end.Pos, max(s.at.Pos, s.log.event.End))
		} else if s.at.Compare(end) < 0 {
			unread += end.Pos
		}
	}
	s.SetGauge(sdk.SourceLagBytes, float64(unread))
	// A server may keep the connection to a binlog that was reset, and send only heartbeats.
	if stalled := s.at.Compare(s.measured) == 0; stalled && s.at.Compare(files[len(files)-1]) > 0 {
		return fmt.Errorf("the binlog ends before the connector's position %s, so it was reset", s.at)
	}
	s.measured = s.at
	return nil
}

// reached reports whether the source has processed the binlog up to a position of this server.
func (s *source) reached(p binlog.Position) bool {
	return !s.log.transaction.open && (s.at.Compare(p) >= 0 || s.at.Includes(p))
}

// AtEnd reports whether the source has read the binlog up to the end that it had after the last
// record.
func (s *source) AtEnd(ctx context.Context) (bool, error) {
	defer context.AfterFunc(ctx, s.cancel)()
	if s.snapshot != nil || !streams(s.Config) {
		return s.snapshot == nil, nil
	}
	if s.goal == nil {
		end, err := s.server.end()
		if err != nil {
			return false, err
		}
		s.goal = &end
	}
	if s.coverage.Stopped() {
		return false, nil
	}
	if !s.reached(*s.goal) || s.incremental.active() || len(s.surveyed.unknown) > 0 {
		return false, nil
	}
	s.goal = nil
	return true, nil
}

// Commit lets the history discard old versions. The server does not track the connector's position.
func (s *source) Commit(_ context.Context, stored map[string]map[string]any) error {
	if at, err := positionOf(stored[sdk.PartitionKey(s.partition)]); err == nil {
		s.history.confirm(stored, at)
	}
	return nil
}

func (s *source) Close() error {
	s.snapshot.close()
	s.incremental.conn.Close()
	s.closeLog()
	s.signalTopic.Close()
	if s.server != nil {
		s.server.Close()
	}
	s.cancel()
	return nil
}
