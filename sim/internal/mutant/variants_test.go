package mutant

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const variantSubject = `package main

import "runtime"

const limit = 3

type counter struct{ n int }

func (c *counter) add(_ string, more ...int) { c.n += len(more) }

func (counter) name() string { return "c" }

func first[T any](list []T) T { return list[0] }

func line(runtime int) (n int) {
	n, _ = caller(), runtime
	return
}

func caller() int {
	_, _, n, _ := runtime.Caller(1)
	return n
}

func main() {
	var c counter
	c.add("", 1, 2)
	print(c.name(), c.n, first([]string{"a", "b"}), line(0))
}
`

// variantOf returns the subject after substitutions, which are pairs of old and new text.
func variantOf(pairs ...string) map[string][]byte {
	return map[string][]byte{"p/p.go": []byte(strings.NewReplacer(pairs...).Replace(variantSubject))}
}

func newVariants(t *testing.T) (root string, v *Variants) {
	root = t.TempDir()
	writeFiles(t, root, variantOf())
	return root, NewVariants(root)
}

// TestVariants builds variants into one binary. Each selection must behave like its own source.
func TestVariants(t *testing.T) {
	t.Setenv("GOWORK", "off")
	root, v := newVariants(t)
	cases := []struct {
		want  string
		files map[string][]byte
	}{
		{"c2a16", variantOf()},
		{"c3a16", variantOf("n int }", "n int; extra int }", "+= len(more)", "+= c.extra + 1 + more[1]")},
		{"c1a16", variantOf("n int }", "extra int; n int }", "+= len(more)", "+= c.extra + more[0]")},
		{"C2a16", variantOf(`import "runtime"`, `import ("runtime"; "strings")`, `"c" }`, `upper("c") }; var upper = strings.ToUpper`)},
		{"c2b16", variantOf("list[0]", "list[1]")},
		{"c2a-16", variantOf("= caller()", "= -caller()")},
	}
	for n, c := range cases {
		must(t, v.Add(n, c.files))
	}
	writeFiles(t, root, v.Files())
	writeFiles(t, root, map[string][]byte{"go.mod": []byte("module github.com/moldau/moldau\n\ngo 1.26.0\n")})
	_, err := goCommand(t.Context(), root, "build", "-trimpath", "-buildvcs=false", "-o", "subject", "./p")
	must(t, err)
	for n, c := range cases {
		cmd := exec.Command(filepath.Join(root, "subject"))
		cmd.Env = []string{"SIM_OPTIONS=" + Selection(len(cases), []int{n})}
		out, err := cmd.CombinedOutput()
		if err != nil || string(out) != c.want {
			t.Errorf("variant %d: got %q, %v, want %q", n, out, err, c.want)
		}
	}
}

// A variant is rejected, and leaves nothing behind, if its change cannot be switched off.
func TestUnsupportedVariants(t *testing.T) {
	_, v := newVariants(t)
	must(t, v.Add(0, variantOf("n int }", "n int; extra int }")))
	before := string(v.Files()["p/p.go"])
	for want, pairs := range map[string][]string{
		`"const limit = 3" is changed`:  {"limit = 3", "limit = 4", "list[0]", "list[1]"},
		`"func caller() int" is`:        {"caller() int", "caller() int64"},
		"a field of counter is changed": {"n int }", "n int8 }"},
		"embedded field":                {"n int }", "n int; error }"},
		"addition of counter.extra":     {"n int }", "n int; extra bool }"},
		"addition of init":              {"func main", "func init() {}\nfunc main"},
		"calls recover":                 {"c.n += len(more)", "recover()"},
	} {
		err := v.Add(1, variantOf(pairs...))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	after := string(v.Files()["p/p.go"])
	if after != before {
		t.Errorf("a rejected variant changed the source:\n%s", after)
	}
}
