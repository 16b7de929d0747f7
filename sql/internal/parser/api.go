// Package parser converts SQL text to syntax trees.
//
// The language is ksqlDB's, with extensions that Options.Strict turns off. The parser is a
// recursive-descent parser over the tokens of one statement. Its errors are of type *sqlerr.Error.
// It does not resolve names or types.
package parser

import (
	"io"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// The limits on a statement. They bound the memory and the recursion of every later stage.
const (
	// MaxStatementBytes is the maximum size of a statement, before and after substitution.
	MaxStatementBytes = 1 << 20
	// MaxDepth is the maximum nesting of expressions, types and queries.
	MaxDepth = 200
	// MaxOperators is the maximum number of operators in one expression.
	MaxOperators = 2000
	// MaxRelations is the maximum number of relations that one statement reads.
	MaxRelations = 200
)

// Options controls parsing.
type Options struct {
	// Strict rejects the syntax that ksqlDB does not have.
	Strict bool
	// Variables holds the values for ${name}. Names are compared without regard to case.
	Variables map[string]string
}

// Piece is the text of one statement in a script.
type Piece struct {
	Text       string   // from the first token through the semicolon
	Pos        ast.Pos  // the position of the first token in the script
	Terminated bool     // whether Text ends with a semicolon
	Comments   []string // the comments between the previous statement and this one
}

// ReadScript reads a script from a file. The caller must check that the statements are valid UTF-8.
func ReadScript(file io.Reader) (string, error) {
	raw, err := io.ReadAll(file)
	if err != nil {
		return "", err
	}
	return textfile.DecodeLenient(raw)
}

// Split divides a script into statements. It skips empty statements. Only the last piece can be
// unterminated; a string or comment that is not closed extends to the end of the script.
func Split(script string) []Piece {
	var pieces []Piece
	var piece Piece
	start, end := -1, 0
	for l := (lexer{text: script, pos: ast.Pos{Line: 1, Column: 1}}); ; {
		t := l.next()
		semicolon := t.kind == symbolToken && t.value == ";"
		switch {
		case t.kind == endToken:
			if start >= 0 {
				piece.Text = script[start:end]
				pieces = append(pieces, piece)
			}
			return pieces
		case t.kind == commentToken:
			if start < 0 {
				piece.Comments = append(piece.Comments, t.raw)
			}
		case semicolon && start >= 0:
			piece.Text, piece.Terminated = script[start:l.offset], true
			pieces = append(pieces, piece)
			piece, start = Piece{}, -1
		case !semicolon:
			if end = l.offset; start < 0 {
				start, piece.Pos = t.offset, t.pos
			}
		}
	}
}

// Parse parses the piece. It also returns the text with the variables substituted.
func (p Piece) Parse(o Options) (stmt ast.Statement, text string, err error) {
	if !p.Pos.Known() {
		p.Pos = ast.Pos{Line: 1, Column: 1}
	}
	if text, err = substitute(p.Text, p.Pos, o.Variables); err != nil {
		return nil, p.Text, err
	}
	stmt, err = parse(text, p.Pos, o.Strict, func(p *parser) ast.Statement {
		stmt := p.statement()
		for p.accept(";") {
		}
		return stmt
	})
	return stmt, text, err
}

// Parse parses exactly one statement. The final semicolon is optional.
func Parse(text string, o Options) (ast.Statement, error) {
	stmt, _, err := Piece{Text: text}.Parse(o)
	return stmt, err
}

// ParseExpr parses an expression.
func ParseExpr(text string) (ast.Expr, error) { return parseFragment(text, (*parser).expr) }

// ParseType parses a type.
func ParseType(text string) (*ast.Type, error) { return parseFragment(text, (*parser).typ) }

// ParseColumns parses column declarations that are separated by commas.
func ParseColumns(text string) ([]ast.ColumnDef, error) {
	return parseFragment(text, func(p *parser) []ast.ColumnDef { return commaList(p, p.columnDef) })
}

// Keywords returns the keywords of the language in alphabetical order, for completion.
func Keywords() []string {
	return strings.Fields(`ADD ADVANCE ALL ALTER AND ARRAY AS ASC ASSERT BEGINNING BETWEEN BIGINT BOOLEAN BY BYTES
		CASE CAST CHANGES COLUMN CONNECTOR CONNECTORS CREATE DATE DAYS DECIMAL DEFINE DELETE DESC DESCRIBE DISTINCT
		DOUBLE DROP ELSE EMIT END ESCAPE EXISTS EXPLAIN EXTENDED FALSE FILTER FINAL FROM FULL FUNCTION FUNCTIONS GRACE
		GROUP HAVING HEADER HEADERS HOPPING HOURS IF IN INNER INSERT INT INTERVAL INTO IS JOIN KEY LANGUAGE LEFT LIKE
		LIMIT LIST MAP MILLISECONDS MINUTES NOT NULL OFFSET ON OR ORDER OUTER OVER OWNED OWNER PARTITION PAUSE
		PERIOD PLUGINS PRIMARY PRINT PROPERTIES QUERIES QUERY REASSIGN
		REPLACE RESUME RETENTION RETURNS RIGHT RUN SCHEMA SCRIPT SECONDS SELECT
		SESSION SET SHOW SINK SIZE SOURCE STREAM STREAMS STRING STRUCT SUBJECT SYSTEM TABLE TABLES TERMINATE THEN TIME
		TIMEOUT TIMESTAMP TOPIC TOPICS TRUE TUMBLING TYPE TYPES UNDEFINE UNION UNSET VALUES VARCHAR VARIABLES WHEN
		WHERE WINDOW WITH WITHIN`)
}

func parseFragment[T any](text string, rule func(*parser) T) (T, error) {
	return parse(text, ast.Pos{Line: 1, Column: 1}, false, rule)
}

// parse applies a rule that must consume the whole text.
func parse[T any](text string, start ast.Pos, strict bool, rule func(*parser) T) (result T, err error) {
	if len(text) > MaxStatementBytes {
		return result, errTooLarge(start)
	}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *sqlerr.Error:
			err = r
		default:
			panic(r)
		}
	}()
	p := &parser{lexer: lexer{text: text, pos: start}, strict: strict}
	parsed := rule(p)
	if p.peek(0).kind != endToken {
		p.unexpected("the end of the statement")
	}
	return parsed, nil
}

func errTooLarge(at ast.Pos) error {
	return sqlerr.New(sqlerr.TooLarge, at, "the statement is larger than %d bytes", MaxStatementBytes).
		Suggest("split it into several statements")
}
