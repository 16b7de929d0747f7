package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

// rowError is an error caused by the values of one row. Only such rows are rejected. Other errors,
// such as a wrong password, would affect every row.
type rowError struct{ error }

// isDuplicate reports whether err is a duplicate key violation.
func isDuplicate(err error) bool {
	text := err.Error() // as formatted by classify
	return strings.HasSuffix(text, "(23505)") || strings.HasSuffix(text, "(1062)") || strings.Contains(text, "UNIQUE constraint failed")
}

// errConflict is the finding of verifyKeys that an upsert has replaced another row.
var errConflict = errors.New("the row conflicts with another row in a unique index")

const conflictRemedy = "If a connector has crashed, this may be a repeated change that newer rows contradict: " +
	"drop the constraint until the task has caught up"

// isConflict reports whether a row violates a unique index or a foreign key. Unlike other errors, that depends on the
// other rows.
func isConflict(err error) bool {
	text := err.Error() // as formatted by classify
	endsWith := func(code string) bool { return strings.HasSuffix(text, code) }
	return isDuplicate(err) || strings.HasPrefix(text, errConflict.Error()) ||
		slices.ContainsFunc([]string{"(23503)", "(1451)", "(1452)"}, endsWith)
}

func isRowError(err error) bool {
	var w rowError
	return errors.As(err, &w)
}

// wrongValues lists the MySQL error numbers for invalid values that have no specific SQLSTATE.
var wrongValues = []uint16{1118, 1265, 1364, 1366, 3819, 4025}

// isSchemaError reports whether the database cannot provide the table or column that a record's
// schema requires.
func isSchemaError(err error) bool {
	var pg *pgconn.PgError
	var my *mysql.MySQLError
	return !isDenied(err) && (errors.As(err, &pg) && pg.Code[:2] == "42" || errors.As(err, &my) && string(my.SQLState[:2]) == "42" || strings.Contains(err.Error(), "SQL logic error"))
}

// classify converts a database error to a readable message. It marks transient errors as retriable
// and wraps errors caused by a row in rowError.
func classify(err error) error {
	if err == nil {
		return nil
	}
	var pg *pgconn.PgError
	var my *mysql.MySQLError
	switch {
	case isRowError(err):
		return err
	case hidesRows(err) && errors.As(err, &pg):
		return fmt.Errorf("PostgreSQL: %s: %s", pg.Message, rowSecurityRemedy)
	case errors.As(err, &pg):
		text := fmt.Errorf("PostgreSQL: %s (%s)", strings.TrimSpace(pg.Message+" "+pg.Detail), pg.Code)
		if pg.Code == "0A000" && pg.Routine == "RevalidateCachedQuery" { // the table was altered while the statement started
			return sdk.Retriable(text)
		}
		switch pg.Code[:2] {
		case "08", "25", "40", "53", "55", "57": // connections, read-only servers, deadlocks, resources, locks, server shutdown
			return sdk.Retriable(text)
		case "22", "23", "54": // invalid values, constraints, size limits
			return rowError{text}
		}
		return text
	case errors.As(err, &my):
		text := fmt.Errorf("MySQL: %s (%d)", my.Message, my.Number)
		switch my.Number {
		case 1021, 1040, 1047, 1053, 1114, 1153, 1203, 1205, 1213, 1226, 1290, 1317, 1412, 1461, 1615, 1792, 1836, 1927, 2006, 2013, 4031: // resources, locks, read-only servers, connections
			return sdk.Retriable(text)
		}
		if class := string(my.SQLState[:2]); class == "22" || class == "23" || slices.Contains(wrongValues, my.Number) {
			return rowError{text}
		}
		return text
	case strings.Contains(err.Error(), "SQLITE_BUSY"), strings.Contains(err.Error(), "database is locked"), strings.Contains(err.Error(), "disk is full"):
		return sdk.Retriable(err)
	case strings.Contains(err.Error(), "constraint failed"), strings.Contains(err.Error(), "datatype mismatch"), strings.Contains(err.Error(), "too big"), // SQLite errors
		strings.Contains(err.Error(), "failed to encode"), strings.Contains(err.Error(), "unable to encode"), strings.Contains(err.Error(), "converting argument"), errors.Is(err, mysql.ErrPktTooLarge): // driver errors
		return rowError{err}
	case strings.Contains(err.Error(), "SQL logic error"):
		return err
	case errors.Is(err, context.Canceled):
		return err
	}
	var address net.Error
	var isDenied *pgconn.ConnectError
	if errors.As(err, &address) || errors.As(err, &isDenied) || errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, sql.ErrConnDone) || strings.Contains(err.Error(), "bad connection") || strings.Contains(err.Error(), "EOF") || strings.Contains(err.Error(), "conn closed") {
		return sdk.Retriable(err)
	}
	return err
}
