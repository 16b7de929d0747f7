package sdktest

import (
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// MariaDB starts a MariaDB server. The user "test" has the password "secret" and all privileges.
func MariaDB(t *testing.T) *Server {
	t.Helper()
	return startMariaDB(t)
}

// MariaDBWithBinlog is like MariaDB, but the server has a binlog in row format. options are further
// arguments of the server.
func MariaDBWithBinlog(t *testing.T, options ...string) *Server {
	t.Helper()
	return startMariaDB(t, append([]string{"--server-id=1", "--log-bin=bin", "--binlog-format=ROW", "--log-slave-updates"}, options...)...)
}

func startMariaDB(t *testing.T, options ...string) *Server {
	t.Helper()
	daemon := need(t, "/usr/sbin/mariadbd", "/usr/sbin/mysqld")
	dir := sharedDir(t)
	common := []string{"--innodb-buffer-pool-size=32M", "--innodb-log-file-size=16M", "--innodb-flush-log-at-trx-commit=0"}
	install := append([]string{"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--auth-root-authentication-method=normal", "--skip-test-db", "--tmpdir=" + dir}, common...)
	run(t, as(t, "mysql", dir, exec.Command(need(t, "/usr/bin/mariadb-install-db"), install...)))
	s := stoppedMySQL(t, daemon, "mysql", dir, slices.Concat(common, options))
	s.Start()
	return s
}

// MySQL starts the MySQL server whose mysqld binary the variable MYSQLD names, with the same user and
// database as MariaDB. If the variable is not set, it starts MariaDB.
func MySQL(t *testing.T) *Server {
	t.Helper()
	daemon := os.Getenv("MYSQLD")
	if daemon == "" {
		return MariaDB(t)
	}
	return startMySQL(t, daemon, "--skip-log-bin")
}

// MySQLWithBinlog starts a MySQL server that has a binlog and GTIDs, with the same user and database
// as MariaDB. The variable MYSQLD names its binary. The default is /usr/local/lib/mysql/bin/mysqld.
// options are further arguments of the server.
func MySQLWithBinlog(t *testing.T, options ...string) *Server {
	t.Helper()
	daemon := need(t, cmp.Or(os.Getenv("MYSQLD"), "/usr/local/lib/mysql/bin/mysqld"))
	return startMySQL(t, daemon, append([]string{"--server-id=1", "--log-bin=bin", "--sync-binlog=0", "--gtid-mode=ON", "--enforce-gtid-consistency=ON"}, options...)...)
}

func startMySQL(t *testing.T, daemon string, options ...string) *Server {
	t.Helper()
	dir := sharedDir(t)
	common := []string{
		"--innodb-flush-method=nosync", "--performance-schema=OFF", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF",
		"--innodb-buffer-pool-size=32M", "--innodb-log-buffer-size=4M", "--loose-innodb-redo-log-capacity=16M", "--loose-innodb-log-writer-threads=OFF",
	}
	run(t, as(t, "nobody", dir, exec.Command(daemon, append([]string{"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--initialize-insecure", "--tmpdir=" + dir}, common...)...)))
	s := stoppedMySQL(t, daemon, "nobody", dir, slices.Concat(common, []string{"--mysqlx=OFF"}, options))
	s.Start()
	return s
}

// stoppedMySQL returns a MySQL or MariaDB server whose data is in the subdirectory data.
func stoppedMySQL(t *testing.T, daemon, user, dir string, options []string) *Server {
	at := ports.Number(t)
	s := stopped(t, at, dir, func() *exec.Cmd {
		return as(t, user, dir, exec.Command(daemon, append([]string{
			"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--socket=" + filepath.Join(dir, "s"), "--port=" + strconv.Itoa(at),
			"--bind-address=127.0.0.1", "--init-file=" + mysqlSetup(t, dir),
			"--tmpdir=" + dir, // a server that starts removes all temporary tables in this directory
		}, options...)...))
	}, syscall.SIGTERM, func() bool { return greets(at) })
	s.with = func(t *testing.T, dir string, more []string) *Server {
		return stoppedMySQL(t, daemon, user, dir, slices.Concat(options, more))
	}
	return s
}

// greets reports whether a server sends its greeting. MariaDB listens earlier, and may hang if it is
// stopped in between.
func greets(port int) bool {
	conn, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		return false
	}
	defer conn.Close()
	err = conn.SetReadDeadline(time.Now().Add(startTime))
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err == nil
}

// mysqlSetup writes the statements that create the user and the database, and returns their file.
func mysqlSetup(t *testing.T, dir string) string {
	t.Helper()
	setup := filepath.Join(dir, "setup.sql")
	if err := os.WriteFile(setup, []byte("SET sql_log_bin = 0;\nCREATE DATABASE IF NOT EXISTS test CHARACTER SET utf8mb4;\nCREATE USER IF NOT EXISTS test@'%' IDENTIFIED BY 'secret';\nCREATE USER IF NOT EXISTS test@localhost IDENTIFIED BY 'secret';\nGRANT ALL ON *.* TO test@'%' WITH GRANT OPTION;\nGRANT ALL ON *.* TO test@localhost WITH GRANT OPTION;\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return setup
}
