package sql_test

import (
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"testing"
)

func TestLargeInputIsRefusedWhileMemoryIsInUse(t *testing.T) {
	const budgetBytes = 1 << 30
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 * budgetBytes))
	s := newSerialCluster(t).start(postgresListener)
	s.run(clicks)
	conn := s.connect("ann", "")
	text := strings.Repeat("x", 300_000)
	insert := func(lines ...string) (status int, body string) {
		input := strings.NewReader(strings.Join(lines, "\n"))
		return s.read(s.Client.Post(s.URL+"/inserts-stream", "text/plain", input))
	}
	const target, small = `{"target":"clicks"}`, `{"page":"a","n":1}`
	large := fmt.Sprintf(`{"page":%q,"n":1}`, text[:60_000])
	manyTokens := "SELECT 0" + strings.Repeat(",0", 1500)
	results := func() string {
		_, simpleErr := conn.Exec(t.Context(), "SELECT '"+text+"'")
		_, tokensErr := conn.Exec(t.Context(), manyTokens)
		_, acks := insert(target, small, large)
		return fmt.Sprintf("simple %v; tokens %v; bound %s; small %s; %s", simpleErr, tokensErr,
			selected(t, conn, "SELECT length($1::text)", text), selected(t, conn, "SELECT 1"), acks)
	}

	other := s.Engine.Reserve()
	must(t, other.Grow(budgetBytes))
	const busy = "ERROR: other work is using the memory of the service: try again later (SQLSTATE 53200)"
	contains(t, results(), "simple "+busy, "tokens "+busy, "bound 53200", "small [[1]]",
		`{"status":"ok","seq":0}`, `"error_code":50300`)
	if status, body := insert(target + strings.Repeat(" ", 60_000)); status != http.StatusServiceUnavailable {
		t.Errorf("a large first line: status %d: %s", status, body)
	}
	// Together, these rows exceed the memory that a stream gets without a charge.
	medium := fmt.Sprintf(`{"page":%q,"n":1}`+"\n", text[:20_000])
	_, acks := insert(target, strings.Repeat(medium, 50))
	contains(t, acks, `{"status":"ok","seq":49}`)

	other.Release(budgetBytes)
	contains(t, results(), "simple <nil>; tokens <nil>; bound [[300000]]", `{"status":"ok","seq":1}`)
	await(t, "all memory is released", func() (string, bool) {
		err := other.Grow(budgetBytes)
		return fmt.Sprint(err), err == nil
	})
	other.Release(budgetBytes)
}
