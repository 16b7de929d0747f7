package expr

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the results in testdata")

var (
	schema = types.Schema{
		{Name: "I", Type: types.Int}, {Name: "L", Type: types.BigInt}, {Name: "D", Type: types.Decimal(4, 2)}, {Name: "S", Type: types.String},
		{Name: "NI", Type: types.Int}, {Name: "NS", Type: types.String}, {Name: "NB", Type: types.Boolean}, {Name: "ROWTIME", Type: types.BigInt},
	}
	sample = row.Row{row.Int(7), row.Int(5e9), row.Int(1250), row.String("a😀b"), row.Null, row.Null, row.Null, row.Int(86_400_000)}
)

func scope(strict bool) Scope {
	return Scope{Strict: strict, Resolve: func(e ast.Expr) (*Expr, error) {
		if c, ok := e.(*ast.Column); ok && schema.Index(c.Name) >= 0 {
			return Column(schema.Index(c.Name), schema[schema.Index(c.Name)].Type), nil
		}
		return nil, nil
	}}
}

func mustParse(t testing.TB, text string) ast.Expr {
	t.Helper()
	node, err := parser.ParseExpr(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return node
}

func mustCheck(t testing.TB, text string) *Expr {
	t.Helper()
	e, err := Check(mustParse(t, text), scope(false))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// describe returns the value of an expression for the sample row, with ! for each failure.
func describe(node ast.Expr, strict bool) string {
	e, err := Check(node, scope(strict))
	if err != nil {
		return "rejected: " + string(sqlerr.ReasonOf(err))
	}
	failures := ""
	text := function.Text(e.Compile(func(error) { failures += "!" })(sample), e.Type)
	if e.Type.Kind == types.KindDecimal {
		text += " " + e.Type.String()
	}
	return text + failures
}

// TestExpressions checks the lines "[strict] expression → result" of the files in testdata.
func TestExpressions(t *testing.T) {
	paths, _ := filepath.Glob("testdata/*.txt")
	var all strings.Builder
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(data)
		lines := strings.Split(string(data), "\n")
		for i, line := range lines {
			if input, want, ok := strings.Cut(line, " → "); ok {
				text, strict := strings.CutPrefix(input, "strict ")
				got := describe(mustParse(t, text), strict)
				if lines[i] = input + " → " + got; got != want && !*rewrite {
					t.Errorf("%s:%d: %s = %s, want %s", path, i+1, input, got, want)
				}
			}
		}
		if *rewrite {
			if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, f := range function.Builtin().All() {
		if f.Kind == function.Scalar && !strings.Contains(all.String(), f.Name+"(") {
			t.Errorf("no line calls %s", f.Name)
		}
	}
}

func TestStandardOrder(t *testing.T) {
	standard := scope(false)
	standard.Standard = true
	for text, want := range map[string]string{
		"GREATEST('\uFFFD', NS, '😀')": "😀", "LEAST('😀', '\uFFFD')": "\uFFFD", "LEAST(NS, NS)": "null",
		"GREATEST(TO_BYTES('7F', 'hex'), TO_BYTES('80', 'hex')) = TO_BYTES('80', 'hex')": "true",
		"-(I * 0E0) IN (0E0, 1E0)": "true", "0E0 NOT IN (-(I * 0E0))": "false",
	} {
		e, err := Check(mustParse(t, text), standard)
		if err != nil {
			t.Fatal(err)
		}
		if got := function.Text(e.Compile(nil)(sample), e.Type); got != want {
			t.Errorf("%s = %s, want %s", text, got, want)
		}
	}
	for text, want := range map[string]string{"MAX(S)": "😀", "MIN(DISTINCT S)": "\uFFFD"} {
		a, err := CheckAggregate(mustParse(t, text).(*ast.Call), standard)
		if err != nil {
			t.Fatal(err)
		}
		first, _ := a.Add(a.Init, []row.Value{row.String("😀")})
		second, _ := a.Add(a.Init, []row.Value{row.String("\uFFFD")})
		added, _ := a.Add(first, []row.Value{row.String("\uFFFD")})
		merged, _ := a.Merge(first, second)
		if x, y := a.Result(added).Str(), a.Result(merged).Str(); x != want || y != want {
			t.Errorf("%s = %s, and %s after a merge, want %s", text, x, y, want)
		}
	}
}

func TestFolding(t *testing.T) {
	for text, want := range map[string]bool{"LEN('ab') + 1": true, "ARRAY[1, 2][1]": true, "I + 1": false, "RANDOM()": false, "1 / 0": false, "UUID()": false} {
		if _, got := mustCheck(t, text).Constant(); got != want {
			t.Errorf("%s is constant: %v, want %v", text, got, want)
		}
	}
}

func TestSubstitute(t *testing.T) {
	e := mustCheck(t, "REDUCE(ARRAY[1, 2], L, (a, x) => a + x * IFNULL(I, 10))")
	if got := e.Columns(); !slices.Equal(got, []int{0, 1}) {
		t.Errorf("the columns are %v", got)
	}
	e = e.Substitute(func(i int, _ *types.Type) *Expr { return mustCheck(t, []string{"NI + 1", "ROWTIME"}[i]) })
	if got := e.Compile(nil)(sample).Int(); got != 86_400_030 || !slices.Equal(e.Columns(), []int{4, 7}) {
		t.Errorf("got %d from the columns %v", got, e.Columns())
	}
}

func TestValue(t *testing.T) {
	for _, c := range [][3]string{
		{"1", "DECIMAL(3, 2)", "1.00"}, {"1.234", "DECIMAL(3, 2)", ""}, {"10", "DECIMAL(3, 2)", ""}, {"1.5", "DOUBLE", "1.5"}, {"1.5", "INT", ""},
		{"'1'", "INT", ""}, {"1", "STRING", ""}, {"NULL", "INT", "null"}, {"'2024-02'", "DATE", "2024-02-01"}, {"'x'", "DATE", ""}, {"1 / 0", "INT", ""},
		{"STRUCT(B := 1)", "STRUCT<A INT, B DOUBLE>", "Struct{B=1.0}"}, {"ARRAY[]", "ARRAY<INT>", "[]"}, {"I", "INT", ""},
	} {
		written, _ := parser.ParseType(c[1])
		to, _ := ResolveType(written, nil)
		v, err := Value(mustParse(t, c[0]), to, scope(false))
		if (err != nil) != (c[2] == "") || err == nil && function.Text(v, to) != c[2] {
			t.Errorf("%s as %s = %s, %v; want %q", c[0], c[1], function.Text(v, to), err, c[2])
		}
	}
}

func TestErrorHasPositionAndSuggestion(t *testing.T) {
	_, err := Check(mustParse(t, "1 +\n  SUBSTRNG(S, 1)"), scope(false))
	if got := fmt.Sprint(err); got != "line 2, column 3: function SUBSTRNG does not exist; did you mean SUBSTRING?" {
		t.Error(got)
	}
}

func TestCommonExpressionsDoNotAllocate(t *testing.T) {
	f := mustCheck(t, "0.908 * L > D AND I % 7 = 0 AND S LIKE 'a%' AND I IN (1, 7) AND LEN(S) BETWEEN 1 AND 9").Predicate(nil)
	if n := testing.AllocsPerRun(10, func() { f(sample) }); n != 0 || !f(sample) {
		t.Errorf("got %v with %v allocations", f(sample), n)
	}
}

// FuzzCall checks that no arguments make a function of strings panic.
func FuzzCall(f *testing.F) {
	for _, s := range []string{"", "\\", "[", "(?<", "$[\"", "'", "{\"a\":[1,", "\\u12", "é😀", "[a&&", ":", "//", "+1", "yyyy[", "\\p", "x'", "a{", "pp", "\\x{"} {
		f.Add(s, s, int32(len(s)-2))
		f.Add("a", s, int32(1))
	}
	f.Fuzz(func(t *testing.T, a, b string, n int32) {
		values := row.Row{row.String(strings.ToValidUTF8(a, "")), row.String(strings.ToValidUTF8(b, "")), row.Int(int64(n % 1000))}
		for _, fn := range function.Builtin().All() {
			for _, o := range fn.Overloads {
				call, texts := &ast.Call{Name: fn.Name}, 0
				for _, p := range o.Params {
					arg := map[string]string{"INTEGER": "$3", "TIMESTAMP": "FROM_UNIXTIME($3)", "BYTES": "TO_BYTES($1, 'utf8')"}[p.Type.String()]
					if arg == "" {
						arg, texts = fmt.Sprint("$", texts%2+1), texts+1
					}
					call.Args = append(call.Args, mustParse(t, arg))
				}
				e, err := Check(call, Scope{Resolve: func(e ast.Expr) (*Expr, error) {
					if p, ok := e.(*ast.Param); ok {
						return Column(p.Index-1, []*types.Type{types.String, types.String, types.Int}[p.Index-1]), nil
					}
					return nil, nil
				}})
				if err == nil {
					e.Compile(nil)(values)
				}
			}
		}
	})
}
