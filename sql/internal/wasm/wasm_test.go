package wasm

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/parser"
)

func sized(s string) string { return string([]byte{byte(len(s))}) + s }

// assemble returns a module with one page of memory. Function 0 is the import moldau.null, 1 is
// moldau.fail, 2 is moldau_buffer, which returns 16, and 3 is f, which has the given type and code.
func assemble(params, result, code string) string {
	return header +
		"\x01" + sized("\x04\x60\x00\x00\x60\x02\x7f\x7f\x00\x60\x01\x7f\x01\x7f\x60"+sized(params)+sized(result)) +
		"\x02" + sized("\x02\x06moldau\x04null\x00\x00\x06moldau\x04fail\x00\x01") +
		"\x03" + sized("\x02\x02\x03") +
		"\x05" + sized("\x01\x00\x01") +
		"\x07" + sized("\x03\x06memory\x02\x00\x0dmoldau_buffer\x00\x02\x01f\x00\x03") +
		"\x0a" + sized("\x02"+sized("\x00\x41\x10\x0b")+sized("\x00"+code+"\x0b"))
}

const (
	i32, i64, f64 = "\x7f", "\x7e", "\x7c"

	first = "\x20\x00"
	// echo returns its address and length as one i64.
	echo = "\x20\x00\xad\x42\x20\x86\x20\x01\xad\x84"
	// spin loops while its argument is not 0, and returns 7.
	spin = "\x03\x40\x20\x00\x0d\x00\x0b\x41\x07"
	// recurse calls itself twice with its argument minus 1, without a loop.
	recurse = "\x20\x00\x04\x40\x20\x00\x41\x01\x6b\x10\x03\x1a\x20\x00\x41\x01\x6b\x10\x03\x1a\x0b\x41\x07"
)

func create(declaration, module string) (*function.Registry, error) {
	s, err := parser.Parse(fmt.Sprintf("CREATE FUNCTION %s AS '%s'", declaration, base64.StdEncoding.EncodeToString([]byte(module))), parser.Options{})
	if err != nil {
		return nil, err
	}
	f, err := FromStatement(s.(*ast.CreateFunction), nil)
	if err != nil {
		return nil, err
	}
	return function.Builtin().With(f)
}

// expect evaluates expressions, each of which is followed by the text of its result or by a part
// of its failure.
func expect(t *testing.T, declaration, module string, cases ...string) {
	t.Helper()
	registry, err := create(declaration, module)
	if err != nil {
		t.Fatal(err)
	}
	for ; len(cases) > 0; cases = cases[2:] {
		node, err := parser.ParseExpr(cases[0])
		if err != nil {
			t.Fatal(err)
		}
		e, err := expr.Check(node, expr.Scope{Functions: registry})
		if err != nil {
			t.Fatal(err)
		}
		got := function.Text(e.Compile(func(failure error) { err = failure })(nil), e.Type)
		if err == nil && got != cases[1] || err != nil && !strings.Contains(err.Error(), cases[1]) {
			t.Errorf("%s = %s, %v; want %s", cases[0], got, err, cases[1])
		}
	}
}

func TestValues(t *testing.T) {
	expect(t, "F(X INT) RETURNS INT LANGUAGE WASM", assemble(i32, i32, first), "F(-5)", "-5", "F(NULL)", "null")
	expect(t, "G(X BIGINT) RETURNS BIGINT LANGUAGE WASM WITH (EXPORT_NAME='f')", assemble(i64, i64, first), "G(-5000000000)", "-5000000000")
	expect(t, "F(X DOUBLE) RETURNS DOUBLE LANGUAGE WASM", assemble(f64, f64, first), "F(2)", "2.0")
	expect(t, "F(X STRING) RETURNS STRING LANGUAGE WASM", assemble(i32+i32, i64, echo), "F('é') + F('') + F('b')", "éb", "F(RPAD('', 70000, 'x'))", "invalid address")
	expect(t, "F(X BYTES) RETURNS STRING LANGUAGE WASM", assemble(i32+i32, i64, echo), "F(TO_BYTES('ff', 'hex'))", "not valid UTF-8")
	expect(t, "F(X DECIMAL(4, 2)) RETURNS DECIMAL(3, 1) LANGUAGE WASM", assemble(i32+i32, i64, echo), "F(1.25)", "1.3")
	expect(t, "F(X INT) RETURNS INT LANGUAGE WASM", assemble(i32, i32, "\x10\x00"+first), "F(1)", "null")
	expect(t, "F(X STRING) RETURNS INT LANGUAGE WASM", assemble(i32+i32, i32, "\x20\x00\x20\x01\x10\x01"+first), "F('too cold')", `failed: "too cold"`)
	expect(t, "F() RETURNS STRING LANGUAGE WASM", assemble("", i64, "\x42\x7f"), "F()", "outside of the module's memory")
}

func TestLimits(t *testing.T) {
	const hasty = "F(X INT) RETURNS INT LANGUAGE WASM WITH (TIMEOUT_MS=20)"
	expect(t, hasty, assemble(i32, i32, spin), "F(1)", "time limit")
	expect(t, hasty, assemble(i32, i32, recurse), "F(100)", "time limit")
	const patient = "F(X INT) RETURNS INT LANGUAGE WASM WITH (TIMEOUT_MS=10000, MEMORY_MB=1)"
	expect(t, patient, assemble(i32, i32, first+"\x40\x00"), "F(15)", "1", "F(1)", "-1")
	expect(t, patient, assemble(i32, i32, "\x41\x06"+first+"\x6d"), "F(0)", "crashed", "F(2)", "3")
}

func TestRejected(t *testing.T) {
	const plain = "F(X INT) RETURNS INT LANGUAGE WASM"
	valid := assemble(i32, i32, first)
	for _, c := range [][3]string{
		{plain, "text", "not a valid WebAssembly module"},
		{plain, valid[:len(valid)-3], "not a valid WebAssembly module"},
		{plain, header + "\x01" + sized("\xff\xff\xff\xff\x07"), "not a valid WebAssembly module"},
		{plain, header + "\x04" + sized("\x01\x70\x00\xff\xff\x7f"), "tables"},
		{plain, header + "\x0a" + sized("\x01"+sized("\x01\xff\xff\xff\x7f\x7f\x0b")), "local variables"},
		{plain, compress(make([]byte, maxModuleBytes+1)), "larger than"},
		{plain, strings.Replace(valid, "null", "open", 1), "moldau.open() is not available"},
		{plain, assemble(i64, i64, first), "must export the function f(i32) -> i32"},
		{plain + " WITH (TIMEOUT_MS=0)", valid, "between 1 and"},
		{plain + " WITH (MEMORY_M=1)", valid, "did you mean MEMORY_MB"},
		{"F(X ARRAY<INT>) RETURNS INT LANGUAGE WASM", valid, "ARRAY is not supported"},
		{"F(X INT) RETURNS INT LANGUAGE JAVA", valid, "JAVA is not supported"},
		{"ABS(X INT) RETURNS INT LANGUAGE WASM WITH (EXPORT_NAME='f')", valid, "built-in"},
	} {
		if _, err := create(c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: got %v, want an error with %q", c[0], err, c[2])
		}
	}
}

func compress(data []byte) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(data)
	w.Close()
	return b.String()
}

func TestExampleInGo(t *testing.T) {
	peer.Heavy(t)
	path := filepath.Join(t.TempDir(), "udf.wasm")
	build := exec.Command("go", "build", "-buildmode=c-shared", "-ldflags=-s -w", "-o", path, "../../examples/udf")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	module, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the module has %d bytes, and %d with gzip", len(module), len(compress(module)))
	expect(t, "CARD_NETWORK(NUMBER STRING) RETURNS STRING LANGUAGE WASM WITH (TIMEOUT_MS=10000)", compress(module),
		"CARD_NETWORK('4111 1111 1111 1111')", "Visa",
		"CARD_NETWORK('5555555555554444')", "Mastercard",
		"CARD_NETWORK('4111111111111112')", "null",
		"CARD_NETWORK('')", "null",
		"CARD_NETWORK('four')", "only digits")
}
