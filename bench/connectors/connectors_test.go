package connectors

import (
	"strings"
	"testing"
)

func TestFieldsOf(t *testing.T) {
	const want = "id=1,note=a b"
	for _, line := range []string{`{"note":"a b","id":1}`, "Struct{id=1,note=a b}", "{note=a b, id=1}"} {
		if got := string(fieldsOf([]byte(line))); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestPrint(t *testing.T) {
	run := func(job, system string, cpu float64, busy bool) Result {
		return Result{Job: job, System: system, Records: 1e6, CPUS: cpu, WallS: 2, TooBusy: busy}
	}
	var out strings.Builder
	err := Print(&out, []Result{
		run("produce", Moldau, 3, false), run("produce", Peer, 2, false),
		run("produce", Moldau, 1, true), run("produce", Peer, 2, false),
		run("consume", Moldau, 1, true), run("consume", Peer, 2, false),
	})
	got := strings.Join(strings.Fields(out.String()), " ")
	const want = "records/s produce kcat 3.00 2.00 1.50 1.0 missed 500000 500000 consume kcat host too busy"
	if err != nil || !strings.HasSuffix(got, want) {
		t.Errorf("got %s, %v", got, err)
	}
}
