package pgwire

import (
	"context"
	"net/http"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/pgwire/pgcatalog"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/types"
)

// parameter describes a parameter of a prepared statement.
type parameter struct {
	// oid is 0 if the type is unknown. A value that looks like a number is then a number, and any other
	// value is a string.
	oid uint32
	// exact is true if the type of the parameter can determine the type of a result column.
	exact bool
}

// parameters returns the parameters of a statement. The type of a parameter that the client does not
// declare is that of its cast, or of the column with which it is compared or into which it is inserted.
func (c *conn) parameters(text string, tokens pgtoken.List, declared []uint32) (params []parameter, err error) {
	for _, oid := range declared {
		if oid == pgtype.UnknownOID {
			oid = 0
		}
		params = append(params, parameter{oid: oid})
	}
	for _, t := range tokens {
		if t.Kind != pgtoken.Param {
			continue
		}
		n := paramIndex(t)
		if n < 0 {
			return nil, errorf(codeNoParameter, "there is no parameter $%.10s", t.Text)
		}
		params = append(params, make([]parameter, max(0, n+1-len(params)))...)
	}
	if err := c.implyTypes(text, tokens, params); err != nil {
		return nil, err
	}
	in := &inference{tokens: tokens, system: pgcatalog.Handles(tokens)}
	for i, t := range tokens {
		if t.Kind != pgtoken.Param {
			continue
		}
		n := paramIndex(t)
		if params[n].oid == 0 && !in.loaded && !in.system {
			if err := c.loadSources(in); err != nil {
				return nil, err
			}
		}
		inferred := in.at(i)
		if params[n].exact = params[n].exact || inferred.exact; params[n].oid == 0 {
			params[n].oid = inferred.oid
		}
	}
	return params, nil
}

// loadSources gives an inference the sources that its statement names.
func (c *conn) loadSources(in *inference) error {
	var all []*catalog.Source
	var failure error
	err := c.call(c.ctx, func(ctx context.Context) int {
		if all, failure = c.server.engine.Sources(ctx); failure != nil {
			return statusOf(failure)
		}
		return http.StatusOK
	})
	if err != nil {
		return err
	}
	for i, t := range in.tokens {
		if !t.IsName() || !in.tokens.At(i-1).Is("from", "join", "into", ".") {
			continue
		}
		if j := slices.IndexFunc(all, func(s *catalog.Source) bool { return s.Name == nameOf(t) }); j >= 0 && !slices.Contains(in.sources, all[j]) {
			in.sources = append(in.sources, all[j])
		}
	}
	in.loaded = true
	return failure
}

// nameOf returns the engine's name for a token.
func nameOf(t pgtoken.Token) string {
	if t.Kind == pgtoken.Backquoted {
		return t.Text
	}
	return pgtoken.SwapCase(t.Text)
}

// inference finds the types of parameters from the tokens around them.
type inference struct {
	tokens  pgtoken.List
	system  bool // the statement is a query on the system catalog
	loaded  bool
	sources []*catalog.Source
	// listOpen is the parenthesis that opens the list of the parameter at listAt, which is its element
	// listIndex. They let the next element of the list skip the search.
	listOpen, listAt, listIndex int
}

func isComparison(t pgtoken.Token) bool { return t.Is("=", "<>", "!=", "<", "<=", ">", ">=") }
func isArithmetic(t pgtoken.Token) bool { return t.Is("+", "-", "*", "/", "%") }

// at returns what the context implies for the parameter at i.
func (in *inference) at(i int) parameter {
	tokens := in.tokens
	before, after := tokens.At(i-1), tokens.At(i+1)
	switch {
	case after.Is("::"), after.Is("as") && tokens.At(i-2).Is("cast"):
		if t, _ := typeAt(tokens, i+2); t != nil {
			return parameter{oid: oidOf(t)}
		}
		return parameter{}
	case before.Is("limit", "offset"):
		return parameter{oid: pgtype.Int8OID}
	case before.Is("like", "ilike"):
		return parameter{oid: pgtype.TextOID}
	case before.Is("(") && tokens.At(i-2).Is("any"):
		return parameter{oid: uint32(pgvalue.Type(in.orText(in.column(i - 4))).Array())}
	case in.system:
		return parameter{}
	case isArithmetic(before):
		return parameter{oid: in.numeric(i - 2), exact: true}
	case isArithmetic(after):
		return parameter{oid: in.numeric(i + 2), exact: true}
	case isComparison(before):
		return parameter{oid: in.column(i - 2)}
	case isComparison(after) && tokens.At(i+3).Is("."):
		return parameter{oid: in.column(i + 4)}
	case isComparison(after):
		return parameter{oid: in.column(i + 2)}
	case before.Is("between"):
		return parameter{oid: in.subject(i - 1)}
	case before.Is("and") && tokens.At(i-3).Is("between"):
		return parameter{oid: in.subject(i - 3)}
	}
	switch open, index := in.list(i); {
	case tokens.At(open - 1).Is("in"):
		return parameter{oid: in.subject(open - 1)}
	case tokens.At(open - 1).Is("values"):
		return parameter{oid: in.inserted(open-1, index)}
	}
	return parameter{oid: pgtype.TextOID, exact: true}
}

func (in *inference) orText(oid uint32) uint32 {
	if oid == 0 {
		return pgtype.TextOID
	}
	return oid
}

// numeric returns the type of the column at i if that is a number, and otherwise 0.
func (in *inference) numeric(i int) uint32 {
	if oid := in.column(i); slices.Contains([]uint32{pgtype.Int4OID, pgtype.Int8OID, pgtype.Float8OID, pgtype.NumericOID}, oid) {
		return oid
	}
	return 0
}

// subject returns the type of the column before the IN or BETWEEN at i.
func (in *inference) subject(i int) uint32 {
	if in.tokens.At(i - 1).Is("not") {
		i--
	}
	return in.column(i - 1)
}

// column returns the type of the column that the token at i names, or 0.
func (in *inference) column(i int) uint32 {
	t := in.tokens.At(i)
	if !t.IsName() || in.tokens.At(i-1).Is("->") || in.tokens.At(i+1).Is("(", "->", "[") {
		return 0
	}
	name := nameOf(t)
	for _, s := range in.sources {
		if j := s.Schema.Index(name); j >= 0 {
			return parameterOID(s.Schema[j].Type)
		}
	}
	if name == plan.RowPartition || name == plan.RowOffset {
		return pgtype.Int8OID
	}
	return 0 // ROWTIME and the window bounds can be compared with numbers and with strings
}

// parameterOID returns the type of a parameter for a column, or 0 if a parameter cannot hold its values.
func parameterOID(t *types.Type) uint32 {
	if oid := oidOf(t); oid != pgtype.JSONOID {
		return oid
	}
	return 0
}

// list returns the parenthesis that encloses the token at i, and the number of commas between them.
func (in *inference) list(i int) (open, index int) {
	depth := 0
	for open = i - 1; open >= 0; open-- {
		t := in.tokens[open]
		if open == in.listAt && open > 0 && depth == 0 {
			open, index = in.listOpen, index+in.listIndex
			break
		} else if t.Is(")", "]") {
			depth++
		} else if t.Is(",") && depth == 0 {
			index++
		} else if t.Is("(", "[") {
			if depth--; depth < 0 {
				break
			}
		}
	}
	in.listOpen, in.listAt, in.listIndex = open, i, index
	return open, index
}

// inserted returns the type of a value of INSERT. values is the position of that word.
func (in *inference) inserted(values, index int) uint32 {
	if in.tokens.At(values - 1).Is(")") {
		open := slices.IndexFunc(in.tokens, func(t pgtoken.Token) bool { return t.Is("(") })
		return in.column(open + 1 + 2*index)
	}
	if len(in.sources) == 0 {
		return 0
	}
	if columns := in.sources[0].Schema.With(types.RoleKey, types.RoleValue); index < len(columns) {
		return parameterOID(columns[index].Type)
	}
	return 0
}
