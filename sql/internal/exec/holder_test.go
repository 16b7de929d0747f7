package exec_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
)

// TestTableBeyondMemory compares the results with and without a limit that holds only a few rows.
func TestTableBeyondMemory(t *testing.T) {
	for _, query := range []string{
		"SELECT k, n FROM t ORDER BY n DESC, k LIMIT 2 OFFSET 1;",
		"SELECT k, n FROM t WHERE n % 2 = 0 ORDER BY n, k LIMIT 2;",
		"SELECT * FROM t;",
	} {
		run := func(bytesMax int) (lines []string, passes int) {
			s := newSession(t)
			s.env.Revision, s.heldBytesMax = plan.Newest, bytesMax
			s.env.Settings = map[string]string{setting.BadRecords: setting.Skip}
			updateRandomly(s, rand.New(rand.NewPCG(1, 1)))
			s.line("t k1 malformed 1000")
			s.line(query)
			if lines = strings.Split(s.out.String(), "\n"); !strings.Contains(query, "ORDER BY") {
				slices.Sort(lines)
			}
			return lines, s.passes
		}
		want, _ := run(0)
		if got, passes := run(1200); passes < 2 || !slices.Equal(got, want) {
			t.Errorf("%s gives %q in %d passes, want %q", query, got, passes, want)
		}
	}
}
