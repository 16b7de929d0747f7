package mysql

import (
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// resume continues from a stored offset.
func (s *source) resume(stored map[string]any) (err error) {
	if s.at, err = positionOf(stored); err != nil {
		return fmt.Errorf("the stored offset is not valid: %w", err)
	}
	if streams(s.Config) {
		if err := s.checkPosition(stored); err != nil {
			return err
		}
		if err := s.follow(); err != nil {
			return err
		}
		if s.isAhead(s.latest) {
			if err := s.checkAnchor(s.latest); err != nil {
				return err
			}
		}
	}
	s.log.delivered, _ = stored[deliveredName].(map[string]any)
	s.incremental.Restore(stored)
	if err := s.restoreHistory(stored); err != nil {
		return err
	}
	if !debezium.InSnapshot(stored) && snapshotMode(s.Config) != "always" {
		return nil
	}
	s.closeLog()
	return s.resumeSnapshot(stored)
}

// logError explains an error of the binlog connection.
func (s *source) logError(err error) error {
	const sameServerID = 4052 // MariaDB
	text := err.Error()
	switch {
	case isDenied(err):
		return s.server.needs("REPLICATION SLAVE", err)
	case hasCode(err, sameServerID), hasCode(err, errReadingBinlog) && strings.Contains(text, "same server_"):
		return fmt.Errorf("another connector or replica uses the server ID %d: set a unique database.server.id: %w", s.serverID(), err)
	case hasCode(err, errReadingBinlog) && (strings.Contains(text, "purged") || strings.Contains(text, "Could not find first log")):
		return s.purged(text)
	case hasCode(err, errReadingBinlog) && (strings.Contains(text, "is not in the master's binlog") || strings.Contains(text, "impossible position") || strings.Contains(text, "position > file size")):
		return s.diverged(text)
	}
	return fmt.Errorf("read the binlog after %s: %w", s.at, err)
}

// serverID returns the ID with which the connector registers as a replica.
func (s *source) serverID() uint32 {
	if id := s.Config.Number("database.server.id"); id != 0 {
		return uint32(id)
	}
	h := fnv.New32a()
	h.Write([]byte(s.Connector + "\x00" + s.Config.Text("topic.prefix")))
	return h.Sum32() | 1<<30 // people choose small numbers
}

func (s *source) openLog(from binlog.Position, serverID uint32) (*binlog.Reader, error) {
	conn, err := s.server.dial()
	if err != nil {
		return nil, err
	}
	return binlog.Open(conn, binlog.Request{
		From: from, MariaDB: s.server.mariaDB, ServerID: serverID, Statements: s.includeQuery, Timeout: s.Config.Millis("connect.keep.alive.interval.ms"),
	})
}

// follow starts streaming. It reads the first event, which names the file, so that the server has
// accepted the position when follow returns.
func (s *source) follow() (err error) {
	if s.log.reader, err = s.openLog(s.at, s.serverID()); err != nil {
		return err
	}
	return s.handleNext()
}

func (s *source) closeLog() {
	s.log.reader.Close()
	s.log.xa.reader.Close()
	s.log.reader, s.log.xa.reader = nil, nil
}

// startAttemptsMax is how often start takes a new position because DDL has changed a table while the
// connector read the catalog.
const startAttemptsMax = 10

// start takes a new position, and the table definitions at that position.
func (s *source) start() error {
	s.latest = anchor{}
	s.horizon.Set(nil)
	s.history.restore(s.Offsets(), binlog.Position{}, nil)
	for name := range s.history.entries { //det:ok entries are independent
		s.history.forget(name)
	}
	for attempt := 1; ; attempt++ {
		s.snapshot.close()
		s.snapshot = &snapshot{source: s, first: true, announce: true}
		if err := s.takePosition(); err != nil {
			return err
		}
		catalog, changes, err := s.recoverHistory(s.wants)
		if err != nil {
			return err
		}
		if len(changes) == 0 || snapshotMode(s.Config) == "never" || attempt == startAttemptsMax {
			s.snapshot.setCatalog(catalog, ddl.Name{})
			if !streams(s.Config) {
				return nil
			}
			s.log.anchor = anchor{}
			if err := s.adoptAnchor(nil); err != nil || !s.snapshot.unlocked {
				return err
			}
			return s.coverQuery()
		}
	}
}

// takePosition sets the connector's position, and starts a transaction that sees all changes before
// that position.
func (s *source) takePosition() (err error) {
	server := s.server
	switch {
	case snapshotMode(s.Config) == "never":
		s.at, err = s.oldestPosition()
	case !takesSnapshots(s.Config):
		s.at, err = server.end()
	case !streams(s.Config) && server.variables["log_bin"] != "ON":
		return s.snapshot.begin()
	default:
		s.at, err = s.snapshot.beginAtPosition()
	}
	if err == nil {
		s.at, err = server.withGTIDs(s.at)
	}
	return err
}

func (s *source) oldestPosition() (p binlog.Position, err error) {
	files, err := s.server.files()
	if err != nil {
		return p, err
	}
	p = (binlog.Position{File: files[0].File, Pos: firstEvent})
	if s.server.gtids && !s.server.mariaDB {
		p.GTIDs, err = s.server.gtidSet("gtid_purged")
	}
	return p, err
}

// commitDelay is how long the connector waits for transactions that are in the binlog to become
// visible, if the server offers no way to verify that.
const commitDelay = time.Second

// beginAtPosition starts the snapshot's transaction, and returns a position that it includes. Without
// a lock, a MySQL transaction may also see some later changes.
func (p *snapshot) beginAtPosition() (at binlog.Position, err error) {
	server, mode := p.server, p.Config.Lower("snapshot.locking.mode")
	if mode == "extended" || mode != "none" && !server.mariaDB && streams(p.Config) {
		if err := p.lockTables(); err != nil {
			return at, err
		}
	}
	if server.mariaDB {
		if err := p.begin(); err != nil {
			return at, err
		}
		return snapshotPosition(p.conn)
	}
	if at, err = server.end(); err != nil {
		return at, err
	}
	p.unlocked = p.lock == nil
	if p.unlocked && !server.gtids && streams(p.Config) {
		p.Sleep(p.life, commitDelay)
	}
	if err = p.begin(); mode != "extended" {
		p.lock.Close()
		p.lock = nil
	}
	return at, err
}

// lockTables blocks writes until p.lock is closed. Hosted servers do not allow the global lock.
func (p *snapshot) lockTables() (err error) {
	if p.lock, err = p.server.dial(); err != nil {
		return err
	}
	seconds := max(1, (p.Config.Number("snapshot.lock.timeout.ms")+999)/1000)
	if err = p.lock.Exec(fmt.Sprint("SET lock_wait_timeout = ", seconds), "FLUSH TABLES WITH READ LOCK"); isDenied(err) {
		err = p.lockEach(p.lock)
	}
	switch {
	case isDenied(err):
		return fmt.Errorf("cannot lock the tables for the snapshot: set snapshot.locking.mode=none, or %w", p.server.needs("RELOAD, LOCK TABLES", err))
	case hasCode(err, errLockTimeout):
		return fmt.Errorf("a long statement prevents the lock for the snapshot: increase snapshot.lock.timeout.ms, or set snapshot.locking.mode=none: %w", err)
	}
	return err
}

func (p *snapshot) lockEach(conn *wire.Conn) error {
	tables, err := p.server.listTables(p.snapshots)
	if err != nil || len(tables) == 0 {
		return err
	}
	var list []string
	for _, t := range tables {
		list = append(list, t.name.Quoted()+" READ")
	}
	return conn.Exec("LOCK TABLES " + strings.Join(list, ", "))
}
