package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestPartitioned checks that changes to partitions are reported as changes to their table, even if
// the publication was not created that way.
func TestPartitioned(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE pp (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE pp_1 PARTITION OF pp FOR VALUES FROM (0) TO (100); INSERT INTO pp VALUES (1)`)
	exec(`CREATE PUBLICATION old FOR ALL TABLES`)
	for i, publication := range []string{"dbz_publication", "old"} {
		b := sdktest.New(t, postgres.Source(), config(server, "table.include.list", "public.pp", "publication.name", publication, "slot.name", publication))
		s := b.Open()
		s.Read(1 + i)
		exec(fmt.Sprintf(`INSERT INTO pp VALUES (%d)`, 2+i))
		if got := texts(t, s.Read(1)); !strings.Contains(got, fmt.Sprintf(`shop.public.pp {"id":%d} c`, 2+i)) {
			t.Errorf("with publication %s comes %s", publication, got)
		}
		s.Close()
	}
	exec(`CREATE PUBLICATION kept FOR TABLE pp`)
	wrong := problems(t, config(server, "table.include.list", "public.pp", "publication.name", "kept", "slot.name", "kept", "publication.autocreate.mode", "disabled"))
	if !strings.Contains(wrong, `ALTER PUBLICATION "kept" SET (publish_via_partition_root = true)`) {
		t.Errorf("got problems %q", wrong)
	}
}
