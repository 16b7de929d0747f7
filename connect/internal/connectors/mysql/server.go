package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/secure"
)

// The codes of the server's errors.
const (
	errDatabaseDenied = 1044
	errAccessDenied   = 1045
	errNoDatabase     = 1049
	errTableDenied    = 1142
	errColumnDenied   = 1143
	errNoTable        = 1146
	errLockTimeout    = 1205
	errNeedsPrivilege = 1227
	errReadingBinlog  = 1236
	errTableChanged   = 1412
)

func hasCode(err error, codes ...uint16) bool { return slices.Contains(codes, wire.Code(err)) }

func isDenied(err error) bool {
	return hasCode(err, errDatabaseDenied, errAccessDenied, errTableDenied, errColumnDenied, errNeedsPrivilege)
}

func isMissing(err error) bool { return hasCode(err, errNoTable, errNoDatabase) }

// connectionConfig converts the database.* properties.
func connectionConfig(c *sdk.Config) (wire.Config, *sdk.Problem) {
	host, mode := c.Text("database.hostname"), c.Lower("database.ssl.mode")
	out := wire.Config{
		Address: net.JoinHostPort(host, fmt.Sprint(c.Number("database.port"))), User: c.Text("database.user"), Password: c.Text("database.password"),
		OptionalTLS: mode == "preferred", Timeout: c.Millis("connect.timeout.ms"),
	}
	keystore, truststore := c.Text("database.ssl.keystore"), c.Text("database.ssl.truststore")
	if strings.HasPrefix(mode, "disable") {
		if keystore != "" || truststore != "" {
			return out, &sdk.Problem{Key: "database.ssl.mode", Text: "a keystore or a truststore requires TLS, but database.ssl.mode is " + mode}
		}
		return out, nil
	}
	settings := map[string]string{
		"ssl.keystore.location": keystore, "ssl.keystore.password": c.Text("database.ssl.keystore.password"), "ssl.key.password": c.Text("database.ssl.keystore.password"),
		"ssl.truststore.location": truststore, "ssl.truststore.password": c.Text("database.ssl.truststore.password"), "ssl.endpoint.identification.algorithm": "",
	}
	if mode == "verify_identity" || mode == "verify-full" {
		settings["ssl.endpoint.identification.algorithm"] = "https"
	}
	var err error
	out.TLS, err = secure.Source{Read: c.Host.Files.ReadFile, Get: func(name string) (string, bool) {
		text, ok := settings[name]
		return text, ok
	}}.Client()
	if err != nil {
		names := strings.NewReplacer("store.location", "store", "ssl.key.password", "database.ssl.keystore.password")
		return out, &sdk.Problem{Key: "database.ssl.mode", Text: "cannot load the database.ssl.* files: " + names.Replace(err.Error())}
	}
	if out.TLS.ServerName = host; truststore != "" { // a truststore is never ignored
		out.OptionalTLS = false
	} else if !strings.HasPrefix(mode, "verify") {
		out.TLS.VerifyConnection = nil
	}
	return out, nil
}

// sessionSetup gives values a fixed format, and disables the timeouts that would end an idle
// connection or a slow snapshot. Strings arrive in the character set of their column, as they do in
// the binlog.
const sessionSetup = `SET NAMES utf8mb4, character_set_results = NULL, time_zone = '+00:00', sql_mode = 'ALLOW_INVALID_DATES', sql_quote_show_create = 1, autocommit = 1,
	sql_select_limit = 18446744073709551615, sql_big_selects = 1, max_sort_length = 16384, wait_timeout = 2000000, net_write_timeout = 2000000,
	SESSION lock_wait_timeout = 2000000`

// server is the database server, with a connection for short queries.
type server struct {
	*wire.Conn
	life      context.Context // closes all connections when it is done
	config    wire.Config
	silence   time.Duration // how long the server may take to respond, unless it is working
	variables map[string]string
	mariaDB   bool
	// gtids is set if all transactions have GTIDs.
	gtids bool
	// id distinguishes the servers of a replication topology.
	id string
	// statusQuery returns the end of the binlog.
	statusQuery string
	// logged and ignored hold binlog_do_db and binlog_ignore_db, as of the last call of end.
	logged, ignored []string
	collations      map[int]string // the character set of each collation; loaded on first use
	charsets        map[string]*charset
}

func connect(life context.Context, config wire.Config, silence time.Duration) (_ *server, err error) {
	s := &server{life: life, config: config, silence: silence, variables: map[string]string{}, charsets: map[string]*charset{}, statusQuery: "SHOW MASTER STATUS"}
	if s.Conn, err = s.dial(); err != nil {
		return nil, err
	}
	if err := s.readVariables(); err != nil {
		s.Close()
		return nil, err
	}
	s.mariaDB = strings.Contains(s.variables["version"], "MariaDB")
	if s.gtids, s.id = s.mariaDB || s.variables["gtid_mode"] == "ON", s.variables["server_uuid"]; s.mariaDB {
		s.id = s.variables["server_id"]
	} else if s.atLeast(8, 2) {
		s.statusQuery = "SHOW BINARY LOG STATUS"
	}
	return s, nil
}

func (s *server) readVariables() error {
	rows, err := s.Query(`SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'server_id', 'server_uuid', 'log_bin', 'binlog_format', 'binlog_row_image', 'binlog_row_value_options',
		'gtid_mode', 'log_slave_updates', 'log_replica_updates', 'read_only', 'lower_case_table_names', 'character_set_server', 'collation_server', 'binlog_rows_query_log_events', 'binlog_annotate_row_events')`)
	for _, row := range rows {
		s.variables[row[0]] = row[len(row)-1]
	}
	return err
}

func (s *server) atLeast(major, minor int) bool {
	var version [2]int
	_, _ = fmt.Sscanf(s.variables["version"], "%d.%d", &version[0], &version[1]) // an unknown version is 0.0
	return slices.Compare(version[:], []int{major, minor}) >= 0
}

// dial opens another connection.
func (s *server) dial() (*wire.Conn, error) {
	conn, err := wire.Dial(s.life, s.config)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the server at %s: %w", s.config.Address, err)
	}
	conn.ReadTimeout = s.silence
	if err = conn.Exec(sessionSetup, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"); err == nil {
		const unknownVariable = 1193 // each variable exists in only one of the two servers
		if err = conn.Exec("SET max_execution_time = 0"); hasCode(err, unknownVariable) {
			err = conn.Exec("SET max_statement_time = 0")
		}
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("configure the session: %w", err)
	}
	conn.Busy = func() bool { return s.busy(conn.ID) }
	return conn, nil
}

// busy asks the server on a new connection whether a session is running a statement. That
// distinguishes a slow query from a frozen server and from a lost connection.
func (s *server) busy(session uint32) bool {
	conn, err := wire.Dial(s.life, s.config)
	if err != nil {
		return wire.Code(err) != 0 // a server that refuses a connection is not frozen
	}
	defer conn.Close()
	conn.ReadTimeout = s.silence
	rows, err := conn.Query(fmt.Sprint("SELECT 1 FROM information_schema.processlist WHERE command <> 'Sleep' AND id = ", session))
	return len(rows) > 0 || wire.Code(err) != 0
}

// session returns the settings for parsing a statement.
func (s *server) session() ddl.Session {
	return ddl.Session{MariaDB: s.mariaDB, LowerCase: s.variables["lower_case_table_names"] != "0"}
}

// name returns the name of a table as package ddl does.
func (s *server) name(database, table string) ddl.Name {
	if s.session().LowerCase {
		return ddl.Name{Database: strings.ToLower(database), Table: strings.ToLower(table)}
	}
	return ddl.Name{Database: database, Table: table}
}

// end returns the end of the binlog.
func (s *server) end() (p binlog.Position, err error) {
	rows, err := s.Query(s.statusQuery)
	switch {
	case isDenied(err):
		return p, s.needs("REPLICATION CLIENT", err)
	case err != nil:
		return p, err
	case len(rows) == 0 || len(rows[0]) < 4:
		return p, errors.New("the binlog is disabled: start the server with log_bin")
	}
	list := func(text string) []string { return strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) }
	p.File, s.logged, s.ignored = rows[0][0], list(rows[0][2]), list(rows[0][3])
	if p.Pos, err = strconv.ParseUint(rows[0][1], 10, 64); err == nil && s.gtids && !s.mariaDB {
		p.GTIDs, err = binlog.ParseSet(rows[0][len(rows[0])-1])
	}
	return p, err
}

// logs reports whether the server logs the changes of a database.
func (s *server) logs(database string) bool {
	is := func(listed string) bool { return s.name(listed, "").Database == database }
	if len(s.logged) > 0 {
		return slices.ContainsFunc(s.logged, is)
	}
	return !slices.ContainsFunc(s.ignored, is)
}

// withGTIDs adds the GTIDs to a MariaDB position.
func (s *server) withGTIDs(p binlog.Position) (binlog.Position, error) {
	if !s.mariaDB || p.GTIDs != nil {
		return p, nil
	}
	row, err := s.QueryRow(fmt.Sprintf("SELECT COALESCE(BINLOG_GTID_POS(_utf8mb4 x'%x', %d), 'unknown')", p.File, p.Pos), 1)
	if err == nil && row[0] != "unknown" {
		p.GTIDs, err = binlog.ParseSet(row[0])
	}
	return p, err
}

// gtidSet returns a global variable that holds GTIDs.
func (s *server) gtidSet(variable string) (binlog.Set, error) {
	row, err := s.QueryRow("SELECT @@GLOBAL."+variable, 1)
	if err != nil {
		return nil, err
	}
	return binlog.ParseSet(row[0])
}

// needs returns an error with the statement that grants a global privilege.
func (s *server) needs(privilege string, cause error) error {
	return fmt.Errorf("the user needs a privilege: GRANT %s ON *.* TO %s: %w", privilege, ddl.Quote(s.config.User), cause)
}

// beginRead starts a transaction in which all tables are read at one point in time.
const beginRead = "START TRANSACTION WITH CONSISTENT SNAPSHOT"

// snapshotPosition returns the position of the open transaction on a MariaDB connection.
func snapshotPosition(conn *wire.Conn) (p binlog.Position, err error) {
	rows, err := conn.Query("SHOW SESSION STATUS LIKE 'binlog_snapshot_%'")
	for _, row := range rows {
		switch value := row[len(row)-1]; strings.ToLower(row[0]) {
		case "binlog_snapshot_file":
			p.File = value
		case "binlog_snapshot_position":
			p.Pos, err = strconv.ParseUint(value, 10, 64)
		}
	}
	return p, err
}
