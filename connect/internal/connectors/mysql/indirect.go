package mysql

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
)

// indirectWrite handles a write to an object that is not captured, which was logged as a statement. The binlog does not
// show what else it has changed, so the source suspects all tables unless the catalog proves the write harmless.
func (s *source) indirectWrite(target ddl.Name, statement string) error {
	if s.log.transaction.ignored {
		return nil
	}
	harmless, err := s.isHarmless(target, statement)
	if err != nil {
		return err
	}
	cause := fmt.Sprintf("a session without binlog_format=ROW has used %s, which may have changed other tables as a "+
		"view, as a function or through a trigger (the privilege TRIGGER on a table lets the connector rule that out)",
		target)
	tables := s.capturedIn("")
	if harmless { // the statement may still call a hidden function of its database
		tables = s.capturedIn(target.Database)
	}
	if len(tables) > 0 {
		s.coverage.Suspect(cause, tables...)
	}
	return nil
}

// harmlessQuery has a row "table" for a base table, a row "visible" if the user may see its triggers, a row with the
// code of each trigger, and one with the name of each function. The server hides triggers without an error.
const harmlessQuery = `SELECT 'table', '' FROM information_schema.tables
		WHERE table_schema = %[1]s AND table_name = %[2]s AND table_type <> 'VIEW'
	UNION ALL SELECT 'visible', '' FROM (
		SELECT grantee, privilege_type FROM information_schema.user_privileges
		UNION ALL SELECT grantee, privilege_type FROM information_schema.schema_privileges WHERE %[1]s LIKE table_schema
		UNION ALL SELECT grantee, privilege_type FROM information_schema.table_privileges
			WHERE table_schema = %[1]s AND table_name = %[2]s
	) p WHERE privilege_type = 'TRIGGER' AND REPLACE(grantee, '''', '') = CURRENT_USER()
	UNION ALL SELECT 'trigger', COALESCE(action_statement, 'CALL') FROM information_schema.triggers
		WHERE event_object_schema = %[1]s AND event_object_table = %[2]s
	UNION ALL SELECT 'function', routine_name FROM information_schema.routines
		WHERE routine_type = 'FUNCTION' AND routine_schema <> 'sys'`

// mayWrite matches the code that can change a table, itself or through a routine.
var mayWrite = regexp.MustCompile(`(?i)\b(INSERT|UPDATE|DELETE|REPLACE|CALL)\b|\(`)

// call matches a name before a parenthesis.
var call = regexp.MustCompile("(?:`([^`]+)`|([\\w$\\pL]+))\\s*\\(")

// harmlessMax is the number of results of harmlessQuery that the source caches.
const harmlessMax = 100

// isHarmless reports whether a statement calls no stored function, and writes to a table without a trigger that could
// change another one.
func (s *source) isHarmless(target ddl.Name, statement string) (bool, error) {
	if target.Database == "mysql" { // it cannot have triggers, and hosted servers write their heartbeats there
		return true, nil
	}
	rows, known := s.harmless[target]
	if !known {
		literal := func(text string) string { return fmt.Sprintf("_utf8mb4 x'%x'", text) }
		var err error
		rows, err = s.server.Query(fmt.Sprintf(harmlessQuery, literal(target.Database), literal(target.Table)))
		if err != nil {
			return false, fmt.Errorf("read the definition of %s: %w", target, err)
		}
		if s.harmless == nil || len(s.harmless) >= harmlessMax {
			s.harmless = map[ddl.Name][][]string{}
		}
		s.harmless[target] = rows
	}
	called := map[string]bool{}
	for _, match := range call.FindAllStringSubmatch(statement, -1) {
		called[strings.ToLower(match[1]+match[2])] = true
	}
	found := map[string]bool{}
	for _, row := range rows {
		kind, text := row[0], row[1]
		if (kind == "trigger" && mayWrite.MatchString(text)) || (kind == "function" && called[strings.ToLower(text)]) {
			return false, nil
		}
		found[kind] = true
	}
	return found["table"] && found["visible"], nil
}
