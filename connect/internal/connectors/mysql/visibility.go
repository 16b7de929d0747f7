package mysql

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
)

// beginAfterStream starts a transaction, and reports whether it sees all changes up to the connector's
// position. The server writes a transaction to the binlog before other sessions see it.
func (s *source) beginAfterStream() (bool, error) {
	conn := s.incremental.conn
	switch {
	case s.server.mariaDB:
		if err := conn.Exec(beginRead); err != nil {
			return false, err
		}
		p, err := snapshotPosition(conn)
		return err == nil && p.Compare(s.at) >= 0, err
	case s.at.GTIDs != nil:
		if executed, err := s.server.gtidSet("gtid_executed"); err != nil || !executed.Contains(s.at.GTIDs.Only(s.filter.source)) {
			return false, err
		}
	default:
		if err := s.awaitCommits(); err != nil {
			return false, err
		}
	}
	err := conn.Exec(beginRead)
	return err == nil, err
}

// writesWatermarks reports whether the connector may write to the signal table.
func (s *source) writesWatermarks() bool {
	return s.Config.Text("signal.data.collection") != "" && !s.Config.Bool("read.only")
}

// awaitCommits waits until the transactions in the binlog are visible. The server commits in binlog
// order, so a later write of the connector proves that they are.
func (s *source) awaitCommits() error {
	if !s.writesWatermarks() {
		s.Sleep(s.life, commitDelay)
		return nil
	}
	database, table, _ := strings.Cut(s.Config.Text("signal.data.collection"), ".")
	name := ddl.Name{Database: database, Table: table}
	err := s.incremental.conn.Exec("INSERT INTO " + name.Quoted() + " VALUES (CONCAT(UUID(), '-open'), 'snapshot-window-open', NULL)")
	if err != nil {
		return fmt.Errorf("cannot write to the signal table: GRANT INSERT ON %s TO %s, or enable GTIDs: %v", name.Quoted(), ddl.Quote(s.connection.User), err)
	}
	return nil
}
