package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"unicode/utf8"
)

// tools/js/density.config.js has the same limits for JavaScript.
const (
	columnsMax = 120
	tabColumns = 4
	termsMax   = 4
)

// checkGo returns all findings of a Go file, in old and in new lines.
func checkGo(file string, source []byte) ([]finding, error) {
	var findings []finding
	for i, line := range strings.Split(string(source), "\n") {
		line = strings.TrimSuffix(line, "\r")
		if utf8.RuneCountInString(line)+strings.Count(line, "\t")*(tabColumns-1) > columnsMax {
			findings = append(findings, finding{file, i + 1, i + 1, wideLine})
		}
	}

	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	add := func(first, last token.Pos, broken rule) {
		lines := positions.File(first)
		findings = append(findings, finding{file, lines.Line(first), lines.Line(last), broken})
	}
	counted := map[ast.Expr]bool{}
	for node := range ast.Preorder(tree) {
		condition, ok := node.(*ast.BinaryExpr)
		if !ok {
			continue
		}
		if !counted[condition] && countTerms(condition, counted) > termsMax {
			add(condition.Pos(), condition.End(), manyTerms)
		}
		for _, operand := range []ast.Expr{condition.X, condition.Y} {
			inner, ok := operand.(*ast.BinaryExpr)
			if ok && condition.Op == token.LOR && inner.Op == token.LAND {
				add(min(inner.OpPos, condition.OpPos), max(inner.OpPos, condition.OpPos), mixed)
			}
		}
	}
	return findings, nil
}

// countTerms returns the number of operands that && and || join, also within parentheses and negations.
// It adds the parts of the condition to counted, so that they are not reported again.
func countTerms(expr ast.Expr, counted map[ast.Expr]bool) int {
	switch e := ast.Unparen(expr).(type) {
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			return countTerms(e.X, counted)
		}
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			counted[e] = true
			return countTerms(e.X, counted) + countTerms(e.Y, counted)
		}
	}
	return 1
}
