package pgwire

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// translation is a statement in the engine's spelling.
type translation struct {
	text     string
	original string
	tokens   pgtoken.List
	starts   []int // the offset in text of each token
}

// translate converts PostgreSQL's names, literals and types, and substitutes the arguments.
func translate(text string, tokens pgtoken.List, args []argument) (*translation, error) {
	words, err := withArguments(text, tokens, args)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(tokens); i++ {
		switch t, next := tokens[i], tokens.At(i+1); {
		case t.IsName() && next.Is(".") && isQualifier(tokens, i):
			words[i], words[i+1] = "", ""
		case t.Kind == pgtoken.Name:
			words[i] = pgtoken.EngineName(t.Text, tokens.At(i-1).Is("from", "join", "."))
		case t.Kind == pgtoken.String:
			words[i] = pgtoken.Quote(t.Text)
		case t.Is("::"), t.Is("as") && closesCast(tokens, i):
			translateCast(tokens, words, i)
		case t.Is("=") && next.Is("any") && tokens.At(i+2).Is("(") && tokens.At(i+3).Kind == pgtoken.Param:
			if a := args[paramIndex(tokens[i+3])]; a.elements != "" {
				words[i], words[i+1], words[i+3] = " IN ", "", a.elements
			}
		}
	}
	return assemble(text, tokens, words)
}

// paramIndex returns the index of a parameter, or -1 if its number is invalid.
func paramIndex(t pgtoken.Token) int {
	n, err := strconv.ParseUint(t.Text, 10, 16)
	if err != nil {
		return -1
	}
	return int(n) - 1
}

// withArguments returns the text of each token, or the value of the parameter that it names.
func withArguments(text string, tokens pgtoken.List, args []argument) ([]string, error) {
	words := make([]string, len(tokens))
	for i, t := range tokens {
		if words[i] = text[t.Start:t.End]; t.Kind != pgtoken.Param {
			continue
		}
		n := paramIndex(t)
		if n < 0 || n >= len(args) {
			return nil, errorf(codeNoParameter, "the parameter $%.10s has no value", t.Text)
		}
		words[i] = args[n].literal
	}
	return words, nil
}

// assemble joins the words with the text between their tokens. Spaces surround an argument, so that it
// cannot merge with its neighbors, as a negative number after a minus sign would.
func assemble(text string, tokens pgtoken.List, words []string) (*translation, error) {
	t := &translation{original: text, tokens: tokens}
	var out strings.Builder
	for i, token := range tokens {
		if i > 0 {
			out.WriteString(text[tokens[i-1].End:token.Start])
		}
		t.starts = append(t.starts, out.Len())
		if token.Kind == pgtoken.Param {
			words[i] = " " + words[i] + " "
		}
		if out.WriteString(words[i]); out.Len() > parser.MaxStatementBytes {
			return nil, errorf(codeLimit, "a statement can have at most %d bytes, including its arguments", parser.MaxStatementBytes)
		}
	}
	t.text = out.String()
	return t, nil
}

// isQualifier reports whether the name at i, which a dot follows, is the schema public or its database.
func isQualifier(tokens pgtoken.List, i int) bool {
	if tokens.At(i+2).Text == "public" && tokens.At(i+3).Is(".") {
		return true
	}
	return tokens[i].Text == "public" && (tokens.At(i-1).Is("from", "join", "into", "describe", ".") || tokens.At(i+3).Is("."))
}

// closesCast reports whether the AS at i precedes the type of a CAST.
func closesCast(tokens pgtoken.List, i int) bool {
	const lookBehind = 200 // keeps the translation of a long SELECT list linear
	for j, depth := i-1, 0; j > max(0, i-lookBehind); j-- {
		if tokens[j].Is(")") {
			depth++
		} else if tokens[j].Is("(") {
			if depth--; depth < 0 {
				return tokens[j-1].Is("cast")
			}
		}
	}
	return false
}

// translateCast converts the type that follows the token at i. Some drivers write each value as a
// string with a cast, which becomes a literal of that type.
func translateCast(tokens pgtoken.List, words []string, i int) {
	t, end := typeAt(tokens, i+1)
	if t == nil {
		if tokens.At(i + 1).Is("numeric") {
			words[i+1] = "DECIMAL"
		}
		return
	}
	if operand := tokens.At(i - 1); operand.Kind == pgtoken.String && tokens[i].Is("::") {
		if literal, err := literalOf(operand.Text, t.Kind); err == nil {
			if words[i-1] = " " + literal + " "; t.Kind != types.KindBigInt {
				clear(words[i:end])
				return
			}
		}
	}
	clear(words[i+1 : end])
	words[i+1] = t.String()
}

// typeAt returns the type whose name starts at i, and the index after that name. It returns nil for an
// unknown type, and for a type with parameters.
func typeAt(tokens pgtoken.List, i int) (t *types.Type, end int) {
	name, end := tokens.At(i).Text, i+1
	for tokens.At(end).Is("precision", "varying", "without", "time", "zone") {
		end++
	}
	switch name {
	case "text", "varchar", "character", "char", "bpchar", "name":
		if t = types.String; tokens.At(end).Is("(") && tokens.At(end+2).Is(")") {
			end += 3
		}
	case "uuid": // drivers add the cast to values; a query would compare them as text
		if tokens.At(0).Is("insert") {
			t = types.String
		}
	case "int2", "int4", "smallint":
		t = types.Int
	case "int8":
		t = types.BigInt
	case "float", "float4", "float8", "real":
		t = types.Double
	case "bool":
		t = types.Boolean
	case "bytea":
		t = types.Bytes
	case "timestamptz":
		t = types.Timestamp
	case "numeric":
		if tokens.At(end).Is("(") {
			return nil, end
		}
		t = types.Decimal(38, 9)
	default:
		t = types.Primitive(strings.ToUpper(name))
	}
	return t, end
}

// locate gives an error of the engine its position in the client's text.
func (t *translation) locate(err error) error {
	e, ok := errors.AsType[*sqlerr.Error](err)
	if !ok || !e.Pos.Known() {
		return err
	}
	offset, at := 0, ast.Pos{Line: 1, Column: 1}
	for i, r := range t.text {
		if offset = i; at == e.Pos {
			break
		}
		if at.Column++; r == '\n' || r == '\r' && !strings.HasPrefix(t.text[i+1:], "\n") {
			at = ast.Pos{Line: at.Line + 1, Column: 1}
		}
	}
	after, _ := slices.BinarySearch(t.starts, offset+1)
	located := classify(err)
	located.position = utf8.RuneCountInString(t.original[:t.tokens[max(after-1, 0)].Start]) + 1
	return located
}
