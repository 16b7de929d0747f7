package regex

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCompileWhole(t *testing.T) {
	for _, c := range []struct{ pattern, yes, no string }{
		{``, "", "a"},
		{`a|ab`, "ab", "abc"},
		{`a.*?`, "abc", "abc\n"},
		{`\w+`, "e", "é"},
		// Java
		{`(?!_).*`, "a", "_a"},
		{`.*(?<!\.dlq)`, "a", "a.dlq"},
		{`(.)\1`, "aa", "ab"},
		{`\Qa.b\E`, "a.b", "axb"},
		{`\p{Alpha}++`, "ab", "a1"},
		{`[a-z&&[^b]]`, "a", "b"},
		{`[a[0-9]]`, "1", "1]"},
		{`(?x) a b # comment`, "ab", "a b"},
		{`a\_b`, "a_b", "ab"},
		// RE2
		{`[[:alpha:]]+`, "xyz", ":"},
		{`(?P<n>a)`, "a", "b"},
		{`a{,2}`, "a{,2}", "a"},
		{`[[]\141\p{^Greek}`, "[ab", "[aβ"},
		{`(?i)é`, "É", "e"},
		// regexp2
		{`(?'n'a)(?#comment)`, "a", "b"},
		{`(a)?(?(1)b|c)`, "ab", "ac"},
	} {
		re, err := CompileWhole(c.pattern)
		if err != nil {
			t.Error(err)
			continue
		}
		got, err := Select([]string{c.yes, c.no}, re.Match, strings.Clone)
		if err != nil || !slices.Equal(got, []string{c.yes}) {
			t.Errorf("%s selects %q, %v", c.pattern, got, err)
		}
	}
	for _, pattern := range []string{"a)(b", "(", "*", "[a", `a\`} {
		if _, err := CompileWhole(pattern); err == nil {
			t.Errorf("%s is accepted", pattern)
		}
	}
	if _, err := CompileLinear("(?!_).*"); !errors.Is(err, errBacktracks) {
		t.Errorf("got %v", err)
	}
}

func TestRename(t *testing.T) {
	for _, c := range []struct{ pattern, replacement, want string }{
		{`x`, "y", "a.b"},
		{`(.*)`, "$1_x", "a.b_x"},
		{`(.*)`, "$12024", "a.b2024"},
		{`(.)\.(.)`, `$2\.\$1`, "b.$1"},
		{`(?!_)(?<n>.)\.(.)`, "$2${n}", "ba"},
		{`(?P<n>.)\.(.)`, "$n-${2}$$-$3", "a-b$-"},
		{`(?P<n>a).*|(?P<n>x)`, "${n}", "a"},
		{`(?U)(.+).*`, "$1", "a"},
	} {
		re, err := CompileWhole(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := re.Rename("a.b", c.replacement); got != c.want || err != nil {
			t.Errorf("%v: got %q, %v", c, got, err)
		}
	}
}

func TestTimeoutIsAnError(t *testing.T) {
	re, err := CompileWhole(`(?!_)(a|aa)+b`)
	if err != nil || re.backtracking.MatchTimeout != timeout {
		t.Fatalf("the pattern has no time limit: %v", err)
	}
	re.backtracking.MatchTimeout = time.Millisecond
	name := strings.Repeat("a", 200)
	if _, _, err := re.Rename(name, ""); !errors.Is(err, ErrTimeout) {
		t.Errorf("Rename: got %v", err)
	}
	for _, match := range []Matcher{Any(re.Match, All).Except(Any()), Matcher(All).Except(re.Match)} {
		if got, err := Select([]string{name}, match, strings.Clone); got != nil || !errors.Is(err, ErrTimeout) {
			t.Errorf("Select: got %q, %v", got, err)
		}
	}
}
