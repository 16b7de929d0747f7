package sql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"
)

// step is one statement of a transaction. No step depends on the result of an earlier step, so all steps
// are sent without waiting for a response.
type step struct {
	text string
	args []any
	// counts is set for SELECT COUNT(*).
	counts bool
	// check receives the count, or the number of rows that the statement has matched. It may be nil.
	check func(rows int64) error
}

// runSteps runs steps in one transaction.
//
// COMMIT always waits for the results. Otherwise a server that is blocked by a lock could commit after the
// task has lost its partitions, and overwrite the rows of the next task.
func (s *sink) runSteps(ctx context.Context, steps []step) error {
	if s.name == "postgresql" {
		return s.runPostgres(ctx, steps)
	}
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	for len(steps) > 0 {
		n := 1
		if s.name == "mysql" {
			n = requestLength(steps, min(statementBytes, s.packet/2))
		}
		if n == 1 {
			err = runOne(ctx, tx, steps[0])
		} else {
			err = runJoined(ctx, tx, steps[:n])
		}
		if err != nil {
			_ = tx.Rollback() // the first error takes precedence
			return err
		}
		steps = steps[n:]
	}
	return tx.Commit()
}

func runOne(ctx context.Context, tx *sql.Tx, s step) (err error) {
	var rows int64
	if s.counts {
		err = tx.QueryRowContext(ctx, s.text, s.args...).Scan(&rows)
	} else {
		var result sql.Result
		if result, err = tx.ExecContext(ctx, s.text, s.args...); err == nil {
			rows, err = result.RowsAffected()
		}
	}
	if err != nil || s.check == nil {
		return err
	}
	return s.check(rows)
}

const (
	// rowCount makes the number of matched rows a result set of MariaDB and MySQL.
	rowCount = ";SELECT ROW_COUNT()"
	// literalBytes is an upper limit for the text of a number, and for the quotes and the prefix of a string.
	literalBytes = 32
)

// requestLength returns the number of leading steps that fit into one request to MariaDB or MySQL.
func requestLength(steps []step, bytesMax int) int {
	size := 0
	for n, s := range steps {
		size += len(s.text) + len(rowCount) + 1
		for _, arg := range s.args {
			size += literalBytes + 2*argumentBytes(arg) // each byte may need an escape
		}
		if size > bytesMax {
			return max(n, 1)
		}
	}
	return len(steps)
}

// argumentBytes returns the length of a string or of bytes, and 0 for any other argument.
func argumentBytes(arg any) int {
	switch v := arg.(type) {
	case string:
		return len(v)
	case []byte:
		return len(v)
	}
	return 0
}

// runJoined runs steps in one request to MariaDB or MySQL. The server stops at the first error.
func runJoined(ctx context.Context, tx *sql.Tx, steps []step) error {
	var text strings.Builder
	var args []any
	var checks []func(int64) error
	for i, s := range steps {
		if i > 0 {
			text.WriteByte(';')
		}
		text.WriteString(s.text)
		args = append(args, s.args...)
		if s.check == nil {
			continue
		}
		checks = append(checks, s.check)
		if !s.counts {
			text.WriteString(rowCount)
		}
	}
	if checks == nil {
		_, err := tx.ExecContext(ctx, text.String(), args...)
		return err
	}
	results, err := tx.QueryContext(ctx, text.String(), args...)
	if err != nil {
		return err
	}
	defer results.Close()
	for _, check := range checks {
		if !results.Next() {
			return cmp.Or(results.Err(), errors.New("the server returned too few results"))
		}
		var rows int64
		if err := results.Scan(&rows); err != nil {
			return err
		}
		if err := check(rows); err != nil {
			return err
		}
		results.NextResultSet()
	}
	return cmp.Or(results.Err(), results.Close()) // a statement after the last result may have failed
}

func (s *sink) runPostgres(ctx context.Context, steps []step) error {
	pooled, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer pooled.Close()
	return pooled.Raw(func(driver any) error {
		conn := driver.(*stdlib.Conn).Conn().PgConn()
		err := runPipeline(ctx, conn, slices.Concat([]step{{text: "BEGIN"}}, steps))
		if err == nil {
			err = conn.Exec(ctx, "COMMIT").Close()
		}
		if err != nil && conn.TxStatus() != 'I' && conn.Exec(ctx, "ROLLBACK").Close() != nil {
			_ = conn.Close(ctx) // the first error takes precedence
		}
		return err
	})
}

// flushBytes is the size from which a pipeline sends its steps, so that the server can start on them.
const flushBytes = 64 << 10

// runPipeline runs steps in one round trip to PostgreSQL.
func runPipeline(ctx context.Context, conn *pgconn.PgConn, steps []step) error {
	p := conn.StartPipeline(ctx)
	err := sendSteps(p, steps)
	for err == nil && len(steps) > 0 {
		var result any
		result, err = p.GetResults()
		if reader, ok := result.(*pgconn.ResultReader); ok {
			err, steps = readResult(reader, steps[0]), steps[1:]
		}
	}
	return cmp.Or(err, p.Close())
}

// sendSteps prepares each statement that recurs. A prepared statement does not outlive its transaction,
// because the table may be altered, and a connection pool may switch to another session.
func sendSteps(p *pgconn.Pipeline, steps []step) error {
	uses := map[string]int{}
	for _, s := range steps {
		uses[s.text]++
	}
	var names []string
	var params parameters
	prepared, unsent := map[string]string{}, 0
	for _, s := range steps {
		if err := params.set(s.args); err != nil {
			return errors.Join(err, p.Sync())
		}
		if uses[s.text] == 1 {
			p.SendQueryParams(s.text, params.values, nil, params.formats, nil)
		} else {
			name := prepared[s.text]
			if name == "" {
				name = "moldau_" + strconv.Itoa(len(names))
				prepared[s.text], names = name, append(names, name)
				p.SendDeallocate(name) // a failed transaction leaves its statements behind
				p.SendPrepare(name, s.text, nil)
			}
			p.SendQueryPrepared(name, params.values, params.formats, nil)
		}
		if unsent += len(s.text) + len(params.buffer); unsent >= flushBytes {
			unsent = 0
			if err := p.Flush(); err != nil {
				return err
			}
		}
	}
	for _, name := range names {
		p.SendDeallocate(name)
	}
	return p.Sync()
}

func readResult(reader *pgconn.ResultReader, s step) error {
	result := reader.Read()
	if result.Err != nil || s.check == nil {
		return result.Err
	}
	if !s.counts {
		return s.check(result.CommandTag.RowsAffected())
	}
	rows, err := strconv.ParseInt(string(result.Rows[0][0]), 10, 64)
	if err != nil {
		return err
	}
	return s.check(rows)
}

// parameters holds the arguments of a PostgreSQL statement. The server parses each one for the type of its
// column, so the sink need not ask for the types first.
type parameters struct {
	buffer  []byte
	values  [][]byte
	formats []int16
}

func (p *parameters) set(args []any) error {
	size := 1 // a nil value would be NULL
	for _, arg := range args {
		size += argumentBytes(arg) + cellBytes
	}
	p.buffer, p.values, p.formats = slices.Grow(p.buffer[:0], size), slices.Grow(p.values[:0], len(args)),
		slices.Grow(p.formats[:0], len(args))
	for _, arg := range args {
		start, format := len(p.buffer), int16(pgtype.TextFormatCode)
		switch v := arg.(type) {
		case nil:
			p.values, p.formats = append(p.values, nil), append(p.formats, format)
			continue
		case string:
			p.buffer = append(p.buffer, v...)
		case int64:
			p.buffer = strconv.AppendInt(p.buffer, v, 10)
		case bool:
			p.buffer = strconv.AppendBool(p.buffer, v)
		case []byte:
			p.buffer, format = append(p.buffer, v...), pgtype.BinaryFormatCode
		default:
			return rowError{fmt.Errorf("cannot send a value of type %T", arg)}
		}
		p.values, p.formats = append(p.values, p.buffer[start:]), append(p.formats, format)
	}
	return nil
}
