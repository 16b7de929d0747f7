package schema

import (
	"strings"
	"testing"
)

func TestDiffShowsEveryLine(t *testing.T) {
	same := strings.Repeat("x\n", 20)
	shown := strings.Repeat(" x|", 20)
	for _, c := range []struct{ old, text, want string }{
		{"", "a\nb", "+a|+b"},
		{"a\nb", "a\nb", " a| b"},
		{"a\nb", "a\nb\n\nc", " a| b|+|+c"},
		{same + "a\n" + same + "b", same + "A\n" + same + "B", shown + "-a|+A|" + shown + "-b|+B"},
	} {
		lines, err := diffLines(c.old, c.text)
		if got := strings.Join(lines, "|"); got != c.want || err != nil {
			t.Errorf("%q to %q: got %q, %v, want %q", c.old, c.text, got, err, c.want)
		}
	}
}
