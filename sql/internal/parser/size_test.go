package parser

import "testing"

func TestTreeBytesCountsTheTokensOfTheLexer(t *testing.T) {
	const script = "INSERT INTO `a b` (x, y) VALUES (1.5e3, 'it''s (;)'); -- a, b\n/* c */ SELECT a->b <> $1 FROM é;"
	tokens := 0
	l := lexer{text: script}
	for l.next().kind != endToken {
		tokens++
	}
	if got, want := TreeBytes(script), tokens*TreeBytes("a"); got != want || want == 0 {
		t.Errorf("got %d bytes, want %d", got, want)
	}
}
