package roundtrip

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql" // the driver mysql

	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// MySQL starts the MySQL server that the variable MYSQLD names, or else MariaDB. The server has a
// binlog.
func MySQL(t *testing.T) *Engine {
	t.Helper()
	start := sdktest.MariaDBWithBinlog
	if os.Getenv("MYSQLD") != "" {
		start = sdktest.MySQLWithBinlog
	}
	server := start(t)
	e := mysqlAt(t, server.Port)
	e.server = server
	return e
}

func mysqlAt(t *testing.T, port int) *Engine {
	t.Helper()
	connect := func(name string) (Database, error) {
		db, err := sql.Open("mysql", fmt.Sprintf("test:secret@tcp(127.0.0.1:%d)/%s?time_zone='%%2B00:00'", port, name))
		return Database{DB: db, Name: name, URL: fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/%s", port, name), User: "test", Password: "secret", Port: port}, err
	}
	admin, err := connect("test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close() }) // the server stops next
	return &Engine{
		name: "mysql", quote: "`", types: mysqlTypes(), row: columnType{name: "BIGINT"}, time: columnType{name: "DATETIME", shown: mysqlMoment},
		encodings: []encoding{{"utf8mb4", "žluť 😀"}, {"latin1", "Müller €"}, {"cp1251", "Привет"}, {"utf16", "日本語 😀"}},
		shown:     "CONVERT(<column> USING utf8mb4)", create: mysqlTable,
		admin: admin.DB, at: mysqlAt, life: mysqlOperations(),
		open: func(ctx context.Context, c *Case, side int) (Database, error) {
			name := fmt.Sprint(c.Name, "_", side)
			if _, err := admin.ExecContext(ctx, "CREATE DATABASE "+name+" CHARACTER SET "+c.encoding.name); err != nil {
				return Database{}, err
			}
			return connect(name)
		},
		close: func(ctx context.Context, c *Case) (err error) {
			for side := 0; side < 2 && err == nil; side++ {
				_, err = admin.ExecContext(ctx, fmt.Sprint("DROP DATABASE IF EXISTS ", c.Name, "_", side))
			}
			return err
		},
	}
}

func mysqlTable(c *Case, t *Table) []string {
	columns, keys := c.definitions(t, true)
	more := pick(c.Random, []string{"", "", ", UNIQUE (n)", ", INDEX (changed, n)", ", derived BIGINT AS (n * 2) STORED"})
	option := pick(c.Random, []string{"", "", " ROW_FORMAT=DYNAMIC", " COMMENT 'a table'"})
	return []string{fmt.Sprintf("CREATE TABLE %s (%s%s, PRIMARY KEY (%s))%s", t.Name, columns, more, keys, option)}
}

const mysqlMoment = "CAST(CAST(%s AS DATETIME(6)) AS CHAR)"

func mysqlTypes() []columnType {
	const number, binary, clock = "CAST(CAST(%s AS DECIMAL(65,30)) AS CHAR)", "HEX(%s)", "CAST(CAST(%s AS TIME(6)) AS CHAR)"
	return []columnType{
		{name: "BOOLEAN", values: literals("0 | 1 | 7")},
		{name: "TINYINT UNSIGNED", values: literals("0 | 255")},
		{name: "SMALLINT", values: literals("-32768 | 32767"), key: keyFormat("%d")},
		{name: "MEDIUMINT UNSIGNED", values: literals("0 | 16777215")},
		{name: "INT UNSIGNED", values: literals("0 | 4294967295"), key: keyFormat("42949%05d")},
		{name: "BIGINT", values: literals("-9223372036854775808 | 9223372036854775807"), key: keyFormat("92233720368%08d")},
		{name: "BIGINT UNSIGNED", values: literals("0 | 18446744073709551615"), key: keyFormat("184467440737%08d")},
		{name: "DECIMAL(65,30)", values: literals("0 | -0.000000000000000000000000000001 | 12345678901234567890123456789012345.5"), key: keyFormat("1.%030d"), shown: number},
		{name: "DECIMAL(8,2)", values: literals("0 | -999999.99"), shown: number},
		{name: "FLOAT", values: literals("0.1 | 16777215 | 1.2345678e30"), shown: "CAST(%s + 0e0 AS CHAR)"},
		{name: "DOUBLE", values: literals("0.1 | 0.30000000000000004 | 1.7976931348623157e308")},
		{name: "BIT(12)", values: literals("0 | 5 | 4095"), shown: "CONV(HEX(%s), 16, 10)"},
		{name: "CHAR(12)", values: literals("'' | '<text>' | ' a'"), key: keyFormat("'%d'")},
		{name: "VARCHAR(40)", values: literals(`'' | '<text>' | 'ends  ' | 'it''s \\ "' | 'a\0b'`), key: keyFormat("'k %d'")},
		{name: "VARCHAR(20) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin", values: literals("'a' | 'A'"), key: keyLetters},
		{name: "MEDIUMTEXT", values: literals("'<text><large>' | ''"), large: true},
		{name: "BINARY(4)", values: literals("x'00000000' | x'ff20'"), shown: binary},
		{name: "VARBINARY(20)", values: literals("'' | x'00ff' | x'2020'"), key: keyFormat("x'ff%08x'"), shown: binary},
		{name: "BLOB", values: literals("x'<large>' | ''"), shown: binary, large: true},
		{name: "ENUM('a','B c','2')", values: literals("'a' | 'B c' | '2'")},
		{name: "SET('a','b')", values: literals("'' | 'a,b'")},
		{name: "JSON", values: literals(`'null' | '{"a": [1.5, "<text>"]}'`), large: true},
		{name: "POINT", values: literals("POINT(0.1, -2)"), shown: binary, large: true},
		{name: "YEAR", values: literals("1901 | 2155")},
		{name: "DATE", values: literals("'1000-01-01' | '1582-10-10' | '9999-12-31'"), key: keyTime("'2006-01-02'", 24*time.Hour)},
		{name: "TIME(3)", values: literals("'00:00:00' | '23:59:59.999'"), shown: clock},
		{name: "TIME(6)", values: literals("'-838:59:59' | '100:00:00.000001' | '-00:00:00.5'"), shown: clock, when: micros},
		{name: "DATETIME(3)", values: literals("'1000-01-01' | '9999-12-31 23:59:59.999'"), key: keyTime("'2006-01-02 15:04:05.000'", time.Millisecond), shown: mysqlMoment},
		{name: "DATETIME(6)", values: literals("'1969-12-31 23:59:59.999999'"), key: keyTime("'2006-01-02 15:04:05.000000'", time.Microsecond), shown: mysqlMoment, when: micros},
		{name: "TIMESTAMP(6)", values: literals("'1970-01-01 00:00:01' | '2038-01-19 03:14:07.999999'"), shown: mysqlMoment, when: micros},
	}
}
