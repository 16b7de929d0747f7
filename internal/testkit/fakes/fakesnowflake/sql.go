package fakesnowflake

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

type column struct {
	name, kind string
	required   bool
}

type table struct {
	columns []column
	rows    []fakes.Row
}

func (t *table) find(name string) int {
	return slices.IndexFunc(t.columns, func(c column) bool { return strings.EqualFold(c.name, name) })
}

// view selects the last row of each key, unless that row is marked as deleted.
type view struct {
	table, order, deleted string
	columns, keys         []string
}

func (v *view) apply(rows []fakes.Row) (out []fakes.Row) {
	last := map[string]fakes.Row{}
	for _, row := range rows {
		key := ""
		for _, name := range v.keys {
			key += row[name] + "\x00"
		}
		if row[v.order] > last[key][v.order] {
			last[key] = row
		}
	}
	for _, key := range slices.Sorted(maps.Keys(last)) {
		if row := maps.Clone(last[key]); row[v.deleted] == "false" {
			maps.DeleteFunc(row, func(name, _ string) bool { return !slices.Contains(v.columns, name) })
			out = append(out, row)
		}
	}
	return out
}

// The grammar of the statements that the fake can run.
const (
	identifier = `"(?:[^"]|"")+"`
	named      = `(` + identifier + `)`
	object     = `"` + Database + `"\."` + Schema + `"\.` + named
	list       = `(` + identifier + `(?:, ` + identifier + `)*)`
	definition = named + ` (BOOLEAN|FLOAT|DATE|VARIANT|ARRAY|OBJECT|(?:VARCHAR|BINARY)(?:\(\d+\))?|NUMBER\(\d+,\d+\)|TIME(?:STAMP_NTZ)?\(\d\))( NOT NULL)?`
)

var (
	identifiers   = regexp.MustCompile(identifier)
	definitions   = regexp.MustCompile(`^` + definition + `(?:, |$)`)
	describeTable = regexp.MustCompile(`^DESCRIBE (TABLE|PIPE) ` + object + `$`)
	createTable   = regexp.MustCompile(`^CREATE TABLE IF NOT EXISTS ` + object + ` \((.*)\)(?: ENABLE_SCHEMA_EVOLUTION = TRUE ERROR_LOGGING = TRUE)?$`)
	alterTable    = regexp.MustCompile(`^ALTER TABLE ` + object + ` (?:ADD COLUMN IF NOT EXISTS (.*)|ALTER COLUMN ` + named + ` DROP NOT NULL)$`)
	createView    = regexp.MustCompile(`^CREATE OR REPLACE VIEW ` + object + ` COPY GRANTS AS SELECT ` + list + ` FROM ` + object +
		` QUALIFY ROW_NUMBER\(\) OVER \(PARTITION BY ` + list + ` ORDER BY ` + named + ` DESC\) = 1 AND NOT ` + named + `$`)
	selectOffsets = regexp.MustCompile(`^SELECT RECORD_METADATA:"offset"::NUMBER AS "O", RECORD_METADATA:"CreateTime"::NUMBER AS "T" FROM ` + object +
		` WHERE RECORD_METADATA:"topic"::VARCHAR = '([\w.-]+)' AND RECORD_METADATA:"partition"::NUMBER = (\d+) AND RECORD_METADATA:"offset"::NUMBER BETWEEN (\d+) AND (\d+)$`)
)

func unquote(name string) string { return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`) }

func unquoteAll(text string) (names []string) {
	for _, name := range identifiers.FindAllString(text, -1) {
		names = append(names, unquote(name))
	}
	return names
}

func parseColumns(text string) (columns []column, ok bool) {
	for text != "" {
		m := definitions.FindStringSubmatch(text)
		if m == nil {
			return nil, false
		}
		kind := m[2]
		if size := map[string]string{"VARCHAR": "(16777216)", "BINARY": "(8388608)"}[kind]; size != "" {
			kind += size
		}
		columns, text = append(columns, column{unquote(m[1]), kind, m[3] != ""}), text[len(m[0]):]
	}
	return columns, len(columns) > 0
}

// Exec runs a statement.
func (s *Server) Exec(t interface{ Fatal(...any) }, statement string) {
	code := ""
	if s.locked(func() { _, code = s.run(statement) }); code != "" {
		t.Fatal("error ", code, ": ", statement)
	}
}

// statement serves the SQL API. Every statement is asynchronous, and its result has two partitions.
func (s *Server) statement(r *http.Request, body []byte) (int, any) {
	if result := s.results[path.Base(r.URL.Path)]; result != nil {
		data := result["data"].([][]any)
		if r.FormValue("partition") == "1" {
			return http.StatusOK, fakes.Object{"data": data[len(data)/2:]}
		}
		result = maps.Clone(result)
		result["data"] = data[:len(data)/2]
		return http.StatusOK, result
	}
	var request struct{ Statement, Role string }
	if json.Unmarshal(body, &request) != nil || request.Role != "" && request.Role != Role {
		return failure(http.StatusBadRequest, "390189", "Role '"+request.Role+"' specified in the connect string does not exist or not authorized.")
	}
	data, code := s.run(request.Statement)
	if code != "" {
		return failure(http.StatusUnprocessableEntity, code, "SQL compilation error: "+request.Statement)
	}
	handle, rowType := rand.Text(), []fakes.Object{{"name": "name"}, {"name": "type"}, {"name": "kind"}, {"name": "null?"}, {"name": "default"}}
	if selectOffsets.MatchString(request.Statement) {
		rowType = []fakes.Object{{"name": "O"}, {"name": "T"}}
	}
	s.results[handle] = fakes.Object{"code": "090001", "statementHandle": handle, "data": data, "resultSetMetaData": fakes.Object{"rowType": rowType, "partitionInfo": []fakes.Object{{}, {}}}}
	return http.StatusAccepted, fakes.Object{"code": "333334", "message": "Asynchronous execution in progress.", "statementHandle": handle}
}

// run runs a statement, and returns its rows or an error code.
func (s *Server) run(statement string) (data [][]any, code string) {
	const syntaxError, missing, exists = "001003", "002003", "001998"
	if strings.HasPrefix(statement, "DESCRIBE SCHEMA ") {
		if statement != `DESCRIBE SCHEMA "`+Database+`"."`+Schema+`"` {
			code = missing
		}
	} else if m := describeTable.FindStringSubmatch(statement); m != nil {
		t := s.tables[unquote(m[2])]
		if m[1] == "PIPE" && s.pipes[unquote(m[2])] == "" || m[1] == "TABLE" && t == nil {
			return nil, missing
		}
		for i := 0; m[1] == "TABLE" && i < len(t.columns); i++ {
			c := t.columns[i]
			data = append(data, []any{c.name, c.kind, "COLUMN", map[bool]string{true: "N", false: "Y"}[c.required], nil})
		}
	} else if m := selectOffsets.FindStringSubmatch(statement); m != nil {
		return s.offsets(unquote(m[1]), m[2], m[3], m[4], m[5])
	} else if m := createTable.FindStringSubmatch(statement); m != nil {
		if columns, ok := parseColumns(m[2]); !ok {
			code = syntaxError
		} else if s.tables[unquote(m[1])] == nil {
			s.tables[unquote(m[1])] = &table{columns: columns}
		}
	} else if m := alterTable.FindStringSubmatch(statement); m != nil {
		switch t, added := s.tables[unquote(m[1])], first(parseColumns(m[2])); {
		case t == nil:
			code = missing
		case m[3] != "":
			t.columns[t.find(unquote(m[3]))].required = false
		case len(added) != 1 || added[0].required:
			code = syntaxError
		case t.find(added[0].name) < 0:
			t.columns = append(t.columns, added[0])
		}
	} else if m := createView.FindStringSubmatch(statement); m == nil {
		code = syntaxError
	} else if s.tables[unquote(m[1])] != nil {
		code = exists
	} else {
		s.views[unquote(m[1])] = &view{columns: unquoteAll(m[2]), table: unquote(m[3]), keys: unquoteAll(m[4]), order: unquote(m[5]), deleted: unquote(m[6])}
	}
	return data, code
}

// offsets returns the offsets and the timestamps in the metadata of a table's rows.
func (s *Server) offsets(name, topic, partition, from, to string) (data [][]any, code string) {
	const noWarehouse, invalidIdentifier = "000606", "000904"
	t := s.tables[name]
	if s.suspended {
		return nil, noWarehouse
	} else if t == nil || t.find("RECORD_METADATA") < 0 {
		return nil, invalidIdentifier
	}
	number := func(text string) int64 { n, _ := strconv.ParseInt(text, 10, 64); return n } // the grammar allows only digits
	for _, row := range t.rows {
		var m struct {
			Topic                         string
			Partition, Offset, CreateTime json.Number
		}
		_ = json.Unmarshal([]byte(row["RECORD_METADATA"]), &m) // a row without metadata has no topic
		if offset := number(m.Offset.String()); m.Topic == topic && m.Partition.String() == partition && offset >= number(from) && offset <= number(to) {
			data = append(data, []any{m.Offset.String(), map[bool]any{true: m.CreateTime.String()}[m.CreateTime != ""]})
		}
	}
	return data, ""
}

func first[T any](value T, _ bool) T { return value }
