package footprint

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestFiguresCapture measures the CPU time of `moldau connect run` with postgres-source and its default
// properties, including the start of the process.
func TestFiguresCapture(t *testing.T) {
	measuring(t)
	const rows, rateMin = 300_000, 120_000
	peer.Program(t, "psql")
	database, n := sdktest.Postgres(t), node.Start(t, node.Options{})
	sql := func(text string) {
		if out, err := exec.CommandContext(t.Context(), "psql", "-h", "127.0.0.1", "-p", fmt.Sprint(database.Port), "-U", "postgres", "-c", text).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	file := filepath.Join(t.TempDir(), "orders.properties")
	config := fmt.Sprintf("name=orders\nconnector.class=postgres-source\ndatabase.hostname=127.0.0.1\ndatabase.port=%d\ndatabase.user=postgres\ndatabase.dbname=postgres\ntopic.prefix=shop\n", database.Port)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	sql("CREATE TABLE orders (id int PRIMARY KEY, customer text, at timestamptz, price numeric(10,2), note text)")
	for i, load := range []struct {
		name           string
		perTransaction int
	}{{"snapshot", rows}, {"inserts in one transaction", rows}, {"inserts in transactions of 10 rows", 10}} {
		sql(fmt.Sprintf(`DO $$ BEGIN FOR low IN %d..%d BY %d LOOP
			INSERT INTO orders SELECT n, 'customer ' || n %% 1000, clock_timestamp(), n / 100.0, repeat('x', 60) FROM generate_series(low, low + %[3]d - 1) n;
			COMMIT; END LOOP; END $$`, i*rows+1, (i+1)*rows, load.perTransaction))
		cmd := exec.CommandContext(t.Context(), node.Binary(t), "connect", "run", file, "-b", n.Kafka, "--until-idle", "2s")
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), fmt.Sprintf("orders: %d records", rows)) {
			t.Fatalf("the connector did not write %d records: %v\n%s", rows, err, out)
		}
		rate := rows / (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		if t.Logf("%s: %.0f rows per CPU second", load.name, rate); rate < rateMin {
			t.Errorf("the target is %d rows per CPU second", rateMin)
		}
	}
}
