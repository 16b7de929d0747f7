package fakeredshift

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

const statementBytesMax = 16 << 20

// The grammar applies to a statement whose literals are replaced with ' and whose quoted identifiers
// are replaced with q.
const (
	name       = `\w+(?:\.\w+)*`
	names      = `\w+(?:, \w+)*`
	columnType = `(?:BOOLEAN|INTEGER|BIGINT|DOUBLE PRECISION|DATE|TIME|TIMESTAMP|SUPER|DECIMAL\((?:[12]?\d|3[0-8]),\d+\)|VARCHAR\(\d{1,5}\)|VARBYTE\(\d{1,7}\))`
	definition = `\w+ ` + columnType + `(?: NOT NULL)?`
	condition  = name + ` = (?:` + name + `|')(?: AND ` + name + ` = (?:` + name + `|'))*`
	assignment = `\w+ = ` + name + `(?:, \w+ = ` + name + `)*`
	value      = `(?:NULL|-?\d+|'|FROM_HEX\('\)|JSON_PARSE\('\))`
	values     = `\(` + value + `(?:, ` + value + `)*\)`
)

var (
	tokens  = regexp.MustCompile(`(?s)'(?:[^'\\]|''|\\.)*'|"(?:[^"]|"")*"`)
	grammar = regexp.MustCompile(`^(?:` + strings.Join([]string{
		`BEGIN`, `COMMIT`, `LOCK ` + name, `DROP TABLE ` + name, `SELECT current_schema\(\), '`, `SELECT pg_last_copy_count\(\)`,
		`SELECT ` + names + ` FROM ` + name + ` WHERE ` + condition + `(?: ORDER BY \w+)?`,
		`CREATE TABLE (?:IF NOT EXISTS )?` + name + ` \(` + definition + `(?:, ` + definition + `)*(?:, PRIMARY KEY \(` + names + `\))?\)`,
		`CREATE TEMP TABLE \w+ AS SELECT ` + names + ` FROM ` + name + ` WHERE 1 = 0`,
		`ALTER TABLE ` + name + ` ADD COLUMN \w+ ` + columnType,
		`INSERT INTO ` + name + ` \(` + names + `\) VALUES ` + values + `(?:, ` + values + `)*`,
		`DELETE FROM ` + name + `(?: USING \w+)? WHERE ` + condition,
		`UPDATE ` + name + ` SET ` + assignment + ` FROM \w+ WHERE ` + condition,
		`MERGE INTO ` + name + ` USING \w+ ON ` + condition + ` WHEN MATCHED THEN UPDATE SET ` + assignment + ` WHEN NOT MATCHED THEN INSERT \(` + names + `\) VALUES \(` + name + `(?:, ` + name + `)*\)`,
		`COPY ` + name + ` \(` + names + `\) FROM ' IAM_ROLE (?:default|') REGION ' FORMAT AS CSV GZIP NULL AS ' COMPUPDATE OFF STATUPDATE OFF`,
	}, "|") + `)$`)
	copyParts  = regexp.MustCompile(`^(COPY .*) FROM 's3://` + bucket + `([^']*)' .* (NULL) AS ('\w*')`)
	primaryKey = regexp.MustCompile(`, PRIMARY KEY \(.*\)\)$`)
	varchar    = regexp.MustCompile(`("(?:[^"]|"")+"|\w+) VARCHAR\((\d+)\)`)
	varbyte    = regexp.MustCompile(`VARBYTE\(\d+\)`)
)

// translate rewrites a definition for PostgreSQL.
func translate(statement string) string {
	if !strings.HasPrefix(statement, "CREATE TABLE") && !strings.HasPrefix(statement, "ALTER TABLE") {
		return statement
	}
	statement = varchar.ReplaceAllString(primaryKey.ReplaceAllString(statement, ")"), "$0 CHECK (octet_length($1) <= $2)")
	return varbyte.ReplaceAllString(statement, "varbyte")
}

type session struct {
	*Server
	server *pgconn.PgConn
	client *pgproto3.Backend
	copied int64
}

func (s *session) run(ctx context.Context, statement string) error {
	s.mu.Lock()
	var fault error
	if s.fault != nil {
		fault = s.fault(statement)
	}
	s.mu.Unlock()
	if fault != nil && fault != io.EOF {
		return fault
	}
	folded := true
	skeleton := tokens.ReplaceAllStringFunc(statement, func(token string) string {
		if token[0] == '\'' {
			return "'"
		}
		folded = folded && !strings.ContainsAny(token, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
		return "q"
	})
	if len(statement) > statementBytesMax || !folded || !grammar.MatchString(skeleton) {
		return &pgconn.PgError{Code: "42601", Message: fmt.Sprintf("Redshift does not support %.300s", statement)}
	}
	if m := copyParts.FindStringSubmatch(statement); m != nil {
		return s.copy(ctx, m[1]+" FROM STDIN (FORMAT csv, NULL "+m[4]+")", m[2])
	}
	if skeleton == "SELECT pg_last_copy_count()" {
		statement = fmt.Sprint("SELECT ", s.copied)
	}
	results, err := s.server.Exec(ctx, translate(statement)).ReadAll()
	if err != nil {
		return err
	} else if fault != nil {
		return fault
	}
	if len(results[0].FieldDescriptions) > 0 {
		s.client.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, len(results[0].FieldDescriptions))})
	}
	for _, row := range results[0].Rows {
		s.client.Send(&pgproto3.DataRow{Values: row})
	}
	s.client.Send(&pgproto3.CommandComplete{CommandTag: []byte(results[0].CommandTag.String())})
	return nil
}

func (s *session) copy(ctx context.Context, statement, prefix string) error {
	var files []byte
	s.mu.Lock()
	for key, object := range s.objects { //det:ok COPY has no order
		if strings.HasPrefix(key, prefix) {
			files = append(files, object...)
		}
	}
	s.copies++
	s.mu.Unlock()
	text, err := gzip.NewReader(bytes.NewReader(files))
	if err != nil {
		return &pgconn.PgError{Code: "XX000", Message: "The specified S3 prefix '" + prefix + "' does not exist"}
	}
	tag, err := s.server.CopyFrom(ctx, text, statement)
	if s.copied = tag.RowsAffected(); err == nil {
		s.client.Send(&pgproto3.CommandComplete{CommandTag: []byte("COPY")})
	}
	return err
}
