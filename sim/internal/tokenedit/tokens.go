// Package tokenedit compares and replaces Go source by tokens, so that the result does not depend on
// how the source is formatted.
//
// Comments, spaces and indentation are ignored. A line break counts only where Go treats it as a
// semicolon, and it then equals a written semicolon. Optional separators are ignored too: a comma
// or semicolon before a closing bracket, and the semicolon of an empty statement.
package tokenedit

import (
	"go/scanner"
	"go/token"
	"slices"
)

// lexeme is a token with its byte range in the scanned text.
type lexeme struct {
	kind       token.Token
	text       string
	start, end int
}

func (l lexeme) equal(other lexeme) bool { return l.kind == other.kind && l.text == other.text }

func (l lexeme) isSeparator() bool { return l.kind == token.COMMA || l.kind == token.SEMICOLON }

func (l lexeme) isClosingBracket() bool {
	return l.kind == token.RPAREN || l.kind == token.RBRACK || l.kind == token.RBRACE
}

// Equal reports whether two fragments of Go source are valid and differ only in formatting.
func Equal(a, b string) bool {
	if a == b {
		return true
	}
	left, err := scan(a)
	if err != nil {
		return false
	}
	right, err := scan(b)
	if err != nil {
		return false
	}
	return slices.EqualFunc(left, right, lexeme.equal)
}

// scan returns the tokens of a fragment that do not depend on its formatting.
func scan(text string) ([]lexeme, error) {
	var errs scanner.ErrorList
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(text))
	s.Init(file, []byte(text), errs.Add, 0)
	var list []lexeme
	for {
		pos, kind, literal := s.Scan()
		start := file.Offset(pos)
		if start == len(text) { // a fragment can end within a statement, so its end is no semicolon
			return list, errs.Err()
		}
		if !kind.IsLiteral() {
			literal = kind.String()
		}
		list = appendSignificant(list, lexeme{kind: kind, text: literal, start: start, end: start + len(literal)})
	}
}

// appendSignificant appends a token, and drops the separators that are optional.
func appendSignificant(list []lexeme, next lexeme) []lexeme {
	if len(list) == 0 {
		return append(list, next)
	}
	last := list[len(list)-1]
	atStatementStart := last.kind == token.SEMICOLON || last.kind == token.LBRACE || last.kind == token.COLON
	switch {
	case next.kind == token.SEMICOLON && atStatementStart:
		return list
	case next.isClosingBracket() && last.isSeparator():
		return append(list[:len(list)-1], next)
	}
	return append(list, next)
}
