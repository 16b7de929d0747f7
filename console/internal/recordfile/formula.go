package recordfile

import (
	"regexp"
	"strings"
	"unicode"
)

// A leading apostrophe makes a spreadsheet treat a formula as text. Guarding only the start of a
// cell is not enough. In locales whose list separator is a semicolon, Excel ignores the quotes in a
// comma-separated file and starts a new cell after each semicolon and line break.

// formGuarded in the forms column marks a row whose cells have guard apostrophes in the middle.
const formGuarded = "guarded"

// innerPiece matches a semicolon or line break and the text up to the next one.
var innerPiece = regexp.MustCompile("[;\r\n][^;\r\n]*")

// guard inserts an apostrophe before each formula in a cell.
func guard(text string) string {
	text = innerPiece.ReplaceAllStringFunc(text, func(piece string) string {
		if innerFormula(piece[1:]) {
			return piece[:1] + "'" + piece[1:]
		}
		return piece
	})
	if formula(text) {
		return "'" + text
	}
	return text
}

// unguard reverses guard. The argument inside is true if the row is marked with formGuarded.
func unguard(text string, inside bool) string {
	if rest, ok := strings.CutPrefix(text, "'"); ok && formula(rest) {
		text = rest
	}
	if !inside {
		return text
	}
	return innerPiece.ReplaceAllStringFunc(text, func(piece string) string {
		if rest, ok := strings.CutPrefix(piece[1:], "'"); ok && innerFormula(rest) {
			return piece[:1] + rest
		}
		return piece
	})
}

func hasInnerFormula(text string) bool {
	for _, piece := range innerPiece.FindAllString(text, -1) {
		if innerFormula(piece[1:]) {
			return true
		}
	}
	return false
}

// innerFormula is like formula but ignores quotes. The file doubles them, and a spreadsheet reads a
// pair as an empty string.
func innerFormula(text string) bool { return formula(strings.ReplaceAll(text, `"`, "")) }

var plainNumber = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

// formula reports whether a spreadsheet might evaluate text. Leading apostrophes count as part of a
// formula, so that the reader can remove exactly the apostrophe that the writer added.
func formula(text string) bool {
	if text = strings.TrimLeft(text, "'"); text != "" && (text[0] == '\t' || text[0] == '\r') {
		return true
	}
	text = strings.TrimLeftFunc(text, func(c rune) bool { return c == '\'' || unicode.IsSpace(c) })
	return text != "" && strings.ContainsRune("=+-@", rune(text[0])) && !plainNumber.MatchString(text)
}
