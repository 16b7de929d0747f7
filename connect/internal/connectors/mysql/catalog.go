package mysql

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// object is a table or a database as the server's catalog describes it today.
type object struct {
	name       ddl.Name
	engine     string
	statement  string // creates the object
	definition *ddl.Table
}

// listTables returns the sorted tables that satisfy a condition, without their definitions.
func (s *server) listTables(condition func(ddl.Name) bool) (tables []object, err error) {
	rows, err := s.Query("SELECT table_schema, table_name, engine FROM information_schema.tables WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')")
	for _, row := range rows {
		if name := s.name(row[0], row[1]); condition(name) {
			tables = append(tables, object{name: name, engine: row[2]})
		}
	}
	slices.SortFunc(tables, func(a, b object) int { return a.name.Compare(b.name) })
	return tables, err
}

// readCatalog returns the sorted databases and tables that satisfy a condition.
func (s *server) readCatalog(condition func(ddl.Name) bool) (all []object, err error) {
	rows, err := s.Query("SELECT schema_name, default_character_set_name, default_collation_name FROM information_schema.schemata")
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if name := s.name(row[0], ""); condition(name) {
			statement := fmt.Sprintf("CREATE DATABASE %s CHARSET %s COLLATE %s", ddl.Quote(name.Database), row[1], row[2])
			all = append(all, object{name: name, statement: statement, definition: &ddl.Table{Charset: ddl.CharsetOf(row[1])}})
		}
	}
	tables, err := s.listTables(condition)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if t.statement, t.definition, err = s.describe(s.Conn, t.name); err == nil {
			all = append(all, t)
		} else if !isMissing(err) {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b object) int { return a.name.Compare(b.name) })
	return all, nil
}

// describe returns the current definition of a table. A view counts as a missing table.
func (s *server) describe(conn *wire.Conn, name ddl.Name) (statement string, t *ddl.Table, err error) {
	row, err := conn.QueryRow("SHOW CREATE TABLE "+name.Quoted(), 2)
	if err == nil && len(row) > 2 {
		err = &wire.Error{Code: errNoTable, Message: "the object is a view"}
	}
	if err == nil {
		statement = row[1]
		t, err = ddl.ParseTable(statement, s.mariaDB)
	}
	return statement, t, s.tableError(name, err)
}

// tableError adds the name of a table to an error, and the remedy for a missing privilege.
func (s *server) tableError(name ddl.Name, err error) error {
	switch {
	case err == nil:
		return nil
	case isDenied(err):
		return fmt.Errorf("the user may not read %s: exclude the table, or GRANT SELECT ON %s TO %s: %w", name, name.Quoted(), ddl.Quote(s.config.User), err)
	}
	return fmt.Errorf("read table %s: %w", name, err)
}

// collationCharset returns the character set of a collation, or "" for an unknown collation.
func (s *server) collationCharset(id int) (string, error) {
	if s.collations == nil {
		from := "collations"
		if s.mariaDB && s.atLeast(10, 10) { // only this table has the collations that apply to several sets
			from = "collation_character_set_applicability"
		}
		rows, err := s.Query("SELECT id, character_set_name FROM information_schema." + from)
		if err != nil {
			return "", err
		}
		s.collations = map[int]string{}
		for _, row := range rows {
			if id, err := strconv.Atoi(row[0]); err == nil {
				s.collations[id] = ddl.CharsetOf(row[1])
			}
		}
	}
	return s.collations[id], nil
}
