package warehouse_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeredshift"
	"github.com/moldau/moldau/internal/testkit/peer"
)

func TestRedshift(t *testing.T) {
	s, fake := redshiftService(t)
	suite(t, s)
	for name, test := range map[string]func(*testing.T, service, *fakeredshift.Server){
		"types": redshiftTypes, "hostile": redshiftHostile, "existing table": redshiftExistingTable, "validation": redshiftValidation,
		"latency": redshiftLatency, "names and long values": redshiftLimits,
	} {
		t.Run(name, func(t *testing.T) { test(t, s, fake) })
	}
}

// INSERT, COPY and MERGE store the same values.
func redshiftTypes(t *testing.T, s service, fake *fakeredshift.Server) {
	want := strings.NewReplacer("false", "f", "T23", " 23", "Z", "").Replace(allTypesRow) + `|00ff|{"a":1}|["x","y"]`
	before, _ := fake.Files()
	for table, properties := range map[string]string{"inserted": "s3.bucket.name=", "copied": "", "merged": "insert.mode=upsert pk.mode=kafka"} {
		check(t, s.bench(t, properties).TryPut(allTypes(table, 100)))
		s.expect(t, table, allColumns+" bytes inner tags", slices.Repeat([]string{want}, 100)...)
	}
	if copied, remaining := fake.Files(); copied-before != 2 || remaining != 0 {
		t.Errorf("%d files were copied, and %d remain", copied-before, remaining)
	}
}

func redshiftHostile(t *testing.T, s service, fake *fakeredshift.Server) {
	conflict := &pgconn.PgError{Code: "XX000", Message: "1023", Detail: "Serializable isolation violation on table"}
	n := 0
	for _, statement := range []string{"LOCK", `INSERT INTO "public"."hostile`, `INSERT INTO "public"."moldau_offsets`, "COMMIT"} {
		for _, fault := range []error{io.EOF, conflict, &pgconn.PgError{Code: "42501", Message: "permission denied"}} {
			if n++; statement != "COMMIT" && !peer.HeavyEnabled() {
				continue
			}
			table := fmt.Sprint("hostile", n)
			trial := s.trial(table, "max.retries=1")
			trial.Inject = func() {
				fake.SetFault(func(text string) error { return map[bool]error{true: fault}[strings.HasPrefix(text, statement)] })
			}
			trial.Heal = func() { fake.SetFault(nil) }
			trial.Run(t)
			s.expect(t, table, "id", numbers(9)...)
		}
	}
	failures := 2
	fake.SetFault(func(text string) error {
		if !strings.HasPrefix(text, "COPY") {
			return nil
		}
		failures--
		return map[bool]error{true: conflict}[failures >= 0]
	})
	defer fake.SetFault(nil)
	check(t, s.bench(t, "").TryPut(numbered("retried", 100)))
	s.expect(t, "retried", "id", numbers(100)...)
	if _, remaining := fake.Files(); remaining != 0 {
		t.Errorf("%d files remain", remaining)
	}
}

func redshiftExistingTable(t *testing.T, s service, fake *fakeredshift.Server) {
	fake.Exec(`CREATE TABLE existing (code VARCHAR(4) NOT NULL, n SMALLINT, price DECIMAL(4,1), origin VARCHAR(9) DEFAULT 'kafka')`)
	records := schemaless("Existing", object{"code": "žž", "N": int64(1)}, object{"code": "žž", "price": 1.5}, object{"code": "žžž"}, object{"code": "a", "n": int64(40000)},
		object{"code": "a", "price": 1.55}, object{"code": "a "}, object{"code": "a\x00"}, object{"code": "a", "more": true}, object{"code": "b"}, object{"code": "žž", "n": nil})
	b := s.bench(t, "auto.evolve=false insert.mode=upsert pk.mode=record_value pk.fields=code")
	check(t, b.TryPut(records[:8]))
	for _, text := range []string{"limit is 4", "out of range", "would round", "trailing spaces", "U+0000", "auto.evolve=true"} {
		wantError(t, fmt.Errorf("%v", b.Rejected), text)
	}
	s.expect(t, "existing", "code n price origin", "žž|1|1.5|kafka")
	check(t, s.bench(t, "insert.mode=update pk.mode=record_value pk.fields=code").TryPut(records[8:]))
	s.expect(t, "existing", "code n price", "žž|NULL|1.5")
	check(t, s.bench(t, s.upserts+" insert.mode=insert").TryPut(events("appended", 1, "a", "", "b", "c")))
	s.expect(t, "appended", "name", "b", "c")
}

// Upserts with an optional field take seconds, not a statement for each record. A task recreates an
// offsets table that was dropped.
func redshiftLatency(t *testing.T, s service, fake *fakeredshift.Server) {
	task, records := s.open(t, "insert.mode=upsert pk.mode=record_value pk.fields=id offsets.table=own"), numbered("optional", 201)
	for i := 0; i < len(records); i += 2 {
		records[i].Value.Value.(object)["note"] = "x"
	}
	check(t, deliver(t.Context(), task, records[:1]))
	fake.Exec("DROP TABLE own")
	var clock fakes.Clock
	fake.SetClock(&clock)
	defer fake.SetClock(nil)
	check(t, deliver(t.Context(), task, records[1:]))
	if s.expect(t, "optional", "id", numbers(201)...); clock.Slept() > 10*time.Second {
		t.Errorf("the statements took %s", clock.Slept())
	}
}

func redshiftLimits(t *testing.T, s service, fake *fakeredshift.Server) {
	before, _ := fake.Files()
	b := s.bench(t, "")
	check(t, b.TryPut(schemaless("limits", object{"id": int64(0), "XMin": true}, object{"id": int64(1), "b": make([]byte, 40_000)}, object{"id": int64(2), "oid": true})))
	s.expect(t, "limits", "id", "1")
	if copied, _ := fake.Files(); copied != before+1 || len(b.Rejected) != 2 || !strings.Contains(fmt.Sprint(b.Rejected), "system column") {
		t.Errorf("copied %d files, rejected %v", copied-before, b.Rejected)
	}
}

func redshiftValidation(t *testing.T, s service, _ *fakeredshift.Server) {
	s.wantProblem(t, "aws.redshift.password=wrong", "aws.redshift.password", "authentication failed")
	s.wantProblem(t, "aws.redshift.domain=127.0.0.1:5439/dev", "aws.redshift.domain", "only the host name")
	s.wantProblem(t, "insert.mode=upsert", "pk.mode", "requires a primary key")
	s.wantProblem(t, "s3.bucket.name=other", "s3.bucket.name", "s3:PutObject")
}
