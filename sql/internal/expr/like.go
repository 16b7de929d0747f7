package expr

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

func (c *checker) like(e *ast.Like) (*Expr, error) {
	operands, err := c.checkAll(e.X, e.Pattern)
	if err != nil {
		return nil, err
	}
	for _, operand := range operands {
		if operand.Type.Kind != types.KindString && operand.Type.Kind != types.KindNull {
			return nil, sqlerr.New(sqlerr.TypeMismatch, e, "LIKE needs strings, not %s", operand.Type).Suggest("use CAST(… AS STRING)")
		}
	}
	errNull, escape := c.nullOperand(e), e.Escape
	if escape == 0 && c.Standard {
		escape = '\\'
	}
	return operation(types.Boolean, func(c *compiler, args []*Expr) eval {
		prepare := function.Prepared(func(pattern string) (func(string) bool, error) { return compileLike(pattern, escape) })
		return c.compileBinary(args[0], args[1], func(text, pattern row.Value) (row.Value, error) {
			if text.IsNull() || pattern.IsNull() {
				return row.Null, errNull
			}
			matches, err := prepare(pattern.Str())
			if err != nil {
				return row.Null, err
			}
			return row.Bool(matches(text.Str()) != e.Not), nil
		})
	}, operands...), nil
}

// compileLike returns the matcher of a LIKE pattern. An escape of 0 means that there is none.
func compileLike(pattern string, escape rune) (func(string) bool, error) {
	// The pattern consists of literal parts with wildcards between them.
	var parts []string
	var wildcards []byte
	var part strings.Builder
	escaped := false
	for _, r := range pattern {
		switch {
		case !escaped && r == escape && escape != 0:
			escaped = true
		case !escaped && (r == '%' || r == '_'):
			parts, wildcards = append(parts, part.String()), append(wildcards, byte(r))
			part.Reset()
		default:
			part.WriteRune(r)
			escaped = false
		}
	}
	if escaped {
		return nil, fmt.Errorf("the LIKE pattern %.100q ends with its escape character", pattern)
	}
	parts = append(parts, part.String())
	if !strings.Contains(string(wildcards), "_") {
		return func(text string) bool { return containsInOrder(text, parts) }, nil
	}
	var b strings.Builder
	for i, wildcard := range wildcards {
		if b.WriteString(regexp.QuoteMeta(parts[i]) + "."); wildcard == '%' {
			b.WriteByte('*')
		}
	}
	re, err := regexp.Compile(`(?s)\A` + b.String() + regexp.QuoteMeta(parts[len(wildcards)]) + `\z`)
	if err != nil {
		return nil, fmt.Errorf("the LIKE pattern %.100q is too large", pattern)
	}
	return re.MatchString, nil
}

// containsInOrder reports whether text consists of the parts with any text between them.
func containsInOrder(text string, parts []string) bool {
	last := len(parts) - 1
	if last == 0 {
		return text == parts[0]
	}
	text, ok := strings.CutPrefix(text, parts[0])
	for i := 1; ok && i < last; i++ {
		_, text, ok = strings.Cut(text, parts[i])
	}
	return ok && strings.HasSuffix(text, parts[last])
}
