package sdktest

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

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
	dir, at := sharedDir(t), ports.Number(t)
	run(t, as(t, "mysql", dir, exec.Command(need(t, "/usr/bin/mariadb-install-db"), "--no-defaults", "--datadir="+dir, "--auth-root-authentication-method=normal", "--skip-test-db")))
	setup := mysqlSetup(t, dir)
	return serve(t, at, dir, func() *exec.Cmd {
		return as(t, "mysql", dir, exec.Command(daemon, append([]string{
			"--no-defaults", "--datadir=" + dir, "--socket=" + filepath.Join(dir, "s"), "--port=" + strconv.Itoa(at), "--bind-address=127.0.0.1", "--init-file=" + setup,
			"--innodb-buffer-pool-size=32M", "--innodb-flush-log-at-trx-commit=0",
		}, options...)...))
	}, syscall.SIGTERM, nil)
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
	dir, at := sharedDir(t), ports.Number(t)
	common := []string{"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--innodb-flush-method=nosync", "--performance-schema=OFF", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF"}
	run(t, as(t, "nobody", dir, exec.Command(daemon, append(common, "--initialize-insecure")...)))
	return serve(t, at, dir, func() *exec.Cmd {
		return as(t, "nobody", dir, exec.Command(daemon, slices.Concat(common, options, []string{
			"--socket=" + filepath.Join(dir, "s"), "--port=" + strconv.Itoa(at), "--bind-address=127.0.0.1", "--mysqlx=OFF", "--init-file=" + mysqlSetup(t, dir),
		})...))
	}, syscall.SIGTERM, nil)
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
