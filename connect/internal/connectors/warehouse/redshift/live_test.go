package redshift

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/livetest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeredshift"
	"github.com/moldau/moldau/internal/testkit/peer"
)

func exercise(t *testing.T, config map[string]string) {
	config["auto.create"], config["auto.evolve"] = "true", "true"
	c, _ := sdk.NewConfig(Sink().Config, config)
	db := &database{config: c}
	defer db.close()
	query := func(statement string) ([][]string, error) {
		if err := db.connect(t.Context()); err != nil {
			return nil, err
		}
		return db.query(t.Context(), statement)
	}
	livetest.Warehouse{
		Connector: Sink(), Config: config, Upserts: map[string]string{"insert.mode": "upsert", "pk.mode": "record_key", "delete.enabled": "true"},
		Read: func(table string) (out []string, err error) {
			rows, err := query("SELECT id, name FROM " + table + " WHERE id = id")
			for _, row := range rows {
				out = append(out, strings.Join(row, " "))
			}
			return out, err
		},
		Drop: func(table string) {
			if _, err := query("DROP TABLE " + table); err != nil {
				t.Log(err)
			}
		},
	}.Run(t)
	if config[bucketKey] == "" {
		return
	}
	table := fmt.Sprint("moldau_test_long_", time.Now().UnixMilli())
	b := sdktest.New(t, Sink(), config)
	b.Strict = true
	long := map[string]any{"b": make([]byte, varcharMax), "j": []any{strings.Repeat("x", varcharMax/2), strings.Repeat("y", varcharMax/2)}}
	err := b.TryPut(sdktest.Records(table, sdk.Data{Value: long})) // both values exceed a VARCHAR as text
	if _, dropErr := query("DROP TABLE " + table); err != nil || dropErr != nil {
		t.Error(err, dropErr)
	}
}

func TestRealService(t *testing.T) { exercise(t, livetest.Config(t, "MOLDAU_TEST_REDSHIFT")) }

// TestFake keeps the test of the real service working.
func TestFake(t *testing.T) {
	peer.Heavy(t)
	exercise(t, fakeredshift.Start(t, sdktest.Postgres(t).Port).Config())
}
