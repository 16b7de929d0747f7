package redshift

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	stage = "moldau_stage"
	// statementBytes is the size at which an INSERT statement ends. With one more row, whose quotes may
	// double its size, the statement stays below the limit of 16 MB.
	statementBytes = 4 << 20
	// copyRowsMin is the number of rows from which COPY is used. An INSERT of a few rows is faster.
	copyRowsMin = 100
)

// transact writes the buffered rows and their positions in one transaction.
func (s *sink) transact(ctx context.Context) error {
	if err := s.offsets.begin(ctx); err != nil {
		return err
	}
	positions, err := s.offsets.read(ctx)
	if err != nil {
		return err
	}
	err = s.checkPositions(ctx, positions)
	if err != nil {
		s.db.close()
		return err
	}
	for _, table := range sdk.SortedKeys(s.rows) {
		rows, err := s.admit(table, positions)
		if err != nil {
			s.db.close()
			return err
		}
		for _, run := range plan(rows, s.mode != "insert") {
			if err := s.apply(ctx, s.db.qualified(table), run); err != nil {
				s.db.close()
				s.tables.Forget(table)
				return fmt.Errorf("cannot write to table %s: %w", table, err)
			}
		}
	}
	if err := s.offsets.write(ctx, positions); err != nil {
		return err
	}
	err = s.db.exec(ctx, "COMMIT")
	if err == nil {
		s.noteCommit(positions)
	}
	return err
}

// admit returns the buffered rows that a table does not hold, and advances the positions past them.
func (s *sink) admit(table string, positions map[tabular.Route]*tabular.Progress) (rows []*row, err error) {
	for _, r := range s.rows[table] {
		route := tabular.Route{Table: table, From: r.from}
		if positions[route] == nil {
			positions[route] = &tabular.Progress{}
		}
		if isNew, err := positions[route].Admit(s.Logger, route, r.position); err != nil {
			return nil, err
		} else if isNew {
			rows = append(rows, r)
		}
	}
	return rows, nil
}

// apply applies a run to a table. Redshift's MERGE allows no alias for the target, no condition on
// its clauses, and only one action for matched rows.
func (s *sink) apply(ctx context.Context, target string, run run) error {
	first := run[0]
	if first.Delete {
		return s.throughStage(ctx, target, first.Keys, run, "DELETE FROM "+target+" USING "+stage+" WHERE "+match(target, first))
	}
	var columns, others []int
	for i := range first.Values {
		if first.Has(i) {
			columns = append(columns, i)
		}
	}
	if others = slices.DeleteFunc(slices.Clone(columns), func(i int) bool { return slices.Contains(first.Keys, i) }); len(others) == 0 {
		others = columns
	}
	set := list(first, others, ", ", func(name string) string { return name + " = " + stage + "." + name })
	switch s.mode {
	case "upsert":
		values := list(first, columns, ", ", func(name string) string { return stage + "." + name })
		return s.throughStage(ctx, target, columns, run, "MERGE INTO "+target+" USING "+stage+" ON "+match(target, first)+
			" WHEN MATCHED THEN UPDATE SET "+set+" WHEN NOT MATCHED THEN INSERT ("+names(first, columns)+") VALUES ("+values+")")
	case "update":
		return s.throughStage(ctx, target, columns, run, "UPDATE "+target+" SET "+set+" FROM "+stage+" WHERE "+match(target, first))
	}
	return s.load(ctx, target, columns, run)
}

// list formats the quoted names of columns, and joins the results.
func list(r *row, columns []int, separator string, format func(name string) string) string {
	parts := make([]string, len(columns))
	for i, column := range columns {
		parts[i] = format(quote(r.Layout.Columns[column].Name))
	}
	return strings.Join(parts, separator)
}

func names(r *row, columns []int) string {
	return list(r, columns, ", ", func(name string) string { return name })
}

// match returns the condition that joins the target and the temporary table by key.
func match(target string, r *row) string {
	return list(r, r.Keys, " AND ", func(name string) string { return target + "." + name + " = " + stage + "." + name })
}

// throughStage loads rows into the temporary table, and runs a statement that reads them.
func (s *sink) throughStage(ctx context.Context, target string, columns []int, rows []*row, statement string) error {
	if err := s.db.exec(ctx, "CREATE TEMP TABLE "+stage+" AS SELECT "+names(rows[0], columns)+" FROM "+target+" WHERE 1 = 0"); err != nil {
		return err
	}
	if err := s.load(ctx, stage, columns, rows); err != nil {
		return err
	}
	return s.db.exec(ctx, statement, "DROP TABLE "+stage)
}

// load inserts rows into a table.
func (s *sink) load(ctx context.Context, table string, columns []int, rows []*row) error {
	table += " (" + names(rows[0], columns) + ")"
	if s.bucket != nil && (len(rows) >= copyRowsMin || slices.ContainsFunc(rows, hasLongLiteral)) {
		return s.copy(ctx, table, columns, rows)
	}
	for len(rows) > 0 {
		statement := []byte("INSERT INTO " + table + " VALUES ")
		for first := true; len(rows) > 0 && len(statement) < statementBytes; rows, first = rows[1:], false {
			if !first {
				statement = append(statement, ", "...)
			}
			statement = s.appendValues(statement, columns, rows[0])
		}
		if err := s.db.exec(ctx, string(statement)); err != nil {
			return err
		}
	}
	return nil
}

// hasLongLiteral reports whether a value is too long for the VARCHAR argument of FROM_HEX or JSON_PARSE.
func hasLongLiteral(r *row) bool {
	return slices.ContainsFunc(r.Values, func(value any) bool {
		text, _ := value.(string)
		return len(text) > varcharMax
	})
}

func (s *sink) appendValues(to []byte, columns []int, r *row) []byte {
	separator := "("
	for _, i := range columns {
		to, separator = append(to, separator...), ", "
		switch text, ok := r.Values[i].(string); {
		case !ok:
			to = append(to, "NULL"...)
		case r.Layout.Columns[i].Kind == tabular.Bytes:
			to = append(to, "FROM_HEX('"+text+"')"...)
		case r.Layout.Columns[i].Kind == tabular.JSON:
			to = append(to, "JSON_PARSE("+s.db.literal(text)+")"...)
		default:
			to = append(to, s.db.literal(text)...)
		}
	}
	return append(to, ')')
}
