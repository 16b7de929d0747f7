package records

import (
	"fmt"
	"strings"
)

// readQuoted reads the quoted text that starts at runes[at]. It returns the index after the closing quote.
func readQuoted(runes []rune, at int) (text string, end int, err error) {
	var b strings.Builder
	quote := runes[at]
	for i := at + 1; i < len(runes); i++ {
		if runes[i] == quote {
			return b.String(), i + 1, nil
		}
		if runes[i] == '\\' && i+1 < len(runes) && (runes[i+1] == quote || runes[i+1] == '\\') {
			i++
		}
		b.WriteRune(runes[i])
	}
	return "", 0, fmt.Errorf("unterminated quote at character %d", at+1)
}

// startsName reports whether a quoted name starts at word[at], as in value."Order total" or value["a.b"].
func startsName(word []rune, at int) bool {
	isQuote := word[at] == '"' || word[at] == '\''
	return isQuote && at > 0 && (word[at-1] == '.' || word[at-1] == '[')
}

// wordEnd returns the length of the word at the start of runes. The word of a field includes its quoted names.
func wordEnd(runes []rune) int {
	i := 0
	for i < len(runes) {
		if startsName(runes, i) && isField(string(runes[:i])) {
			_, end, err := readQuoted(runes, i)
			if err == nil {
				i = end
				continue
			}
		}
		if endsWord(runes[i]) || isConnective(runes[i:]) {
			break
		}
		i++
	}
	return i
}

// splitField returns the root of a field, followed by the names and indexes below it.
func splitField(word string) []string {
	runes, steps := []rune(word), []string{""}
	for i := 0; i < len(runes); {
		last := &steps[len(steps)-1]
		if startsName(runes, i) {
			name, end, err := readQuoted(runes, i)
			if err == nil {
				*last, i = name, end
				continue
			}
		}
		switch runes[i] {
		case '.', '[':
			steps = append(steps, "")
		case ']':
		default:
			*last += string(runes[i])
		}
		i++
	}
	return steps
}
